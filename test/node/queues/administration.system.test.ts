/** Random administration of the Raft group in simulation. The long tier runs 2,000 seeds. */
import { expect, test } from 'vitest';
import { plantBug } from '../../sim/peers/plant-bug.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { runAdministrationSeed } from './administration-seed.ts';

const seeds = (count: number) => Array.from({ length: count }, (_, index) => readFirstSeed(1) + index);
/** A leader that crashes during a merge, a recovery that repeats itself, and two groups that wait for each other. */
const regressionSeeds = [414, 1_497, 1_545];

test('no confirmed task is lost, and the queues answer in the end', () => {
  const runs = [...seeds(isLong ? 2_000 : 60), ...regressionSeeds].map((seed) => ({
    seed,
    ...runAdministrationSeed(seed),
  }));
  expect(runs.filter(({ broken }) => broken.length > 0)).toEqual([]);
  const totals = { ...runs[0]!.counts };
  for (const name of Object.keys(totals) as (keyof typeof totals)[]) {
    totals[name] = runs.reduce((sum, { counts }) => sum + counts[name], 0);
  }
  if (isLong) console.log(totals);
  expect(Math.min(...Object.values(totals))).toBeGreaterThan(0);
});

test.each([
  {
    bug: 'a restored node that votes',
    file: 'protocol/raft/keeper-disk.ts',
    find: "store.get(keeperBuckets.state, 'restored')?.toString()",
    replace: 'undefined',
  },
  {
    bug: 'a membership change that removes several keepers at once',
    file: 'protocol/raft/leadership.ts',
    find: 'keepers.toSpliced(keepers.indexOf(remove), 1)',
    replace: '[this.#parts.self]',
  },
])('the seeds find $bug', async (bug) => {
  const createPeer = await plantBug(bug);
  const found = seeds(1_000).find((seed) =>
    runAdministrationSeed(seed, { createPeer }).broken.includes('a confirmed task is lost'),
  );
  if (isLong) console.log(`${bug.bug}: seed ${found}`);
  expect(found).toBeDefined();
});
