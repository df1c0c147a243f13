/** Whether the record of pairs improves the teams of `ask`. Full peers in virtual time; docs/benchmarks.md has the result. */
import { expect, test } from 'vitest';
import { meanOf } from '../../analysis/statistics.ts';
import { rateAnswer } from '../../client/index.ts';
import { type SelectionPolicy, selectAgents } from '../../protocol/selection/index.ts';
import { createRandom } from '../../sim/clock/random.ts';
import { type Call, copiesOf, inTeamWorld, quoted, task } from '../team-answers/team-world.ts';

const firstSeed = Number(process.env.AMPMESH_TEST_SEED ?? 101);
const seedCount = Number(process.env.SEEDS ?? 12);
const jobCount = 100;
const qualities = [0.35, 0.45, 0.55, 0.4, 0.5, 0.6];
/** What agents 0 and 1, 2 and 3, and 4 and 5 gain together. */
const pairGain = 0.35;

const withoutPairs: SelectionPolicy = (candidates) =>
  selectAgents(candidates.map((one) => ({ ...one, synergy: undefined })));

/** The lead gives a part to the first other agent on its roster. */
function reply(call: Call) {
  if (call.kind !== 'plan') return 'Done.';
  const partner = quoted(call, 'your team')!.match(/^member-\d(?=:)/m)![0];
  return { plan: { action: 'split', tasks: [task(partner, 'Write the first half')] } };
}

/** The expected share of good answers in the second half. Four of the six agents are free for each job. */
async function measure(seed: number, hasGoodPairs: boolean, select: SelectionPolicy): Promise<number> {
  const random = createRandom(seed);
  const chances: number[] = [];
  const init = {
    seed,
    reply,
    nodeCount: 1,
    roles: copiesOf(6),
    delayMs: () => 10,
    peers: { 0: { rules: { select } } },
  };

  await inTeamWorld(init, async ({ ask, owner, agents }) => {
    const dids = [...agents.values()].map(({ did }) => did);
    for (let job = 0; job < jobCount; job++) {
      const only = dids.toSpliced(Math.floor(6 * random()), 1).toSpliced(Math.floor(5 * random()), 1);
      const result = await ask(`Write report ${job}`, { only, quietMs: 0 });
      const [a, b] = new Set(result.contributions.map(({ author }) => dids.indexOf(author)));
      const isGoodPair = hasGoodPairs && Math.floor(a! / 2) === Math.floor(b! / 2);

      chances.push((qualities[a!]! + qualities[b!]!) / 2 + (isGoodPair ? pairGain : 0));
      await rateAnswer(owner, result, Number(random() < chances.at(-1)!));
    }
  });
  return meanOf(chances.slice(jobCount / 2));
}

test.each([true, false])(
  'if good pairs exist (%s), their record helps, and otherwise it costs little',
  async (hasGoodPairs) => {
    const runs: { on: number; off: number }[] = [];
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++)
      runs.push({
        on: await measure(seed, hasGoodPairs, selectAgents),
        off: await measure(seed, hasGoodPairs, withoutPairs),
      });

    console.log(JSON.stringify({ hasGoodPairs, runs }));
    expect(meanOf(runs.map(({ on, off }) => on - off))).toBeGreaterThan(hasGoodPairs ? 0.02 : -0.02);
  },
);
