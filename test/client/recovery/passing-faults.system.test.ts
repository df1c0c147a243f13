/** Some time after any passing fault, the mesh behaves as if it had not happened. `docs/guarantees.md` lists the exceptions. */
import { beforeEach, expect, test, vi } from 'vitest';
import { readFirstSeed } from '../../tiers.ts';
import { playDay } from './play-faults.ts';

const seeds = Array.from(
  { length: Number(process.env.AMPMESH_TEST_SEEDS ?? 2) },
  (_, at) => readFirstSeed(1) + at,
);
/** Each auction draws a random number, so two runs without a fault differ by this many of 100 awards. */
const awardsApartMax = 10;

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

test.for(seeds)(
  'seed %i ends with the same awards, version and values with and without its faults',
  async (seed) => {
    const { bestCount, ...plain } = await playDay(seed, false);
    const { bestCount: afterFaults, ...disturbed } = await playDay(seed, true);

    expect(plain.version).toBe(2);
    expect(disturbed).toEqual(plain);
    expect(Math.abs(afterFaults - bestCount)).toBeLessThanOrEqual(awardsApartMax);
  },
);
