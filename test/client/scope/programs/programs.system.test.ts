/**
 * A nested program returns what it would on paper, and its bill equals the provider's. The profiles take turns. The long
 * tier, or `AMPMESH_TEST_SEEDS=500`, plays that many seeds.
 */
import { expect, test } from 'vitest';
import { isLong, readFirstSeed } from '../../../tiers.ts';
import { clockProfiles, withWrongClocks } from './draw-clocks.ts';
import { drawProgram, profiles } from './draw-program.ts';
import { playProgram } from './play-program.ts';

const length = Number(process.env.AMPMESH_TEST_SEEDS ?? (isLong ? 500 : 30));
const seeds = Array.from({ length }, (_, at) => readFirstSeed(1) + at);

test.each(seeds.map((seed) => [seed, profiles[seed % profiles.length]!] as const))(
  'seed %i, %s',
  async (seed, profile) => {
    const { breaches, actions } = await playProgram(drawProgram(seed, profile));
    expect(Object.fromEntries(breaches)).toEqual({});
    expect(actions.length).toBeGreaterThan(1);
  },
);

test.each(
  seeds
    .slice(0, isLong || process.env.AMPMESH_TEST_SEEDS ? undefined : 6)
    .map((seed) => [seed, clockProfiles[seed % 2]!] as const),
)('seed %i, with wrong clocks: %s', async (seed, clocks) => {
  const program = drawProgram(seed, seed % 4 < 2 ? 'healthy' : 'slow');
  const { breaches } = await playProgram(withWrongClocks(program, clocks));
  expect(Object.fromEntries(breaches)).toEqual({});
});

test('a leader whose clock is a day ahead still gives a part with a key to its deployed winner', async () => {
  const program = withWrongClocks(drawProgram(1_085, 'healthy'), 'far');
  const { breaches } = await playProgram({ ...program, clocks: [{ node: 4, aheadMs: 86_400_000 }] });
  expect(Object.fromEntries(breaches)).toEqual({});
});
