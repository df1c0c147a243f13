/** Measures who wins once results are checked or rated. No rule was tuned on the seeds from 201 on. */
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent } from '../../../client.ts';
import { readFirstSeed } from '../../../test/tiers.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { checkedCases, playLoad } from './checked-cases.ts';
import { ratedCases } from './rated-cases.ts';

const seedCount = Number(process.env.AMPMESH_TEST_SEEDS ?? 5);
const seeds = Array.from({ length: seedCount }, (_, at) => readFirstSeed(201) + at);
const meanOf = (values: readonly number[]) => values.reduce((sum, value) => sum + value) / values.length;

async function playSeeds<Value>(nodes: number, play: (mesh: TestMesh) => Promise<Value>): Promise<Value[]> {
  const values = [];
  for (const seed of seeds) values.push(await testMesh({ nodes, seed, timeLimitMs: 1e8 }, play));
  return values;
}

function report(name: string, values: readonly number[]): number {
  console.log(`${name}: ${meanOf(values).toFixed(1)} (${values.map(Math.round).join(', ')})`);
  return Math.round(meanOf(values));
}

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

test.each(Object.entries({ ...ratedCases, ...checkedCases }))(
  '%s',
  async (name, { nodes = 1, percentMin, play }) => {
    expect(report(name, await playSeeds(nodes, play))).toBeGreaterThanOrEqual(percentMin);
  },
);

test('at 90 % load, ratings do not pile the work on the best bidder', async () => {
  const plain = await playSeeds(1, (mesh) => playLoad(mesh, false));
  const rated = await playSeeds(1, (mesh) => playLoad(mesh, true));
  console.log(JSON.stringify({ plain, rated }));
  expect(meanOf(rated.map(({ medianMs }) => medianMs))).toBeLessThan(2_500);
});

const options = ['right', 'tempting', 'odd', 'absurd'];

/** Returns the percentage of right outcomes among the later 100 of 150 votes. Half of all mistakes are the same one. */
async function playVotes(mesh: TestMesh, shares: readonly number[], hasRecord: boolean): Promise<number> {
  const voters = shares.map((share, at) =>
    defineAgent({
      name: `v${at}`,
      onBallot(ballot) {
        const mistake = Math.random() < 0.5 ? 'tempting' : options[2 + Math.floor(2 * Math.random())]!;
        const choice = Math.random() < share ? 'right' : mistake;
        // A tie-break has fewer options.
        return ballot.options.includes(choice) ? choice : ballot.options.at(-1);
      },
    }),
  );
  await mesh.start(...voters);

  let rightCount = 0;
  for (let round = 0; round < 150; round++) {
    const vote = await mesh.user.decide({
      question: 'Which is it?',
      options,
      voters: voters.map(({ name }) => name),
      rule: 'approval',
      ...(hasRecord && { record: 'quiz' }),
    });
    if (hasRecord) await mesh.user.rate(vote, 'right');
    if (round >= 50) rightCount += Number(vote.outcome === 'right');
  }
  return rightCount;
}

test.each([
  { name: 'one strong and six weak voters', shares: [0.62, ...Array(6).fill(0.24)], gainMin: 15 },
  { name: 'seven equal voters', shares: Array(7).fill(0.55), gainMin: -5 },
])('$name', async ({ name, shares, gainMin }) => {
  const byHeads = report(`${name}, by heads`, await playSeeds(1, (mesh) => playVotes(mesh, shares, false)));
  const byRecord = report(`${name}, by record`, await playSeeds(1, (mesh) => playVotes(mesh, shares, true)));
  expect(byRecord - byHeads).toBeGreaterThanOrEqual(gainMin);
});
