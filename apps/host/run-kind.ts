/** Runs agents of one kind on real nodes until they are stopped. */

import {
  type Agent,
  type CapabilityAnnouncement,
  connectAgent,
  fromStore,
} from '../../client/connection/index.ts';
import { actOnlyForOthers, reasonOf } from '../../client/internal.ts';
import { followAddress, type NodeAccess } from '../../node/internal.ts';
import { isCodeNamed, isErrorNamed } from '../../protocol/errors.ts';
import { durationUnitsMs } from '../../protocol/formatting/duration.ts';
import { qualify } from '../../protocol/identity/environment.ts';
import type { SkillReport } from '../../protocol/work/work-report.ts';
import { type AgentHome, isRunningElsewhere, keepKey, openAgentHome } from './agent-home.ts';
import type { AgentKind, AgentSeat } from './agent-kind.ts';
import { closeWhenDown } from './close-when-down.ts';

export interface RunKindInit {
  readonly kind: AgentKind;
  /** The nodes to join. Agent i joins node i, and fails over to the next node. */
  readonly nodes: readonly NodeAccess[];
  /** The position of the first agent's node. With it, agents are spread even if their kind chooses its nodes. */
  readonly spreadFrom?: number | undefined;
  /** Agents are called `<name>-<number>`. @default the kind's */
  readonly name?: string | undefined;
  /** The name in the mesh, if it differs from the name of the agent's folder. */
  readonly meshName?: string | undefined;
  /** @default the default environment */
  readonly environment?: string;
  /** Number of the first agent. @default the lowest numbers that do not run on this machine */
  readonly first?: number | undefined;
  readonly count: number;
  /** Ends the agents at once. */
  readonly signal: AbortSignal;
  /** Ends the agents when their running work is finished, or when they have no node to deliver it to. */
  readonly drain?: AbortSignal;
  /** Receives one line for each thing that an agent does. */
  readonly note?: (name: string, line: string) => void;
  readonly progress?: AgentSeat['progress'];
  /** Receives warnings for the agent's author. */
  readonly warn: (name: string, line: string) => void;
  /** Receives the loss and the return of the node. @default warn */
  readonly onConnection?: (name: string, line: string) => void;
  /** Returns the capability that proves an agent to be an instance, if the agent is an instance. */
  readonly certify?: (did: string) => Promise<readonly CapabilityAnnouncement[]>;
  /** Called once, when all agents have joined. */
  readonly onServing?: (agents: readonly RanAgent[]) => void;
  /** The timeout of the first connection. @default 3,000 */
  readonly reachMs?: number;
  /** The retention period of the agents' records. @default 0: none */
  readonly keepDays?: number | undefined;
  readonly onHealth?: AgentSeat['onHealth'];
  /** Receives the work of all agents at regular intervals, once there is any. */
  readonly onWork?: (skills: readonly SkillReport[]) => void;
}

export interface RanAgent {
  readonly name: string;
  readonly did: string;
}

/** Initial connection timeout in ms, kept short because a user is waiting. */
const reachMs = 3_000;
/** How long an agent keeps trying to reconnect: enough for a host to be updated and restarted. */
const reconnectMs = 3_600_000;
/** Work ages, and failures leave the health window, without an event. */
const workReportMs = 2_000;

/**
 * Run until `signal`, or until an agent finds no node any more; the answer names those that ran.
 * @throws AmpError AMP-1503, AMP-1202 when one cannot join; AMP-2106 when `first` names one that runs already
 */
