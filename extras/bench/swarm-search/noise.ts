/** Whole searches with a noisy scorer, on simulated nodes in virtual time: their scorer runs, false gains and found gains. */
import { joinSwarms, runSwarm, type SwarmProblem, startSwarm } from '../../../apps/swarm/client/index.ts';
import { connectAgent, createAgentKey } from '../../../client/connection/index.ts';
import { testMesh } from '../../../testing/index.ts';
import { atLeast, atMost, type BenchPart, round } from '../report.ts';

export interface NoiseCase {
  /** How many of the 30 attempts shorten the time. The others change nothing. */
  readonly gainCount: number;
  readonly gain?: number;
  /** The share of runs that take 1.5 to 3 times as long. */
  readonly slowShare?: number;
  readonly nodes?: number;
  readonly thorough?: boolean;
}

const attempts = 30;
const noiseShare = 0.05;
/** Box and Muller 1958. */
const drawNormal = () => Math.sqrt(-2 * Math.log(1 - Math.random())) * Math.cos(2 * Math.PI * Math.random());

/** A candidate is its true time. */
export async function searchWithNoise(
  { gainCount, gain = 0.2, slowShare = 0, nodes = 1, thorough }: NoiseCase,
  seed: number,
) {
  let runs = 0;
  const problem: SwarmProblem<number> = {
    name: 'time',
    goal: 'minimize',
    score(time) {
      runs += 1;
      return (
        time * (1 + noiseShare * drawNormal()) * (Math.random() < slowShare ? 1.5 + 1.5 * Math.random() : 1)
      );
    },
  };
  return testMesh({ nodes, seed, timeLimitMs: 3_600_000 }, async ({ addresses }) => {
    const agents = await Promise.all(
      addresses.map(async (node, at) =>
        connectAgent({ name: `agent-${at}`, nodes: [node], key: await createAgentKey() }),
      ),
    );
    for (const agent of agents.slice(1)) void joinSwarms(agent, problem);
    const gains = new Set<number>();
    while (gains.size < gainCount) gains.add(Math.floor(attempts * Math.random()));
    let count = 0;
    const swarm = await startSwarm(agents[0]!, problem, { start: 100, attempts, thorough });
    if (nodes > 1)
      while ((await swarm.listMembers()).length < nodes - 1)
        await swarm.changed(new AbortController().signal);
    const { isImproved, best } = await runSwarm(swarm, problem, {
      workers: [
        { propose: ({ parent }) => ({ candidate: parent.candidate * (gains.has(count++) ? 1 - gain : 1) }) },
      ],
    });
    for (const agent of agents) agent.close();
    return { runs, isImproved, foundCount: Math.round(Math.log(best.candidate / 100) / Math.log(1 - gain)) };
  });
}

const cases: Readonly<Record<string, NoiseCase>> = {
  'no gain': { gainCount: 0 },
  'no gain, slow runs': { gainCount: 0, slowShare: 0.05 },
  'one gain': { gainCount: 1 },
  'one gain, slow runs': { gainCount: 1, slowShare: 0.05 },
  'three gains': { gainCount: 3 },
  'one gain of 10 %': { gainCount: 1, gain: 0.1 },
  'one gain of 10 %, thorough': { gainCount: 1, gain: 0.1, thorough: true },
  'one gain, three nodes': { gainCount: 1, nodes: 3 },
};

export async function measureNoise(seedCount: number, firstSeed = 1_000): Promise<BenchPart> {
  const figures: Record<string, number> = {};
  for (const [name, one] of Object.entries(cases)) {
    const results = [];
    // Three nodes take far longer to simulate.
    const count = Math.ceil(seedCount / (one.nodes === undefined ? 1 : 10));
    for (let at = 0; at < count; at += 1) results.push(await searchWithNoise(one, firstSeed + at));
    const sum = (values: readonly (number | boolean)[]) =>
      values.reduce<number>((all, value) => all + Number(value), 0);
    const found = results.map(({ isImproved, foundCount }) =>
      one.gainCount ? foundCount / one.gainCount : isImproved,
    );
    figures[`${name}: mean runs`] = round(sum(results.map(({ runs }) => runs)) / count);
    figures[`${name}: % with at most 60 runs`] = round(
      (100 * sum(results.map(({ runs }) => runs <= 60))) / count,
    );
    figures[`${name}: % reported`] = round((100 * sum(found)) / count);
  }
  return {
    figures,
    goals: [
      atMost('scorer runs for 30 attempts', figures['one gain: mean runs']!, 60),
      atMost('% of searches on noise that report a gain', figures['no gain, slow runs: % reported']!, 5),
      atLeast('% of gains reported despite slow runs', figures['one gain, slow runs: % reported']!, 90),
    ],
  };
}
