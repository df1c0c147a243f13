/** Why `ask` does not use the record of pairs. On full peers in virtual time, it gains nothing. */

import { expect, test } from 'vitest';
import { meanOf } from '../../../analysis/statistics.ts';
import { type Did, rateAnswer } from '../../../client.ts';
import { createTeamHistory, type TeamHistory } from '../../../discovery/learning/index.ts';
import { type SelectionPolicy, selectAgents } from '../../../protocol/selection/index.ts';
import { createRandom } from '../../../sim/clock/random.ts';
import { type Call, copiesOf, inTeamWorld, quoted, task } from '../../apps/jobs/team-world.ts';

const firstSeed = Number(process.env.AMPMESH_TEST_SEED ?? 101);
const seedCount = Number(process.env.SEEDS ?? 12);
const jobCount = 100;
const qualities = [0.35, 0.45, 0.55, 0.4, 0.5, 0.6];
/** What agents 0 and 1, 2 and 3, and 4 and 5 gain together. */
const pairGain = 0.35;

const kind = 'report';

/** The record that coalitions use orders the lead's partners. With the weight 0, this is the default rule. */
function selectByPairs(history: TeamHistory, weight: number): SelectionPolicy {
  return (candidates) => {
    const alone = selectAgents(candidates);
    const lead = alone.indexOf(Math.max(...alone));
    const paired = candidates.map(
      ({ name }, at) =>
        alone[at]! * (1 + weight * history.synergy(kind, candidates[lead]!.name as Did, name as Did, 0)),
    );
    return paired.with(lead, Math.max(...paired) * 1.001);
  };
}

function recordTeam(history: TeamHistory, id: string, names: readonly string[], score: number): void {
  const members = names.map((agent) => ({ agent, skills: [], score }));
  const style = { source: 'rating', talk: 'direct', proposals: 'shared' } as const;
  const body = { asker: 'user', coalition: id, kind, at: 0, score, members, ...style };
  // The record never leaves this test, so it is unsigned, and names stand for DIDs.
  history.step({ type: 'play-received', atMs: 0, play: { id, bytes: new Uint8Array(1), body } as never });
}

/** The lead gives a part to the first other agent on its roster. */
function reply(call: Call) {
  if (call.kind !== 'plan') return 'Done.';
  const partner = quoted(call, 'your team')!.match(/^member-\d(?=:)/m)![0];
  return { plan: { action: 'split', tasks: [task(partner, 'Write the first half')] } };
}

/** The expected share of good answers in the second half. Four of the six agents are free for each job. */
async function measure(seed: number, hasGoodPairs: boolean, weight: number): Promise<number> {
  const history = createTeamHistory({ isOwn: () => true });
  const random = createRandom(seed);
  const chances: number[] = [];
  const init = {
    seed,
    reply,
    nodeCount: 1,
    roles: copiesOf(6),
    delayMs: () => 10,
    peers: { 0: { rules: { select: selectByPairs(history, weight) } } },
  };

  await inTeamWorld(init, async ({ ask, owner, agents }) => {
    const dids = [...agents.values()].map(({ did }) => did);
    const names = [...agents.keys()];
    for (let job = 0; job < jobCount; job++) {
      const only = dids.toSpliced(Math.floor(6 * random()), 1).toSpliced(Math.floor(5 * random()), 1);
      const result = await ask(`Write report ${job}`, { only, quietMs: 0 });
      const [a, b] = new Set(result.contributions.map(({ author }) => dids.indexOf(author)));
      const isGoodPair = hasGoodPairs && Math.floor(a! / 2) === Math.floor(b! / 2);

      chances.push((qualities[a!]! + qualities[b!]!) / 2 + (isGoodPair ? pairGain : 0));
      const score = Number(random() < chances.at(-1)!);
      await rateAnswer(owner, result, score);
      recordTeam(history, result.id, [names[a!]!, names[b!]!], score);
    }
  });
  return meanOf(chances.slice(jobCount / 2));
}

test.each([true, false])(
  'whether or not good pairs exist (%s), their record changes the teams, and gains less than five points',
  async (hasGoodPairs) => {
    const runs: { on: number; off: number }[] = [];
    for (let seed = firstSeed; seed < firstSeed + seedCount; seed++) {
      runs.push({
        on: await measure(seed, hasGoodPairs, 3),
        off: await measure(seed, hasGoodPairs, 0),
      });
    }

    console.log(JSON.stringify({ hasGoodPairs, runs }));
    expect(runs.some(({ on, off }) => on !== off)).toBe(true);
    expect(meanOf(runs.map(({ on, off }) => on - off))).toBeLessThan(0.05);
  },
);