export async function runKind(init: RunKindInit): Promise<readonly RanAgent[]> {
  const { kind } = init;
  const endings: (() => void | Promise<void>)[] = [() => kind.close?.()];
  const agents: RanAgent[] = [];
  const ended = Promise.withResolvers<void>();
  // The caller awaits this later; an agent that ends while others still join must not crash the process.
  ended.promise.catch(() => undefined);
  const stop = (): void => ended.resolve();
  init.signal.addEventListener('abort', stop);
  const drains: (() => Promise<unknown>)[] = [];
  const drain = () => void Promise.all(drains.map((drain) => drain())).then(stop, ended.reject);
  const stopping = AbortSignal.any([init.signal, init.drain ?? init.signal]);
  const homes = openHomes(init);
  const connected: Agent[] = [];
  if (init.onWork !== undefined) endings.push(reportWork(connected, init.onWork));
  try {
    const nodes = (await kind.place?.(init.nodes)) ?? init.nodes;
    const isSpread = kind.place === undefined || init.spreadFrom !== undefined;
    for (let at = 0; at < init.count && !stopping.aborted; at += 1) {
      const home = homes.next().value;
      const { name, folder } = home;
      endings.push(() => home.store.close());
      const meshName = qualify('agent', init.meshName ?? name, init.environment ?? '');
      const key = await keepKey(home);
      const nodeAt = isSpread ? (init.spreadFrom ?? 0) + at : 0;
      const agent = await connectAgent({
        nodes: nodes.map((_, turn) => followAddress(nodes[(nodeAt + turn) % nodes.length]!)),
        reconnectMs,
        name: meshName,
        key,
        capabilities: [...((await init.certify?.(key.did)) ?? []), ...kind.capabilities],
        ...(kind.threshold === undefined ? {} : { threshold: kind.threshold }),
        reachMs: init.reachMs ?? reachMs,
      });
      actOnlyForOthers(agent);
      connected.push(agent);
      endings.push(() => agent.close());
      agents.push({ name: meshName, did: agent.did });
      agent.on('lost', ended.reject);
      const note = (line: string) => init.note?.(name, line);
      const warn = (line: string) => init.warn(name, line);
      const progress: AgentSeat['progress'] = (task, ...counts) =>
        init.progress?.(`${name} ${task}`, ...counts);
      if (kind.fatalErrors !== undefined) {
        agent.on('error', (error) => {
          if (isCodeNamed(error.code, ...(kind.fatalErrors ?? []))) ended.reject(error);
          // A reply that arrives after its job has ended is nothing that the user could correct.
          else (isErrorNamed(error, 'space-closed') ? note : warn)(error.message);
        });
      }
      note(`joined as ${agent.did}`);
      const names = nodes.map((node) => node.name).join(', ');
      const { onConnection = init.warn } = init;
      agent.on('down', () =>
        onConnection(name, `lost the connection to its node; retrying for an hour: ${names}`),
      );
      agent.on('up', () => onConnection(name, 'has a node again'));
      const abandoned = Promise.withResolvers<void>();
      closeWhenDown(agent, stopping, () => {
        warn('stops without finishing its work, because it has no node.');
        abandoned.resolve();
      });
      const ownDrains: typeof drains = [];
      drains.push(() => Promise.race([drainAgent(agent, ownDrains), abandoned.promise]));
      endings.push(
        kind.serve({
          agent,
          store: { ...fromStore(home.store), compact: () => home.store.compact() },
          folder,
          note,
          warn,
          progress,
          onHealth: init.onHealth,
          onExpiry: (expire) => void endings.push(expireHourly(home, init.keepDays, expire, warn)),
          onDrain: (drain) => void ownDrains.push(drain),
        }),
      );
    }
    init.onServing?.(agents);
    if (init.drain?.aborted) drain();
    init.drain?.addEventListener('abort', drain);
    if (!init.signal.aborted) await ended.promise;
    return agents;
  } finally {
    init.signal.removeEventListener('abort', stop);
    init.drain?.removeEventListener('abort', drain);
    for (const end of endings.reverse()) await end();
  }
}

/** Returns a function that stops it. */
function reportWork(agents: readonly Agent[], onWork: NonNullable<RunKindInit['onWork']>): () => void {
  const timer = setInterval(() => {
    const skills = agents.flatMap(({ work }) => work.report());
    if (skills.length > 0) onWork(skills);
  }, workReportMs).unref();
  return () => clearInterval(timer);
}

/** Calls are refused last, because a running job needs those of its requester. */
async function drainAgent(agent: Agent, drains: readonly (() => Promise<unknown>)[]): Promise<void> {
  const outcomes = await Promise.all(drains.map((drain) => drain()));
  if (!outcomes.includes('abandoned')) await agent.calls.drain();
}

/** Returns a function that stops it. */
function expireHourly(
  { store }: AgentHome,
  keepDays: number | undefined,
  expire: (beforeMs: number) => void | Promise<void>,
  warn: (line: string) => void,
): () => Promise<void> {
  let running = Promise.resolve();
  function run(): void {
    if (!keepDays) return;
    running = running
      .then(() => expire(Date.now() - keepDays * durationUnitsMs.d))
      .then(store.compactIfSparse)
      .catch((error: unknown) => warn(`cannot delete its old records: ${reasonOf(error)}`));
  }
  run();
  const timer = setInterval(run, durationUnitsMs.h).unref();
  return () => {
    clearInterval(timer);
    return running;
  };
}

/** Opens the agents' folders in order, skipping those in use. A second run of the same file thus adds an agent. */
function* openHomes({ kind, name = kind.name, first, warn }: RunKindInit): Generator<AgentHome, never> {
  let isTold = false;
  for (let number = first ?? 0; ; number += 1) {
    try {
      yield openAgentHome(`${name}-${number}`);
    } catch (error) {
      if (first !== undefined || !isRunningElsewhere(error)) throw error;
      if (!isTold) warn(name, `${error.what} This instance takes the next free number.`);
      isTold = true;
    }
  }
}
