/** Measures who wins once results are checked or rated. No rule was tuned on the seeds from 201 on. */
import { beforeEach, expect, test, vi } from 'vitest';
import { deviationOf, meanOf } from '../../../analysis/statistics.ts';
import { defineAgent } from '../../../client.ts';
import { readFirstSeed } from '../../../test/tiers.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import { checkedCases, playLoad } from './checked-cases.ts';
import { ratedCases } from './rated-cases.ts';

/** In about one run of six, an unlucky start hides the best bidder, which costs 25 points. So ratings need more seeds. */
const seedCounts = { rated: 20, other: 5 };

async function playSeeds<Value>(
  nodes: number,
  play: (mesh: TestMesh) => Promise<Value>,
  count = seedCounts.other,
): Promise<Value[]> {
  const values = [];
  for (let at = 0; at < count; at++) {
    values.push(await testMesh({ nodes, seed: readFirstSeed(201) + at, timeLimitMs: 1e8 }, play));
  }
  return values;
}

function report(name: string, values: readonly number[]): number {
  console.log(`${name}: ${meanOf(values).toFixed(1)} (${values.map(Math.round).join(', ')})`);
  return Math.round(meanOf(values));
}

beforeEach(() => void vi.spyOn(console, 'warn').mockReturnValue());

/** Each threshold is close to the case's true mean. So a case fails only if its mean is 2.5 standard errors below it. */
test.each(Object.entries(ratedCases))('%s', async (name, { nodes = 1, percentMin, play }) => {
  const percents = await playSeeds(nodes, play, seedCounts.rated);
  const standardError = deviationOf(percents) / Math.sqrt(percents.length);
  expect(report(name, percents) + 2.5 * standardError).toBeGreaterThanOrEqual(percentMin);
});

test.each(Object.entries(checkedCases))('%s', async (name, { nodes = 1, percentMin, play }) => {
  expect(report(name, await playSeeds(nodes, play))).toBeGreaterThanOrEqual(percentMin);
});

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
