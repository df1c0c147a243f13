/** Runs workers for a fixed number of attempts each: on real nodes, or without a mesh. */

import {
  halfLifeAttempts,
  helpWith,
  listSwarms,
  makeAttempts,
  openWorkerPort,
  runSwarm,
  Swarm,
  type SwarmTerms,
  SwarmView,
  startSwarm,
  type WorkerPort,
} from '../../../apps/swarm/client/index.ts';
import { type Agent, sleep } from '../../../client/connection/index.ts';
import type { NodeProcess } from '../../../node/local/spawn-node.ts';
import type { Did } from '../../../protocol/brand.ts';
import { createSimRng } from '../../../sim/shell/sim-rng.ts';
import type { Instance } from './problems.ts';

export interface BenchMesh {
  readonly nodes: readonly NodeProcess[];
  readonly folder: string;
  readonly isTiny: boolean;
  readonly progress?: ((line: string) => void) | undefined;
  /** Spreads this many agents over the nodes. */
  connect(count: number): Promise<Agent[]>;
}

const signal = new AbortController().signal;

export function runWorker(
  port: WorkerPort,
  { problem, createWorker }: Instance,
  attempts: number,
  seed: string,
): Promise<void> {
  const rng = createSimRng(seed);
  let count = 0;
  return makeAttempts(port, {
    problem,
    worker: createWorker(),
    signal,
    random: () => rng.uint32() / 2 ** 32,
    mayStart: () => count++ < attempts,
  });
}

/** Attempts and traces that only this port's workers see. Its traces fade by attempts, as they do on a mesh. */
export async function openPrivatePort(
  { problem, start, data }: Instance,
  workerCount = 1,
): Promise<WorkerPort> {
  const terms = {
    goal: problem.goal,
    exact: true,
    start,
    data,
    startScore: await problem.score(start, data),
    leaseMs: 0,
  };
  const originAt = (at: number) => ({ id: `${at}`, at, author: '' as Did, node: '' });
  const view = new SwarmView(terms as SwarmTerms, originAt(0));
  const marks = new Map<string, { location: string; kind: string; amount: number; authors: [] }>();
  return {
    view,
    agent: { name: 'alone', node: '' },
    async write(entry) {
      const origin = originAt(view.attempts.length + 1);
      view.add(entry, origin);
      for (const mark of marks.values()) mark.amount *= 2 ** (-1 / halfLifeAttempts / workerCount);
      return origin.id;
    },
    async deposit(location, kind) {
      marks.set(kind + location, {
        location,
        kind,
        amount: 1 + (marks.get(kind + location)?.amount ?? 0),
        authors: [],
      });
    },
    sense: async () => [...marks.values()],
    verified: async () => undefined,
  };
}

export const withoutTraces = (port: WorkerPort): WorkerPort => ({
  ...port,
  deposit: async () => undefined,
  sense: async () => [],
});

/** Each node's first agent follows the search and verifies. `work` gets a port for each agent. */
export async function searchOnMesh(
  agents: readonly Agent[],
  { problem, start, data }: Instance,
  work: (ports: WorkerPort[]) => Promise<unknown>,
) {
  const first = await startSwarm(agents[0]!, problem, { start, data });
  const swarms = new Map([[first.agent.node, first]]);
  try {
    for (const agent of agents.values().filter(({ node }) => !swarms.has(node))) {
      while (!(await listSwarms(agent)).some(({ id }) => id === first.id)) await sleep(50);
      swarms.set(agent.node, await Swarm.open(agent, first.id));
    }
    async function workAndEnd(): Promise<void> {
      await work(agents.map((agent) => openWorkerPort(swarms.get(agent.node)!, signal, agent)));
      const ids = [...swarms.values()].flatMap(({ view }) => view.attempts.map(({ id }) => id));
      for (const swarm of swarms.values()) while (!ids.every(swarm.view.has)) await swarm.changed(signal);
      await first.cancel();
    }
    const helping = [...swarms.values()].slice(1).map((swarm) => helpWith(swarm, problem, {}));
    return (await Promise.all([runSwarm(first, problem), workAndEnd(), ...helping]))[0];
  } finally {
    for (const swarm of swarms.values()) swarm.close();
  }
}
