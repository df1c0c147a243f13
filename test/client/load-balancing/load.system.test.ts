/** Calls take hardly longer than in one central queue. The long tier runs each load with each kind of pool. */
import { beforeAll, expect, test, vi } from 'vitest';
import { openSharedVenv } from '../../python/venv.ts';
import { isLong, listSeeds } from '../../tiers.ts';
import { type PoolKind, servePool } from './serve-pool.ts';
import { drawArrivals, mean, type PoolLoad, serveCentrally } from './workload.ts';

const seeds = listSeeds(101, 5);
const kinds: PoolKind[] = isLong ? ['TypeScript', 'Python', 'mixed'] : ['mixed'];

const near = { workerCount: 6, spread: 4 };
const loads: Record<string, PoolLoad> = {
  '0.1 s at 80 %': { ...near, callerCount: 20, callCount: 600, meanMs: 100, load: 0.8, roundTripMs: 2 },
  ...(isLong && {
    '5 s at 90 %': { ...near, callerCount: 5, callCount: 200, meanMs: 5_000, load: 0.9, roundTripMs: 20 },
    '100 workers at 200 ms': {
      workerCount: 100,
      spread: 1,
      callerCount: 50,
      callCount: 800,
      meanMs: 2_000,
      load: 0.8,
      roundTripMs: 200,
    },
    '1 ms at 120 %': {
      workerCount: 4,
      spread: 1,
      callerCount: 8,
      callCount: 6_000,
      meanMs: 1,
      isFixed: true,
      load: 1.2,
      roundTripMs: 2,
    },
  }),
};

let venv = '';
beforeAll(async () => {
  venv = (await openSharedVenv()).folder;
});

const rows = Object.entries(loads).flatMap(([name, load]) =>
  kinds.map((kind) => [name, kind, load] as const),
);

test.each(rows)('%s, %s pool', async (name, kind, load) => {
  vi.stubEnv('VIRTUAL_ENV', venv);
  const ours: number[] = [];
  const central: number[] = [];

  for (const seed of seeds) {
    const arrivals = drawArrivals(load, seed);
    ours.push(...(await servePool(kind, load, arrivals, seed)));
    central.push(...serveCentrally(load, arrivals, seed));
  }

  const ratio = mean(ours) / mean(central);
  const show = (times: number[]) => `${(mean(times) / 1_000).toPrecision(3)} s`;
  console.log(`${name}, ${kind}: ${show(ours)}, central queue ${show(central)}, ratio ${ratio.toFixed(2)}`);
  expect(ratio).toBeLessThanOrEqual(load.roundTripMs >= 200 ? 1.5 : 1.3);
});
