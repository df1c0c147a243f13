/** Runs agents with one behaviour on real nodes until they are stopped. */
import { type RunningBehaviour, runBehaviour } from '../../client/connection/index.ts';
import type { NodeAccess } from '../../node/internal.ts';
import type { Did } from '../../protocol/brand.ts';
import type { BehaviourFactory, Heard, Said } from '../../protocol/programs/behaviour.ts';

export interface RunAgentsInit {
  readonly behaviour: BehaviourFactory;
  /** The nodes to join. Agent i joins node i. */
  readonly nodes: readonly NodeAccess[];
  /** Agents are called `<name>-<index>`. */
  readonly name: string;
  /** Number of the first agent here, how many there are here, and how many on all machines. */
  readonly first: number;
  readonly count: number;
  readonly of: number;
  /** For each local agent, the numbers of its neighbours. @default all other local agents */
  readonly neighbours?: readonly (readonly number[])[] | undefined;
  /** The timeout for the first connection to a node, in ms. @default 3,000 */
  readonly reachMs?: number;
  /** Ends the agents. */
  readonly signal: AbortSignal;
  readonly watch?: AgentsWatch;
}

export interface AgentsWatch {
  joined?(agent: RunningBehaviour, node: NodeAccess): void;
  said?(name: string, message: Said): void;
  heard?(name: string, message: Heard): void;
}

/** A summary of what the agents did, with message counts by type. */
export interface AgentsReport {
  readonly agents: readonly AgentReport[];
  /** The behaviours' counters summed over all local agents, and the means of their measurements. */
  readonly figures: Readonly<Record<string, number>>;
}

export interface AgentReport {
  readonly name: string;
  readonly did: string;
  readonly node: string;
  readonly said: Readonly<Record<string, number>>;
  readonly heard: Readonly<Record<string, number>>;
}

/** Default connection timeout, kept short because a user is waiting. */
const reachMsDefault = 3_000;

/**
 * Join one after the other, in the order of their numbers, and run until `signal` or until one of them ends.
 * @throws AmpError AMP-1503, AMP-1202, AMP-1205 when one cannot join; AMP-1506, AMP-1907 for the behaviour
 */
export async function runBehaviourAgents(init: RunAgentsInit): Promise<AgentsReport> {
  const running: RunningBehaviour[] = [];
  const reports: AgentReport[] = [];
  const figures: Record<string, number> = {};
  const measured = new Map<string, Map<string, number>>();
  const ended = Promise.withResolvers<void>();
  // The caller awaits this later; an agent that ends while others still join must not crash the process.
  ended.promise.catch(() => undefined);
  const stop = () => ended.resolve();
  init.signal.addEventListener('abort', stop);
  if (init.signal.aborted) stop();
  try {
    for (let at = 0; at < init.count && !init.signal.aborted; at += 1) {
      const node = init.nodes[at % init.nodes.length]!;
      const { agent, report } = await joinOne(init, init.first + at, node, {
        count: (figure, amount) => add(figures, figure, amount),
        measure(name, figure, value) {
          const values = measured.get(figure) ?? new Map<string, number>();
          measured.set(figure, values.set(name, value));
          figures[figure] = [...values.values()].reduce((sum, value) => sum + value, 0) / values.size;
        },
        neighboursOf(name) {
          const own = init.neighbours?.[at]?.map((number) => `${init.name}-${number}`);
          const isNeighbour = (other: string) => own?.includes(other) ?? other !== name;
          return running.filter((behaviour) => isNeighbour(behaviour.name)).map(({ did }) => did);
        },
        onEnd: ended.reject,
      });
      running.push(agent);
      reports.push(report);
      init.watch?.joined?.(agent, node);
    }
    await ended.promise;
    return { agents: reports, figures };
  } finally {
    init.signal.removeEventListener('abort', stop);
    for (const agent of running) agent.stop();
  }
}

/** The counters, measurements and topology that all local agents share. */
interface Swarm {
  count(figure: string, amount: number): void;
  measure(agent: string, figure: string, value: number): void;
  neighboursOf(agent: string): readonly Did[];
  onEnd(error: Error): void;
}

async function joinOne(
  init: RunAgentsInit,
  index: number,
  node: NodeAccess,
  swarm: Swarm,
): Promise<{ readonly agent: RunningBehaviour; readonly report: AgentReport }> {
  const name = `${init.name}-${index}`;
  const sentCounts: Record<string, number> = {};
  const heard: Record<string, number> = {};
  const agent = await runBehaviour({
    nodes: [{ url: node.agentUrl, token: node.token }],
    name,
    reachMs: init.reachMs ?? reachMsDefault,
    behaviour: init.behaviour(index, init.of),
    index,
    agentCount: init.of,
    count: swarm.count,
    measure: (figure, value) => swarm.measure(name, figure, value),
    neighbours: () => swarm.neighboursOf(name),
    said(message) {
      add(sentCounts, message.type, 1);
      init.watch?.said?.(name, message);
    },
    heard(message) {
      add(heard, message.type, 1);
      init.watch?.heard?.(name, message);
    },
    onEnd: swarm.onEnd,
  });
  return { agent, report: { name, did: agent.did, node: node.name, said: sentCounts, heard } };
}

function add(counts: Record<string, number>, key: string, amount: number): void {
  counts[key] = (counts[key] ?? 0) + amount;
}
