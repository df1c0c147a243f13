/** Connects defined agents, serves their handlers, and stops them gracefully. */

import * as z from 'zod';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { printableLine } from '../../../protocol/formatting/printable.ts';
import {
  type GraphChoice,
  graphChoices,
  parseEnvironment,
  parseGraphChoice,
  qualify,
} from '../../../protocol/identity/environment.ts';
import type { Envelope } from '../../../protocol/messages.ts';
import { skillMark, toolsTag, topicMark } from '../../../protocol/own-marks.ts';
import { agentMark } from '../../../protocol/programs/study.ts';
import {
  type Agent,
  type AgentKey,
  type CapabilityAnnouncement,
  connectAgent,
  type NodeAddress,
  readStateKey,
  readStoredKey,
  sleep,
  within,
} from '../../connection/index.ts';
import { openUsageLog } from '../../models/index.ts';
import { withdrawCapabilities } from '../../work/index.ts';
import { serveHandlers } from '../handlers/serve-handlers.ts';
import { checkStateOwner } from '../keyed/serve-states.ts';
import { Meter } from '../llm/meter.ts';
import { listCapabilities } from '../skills/describe-skills.ts';
import type { AgentDefinition, Self } from '../types.ts';
import type { ActivityFacts, NoteActivity } from './activity.ts';
import { connectHosted, type Hosting } from './connect-hosted.ts';
import { createSelf, type SelfInit } from './create-self.ts';
import { aFunction, checkOptions, fail } from './options.ts';

export interface StartAgentsInit
  extends Pick<SelfInit, 'llm' | 'onQuestion' | 'sources' | 'measure' | 'count' | 'sample' | 'track'> {
  /** The agents fail over between them. @default as for `connectAgent` */
  readonly nodes?: readonly NodeAddress[] | undefined;
  /** Owns the states of the skills. All replicas need the same. @default `AMPMESH_STATE_KEY`, or a key of this machine */
  readonly stateKey?: AgentKey | undefined;
  /** The agents serve and call only within it. @default `AMPMESH_ENVIRONMENT`, or the default environment */
  readonly environment?: string | undefined;
  /** With `own`, a named environment has its own graph and traces. All its agents must agree. @default `AMPMESH_GRAPH`, or the one that it has had, or `own` */
  readonly graph?: GraphChoice | undefined;
  /** Names the code in the history of its calls. @default `AMPMESH_AGENT_VERSION`, which a deployment sets */
  readonly version?: string | undefined;
  /** Overrides the nodes and the key of each agent. @default keys are files in `$AMPMESH_HOME/agents` */
  readonly connect?: (
    name: string,
  ) => Promise<Pick<Parameters<typeof connectAgent>[0] & object, 'nodes' | 'key'>>;
  /** @internal Runs the agent inside its node, which holds its key. */
  readonly hosting?: Hosting;
  /** Awaited after all have joined, before the first `onStart`. */
  readonly beforeStart?: (agents: readonly RunningAgent[]) => Promise<unknown>;
  /** @internal Called when an agent's `onStart` has ended. */
  readonly onStartEnded?: (name: string) => void;
  /** @internal While it holds, a failed call of an idempotent skill goes to another replica. */
  readonly isOnTrial?: () => boolean;
  /** Returns the capability that proves an agent to be a replica. A deployment sets it; see `certifyReplicas`. */
  readonly certify?: (name: string, did: string) => Promise<readonly CapabilityAnnouncement[]>;
  /** Receives the lines of `self.log`. @default printed */
  readonly onLog?: (name: string, line: string) => void;
  /** Receives one line for each message and action. */
  readonly onActivity?: (name: string, line: string, facts?: ActivityFacts) => void;
  /** Receives a sentence when a node is lost or back, and advice about the setup. @default printed */
  readonly onWarning?: (text: string) => void;
  /** Receives the errors of handlers, and the permanent loss of the connection. @default printed */
  readonly onError?: (name: string, error: unknown) => void;
}

export interface RunningAgent extends Self {
  /** Waits up to `drainMs` (default 30,000) for running handlers, calls `onStop`, and leaves the mesh. */
  stop(drainMs?: number): Promise<void>;
  /**
   * @internal Stops a replica that will not return. It withdraws its skills, passes on or finishes the work that it has
   * accepted, and refuses what is still queued after `drainMs` (default ten minutes).
   */
  retire(drainMs?: number): Promise<void>;
}

/** The agents that report to one `onActivity`, which then gets each message between them once. */
const namesByWatcher = new WeakMap<object, Map<string, string>>();
const indexedMsMax = 10_000;
/** As long as a host waits for a replaced replica. */
const retireMsDefault = 600_000;
const hintsMax = 1_000;
const quoteMax = 120;

/**
 * Runs agents in this process until they are stopped. `ampmesh agent dev` and `testMesh` call it for you.
 * @throws AmpError AMP-1503 if no node answers
 */
export async function startAgents(
  definitions: readonly AgentDefinition[],
  init: StartAgentsInit = {},
): Promise<readonly RunningAgent[]> {
  return startAgentsIn((_, code) => code(), definitions, init);
}

/** Like {@link startAgents}. Each agent's code runs inside `enter`, with which `testMesh` ties it to a machine. */
export async function startAgentsIn(
  enter: <Value>(name: string, code: () => Value) => Value,
  definitions: readonly AgentDefinition[],
  init: StartAgentsInit,
): Promise<readonly RunningAgent[]> {
  const callback = aFunction.optional();
  const callbacks = [
    'llm',
    'onQuestion',
    'measure',
    'count',
    'sample',
    'track',
    'connect',
    'beforeStart',
    'onStartEnded',
    'isOnTrial',
    'certify',
    'onLog',
    'onActivity',
    'onWarning',
    'onError',
  ];
  checkOptions('startAgents', init, {
    nodes: z.array(z.unknown()).optional(),
    environment: z.string().optional(),
    graph: z.enum(graphChoices).optional(),
    sources: z.record(z.string(), aFunction).optional(),
    version: z.string().max(64).optional(),
    stateKey: z.looseObject({ did: z.string(), sign: aFunction }).optional(),
    hosting: z.unknown().optional(),
    ...Object.fromEntries(callbacks.map((name) => [name, callback])),
  });
  if (!Array.isArray(definitions) || !definitions.every((definition) => agentMark in fieldsOf(definition))) {
    fail('Only the results of defineAgent can be started.');
  }
  const twice = definitions.find(
    ({ name }, at) => definitions.findIndex((definition) => definition.name === name) !== at,
  );
  if (twice !== undefined) fail(`Two agents are named ${twice.name}.`);
  const names = namesByWatcher.get(init.onActivity ?? init) ?? new Map<string, string>();
  namesByWatcher.set(init.onActivity ?? init, names);
  const hints = new Set<string>();
  const settled = await Promise.allSettled(
    definitions.map((definition) => enter(definition.name, () => join(definition, init, names, hints))),
  );
  const joined = settled.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : []));
  const agents = joined.map(({ running }) => running);
  try {
    for (const outcome of settled) if (outcome.status === 'rejected') throw outcome.reason;
    await Promise.all(agents.map(({ agent }) => untilIndexed(agent)));
    await Promise.all(joined.map(({ check }) => check()));
    await init.beforeStart?.(agents);
  } catch (error) {
    await Promise.all(agents.map((agent) => agent.stop(0)));
    throw error;
  }
  for (const [at, { start }] of joined.entries()) enter(definitions[at]!.name, start);
  return agents;
}

/**
 * @param names the names of the agents seen so far, by DID
 * @param hints the advice that these agents have already given
 */
async function join(
  definition: AgentDefinition,
  init: StartAgentsInit,
  names: Map<string, string>,
  hints: Set<string>,
) {
  const { name } = definition;
  const { onWarning = (text) => console.warn(printableLine(text)), track = (call) => call } = init;
  const { onLog = print, onActivity, onError = (_, error) => print(name, `failed: ${error}`) } = init;
  const environment = parseEnvironment(init.environment ?? globalThis.process?.env?.AMPMESH_ENVIRONMENT);
  const namedGraph = init.graph ?? (init.hosting ? undefined : globalThis.process?.env?.AMPMESH_GRAPH);
  const graph = parseGraphChoice(namedGraph, environment);
  const meshName = qualify('agent', name, environment);
  for (const { skill } of definition.skills ?? []) qualify('state', skill.state?.name ?? '', environment);

  const { hosting } = init;
  const stateKey = init.stateKey ?? (hasState(definition) ? await readStateKey(environment) : undefined);
  const version =
    init.version ?? (hosting ? undefined : globalThis.process?.env?.AMPMESH_AGENT_VERSION?.slice(0, 64));
  // An agent that reads its messages expects the messages of a vote's space.
  const takesDirectVotes = definition.onBallot !== undefined && definition.onMessage === undefined;
  const terms = { name: meshName, graph, threshold: 0, takesDirectVotes };
  const listOwn = (did: string) => listCapabilities(definition, did, environment, version);
  let proof: readonly CapabilityAnnouncement[] = [];

  async function connectWithKey(): Promise<Agent> {
    const own = await init.connect?.(name);
    const key = own?.key ?? (await readStoredKey(meshName));
    const nodes = own?.nodes ?? init.nodes;
    // The proof comes first, so that no node takes an instance for an agent of its own.
    proof = (await init.certify?.(name, key.did)) ?? [];
    const capabilities = [...proof, ...listOwn(key.did)];
    return connectAgent({
      ...terms,
      key,
      capabilities,
      ...(nodes && { nodes }),
      reachMs: 10_000,
      reconnectMs: Infinity,
    });
  }

  const agent = await (hosting ? connectHosted(terms, listOwn, hosting) : connectWithKey());
  const stopped = new AbortController();
  const { signal } = stopped;
  const note: NoteActivity = (...activity) => onActivity?.(name, ...activity);
  // Whatever a stopped agent still awaited rejects, which is no failure.
  const report = (error: unknown) => void (signal.aborted || onError(name, error));
  function hint(text: string): void {
    if (!hints.has(text)) onWarning(text);
    if (hints.size >= hintsMax) hints.clear();
    hints.add(text);
  }
  // The calls of a scripted LLM must not use up a real agent's budget.
  const openLog = () => (hosting ? hosting.openUsageLog(agent.did) : openUsageLog(meshName));
  const log = init.llm === undefined ? openLog() : undefined;
  const meter = new Meter(agent, { budget: definition.budget, log, hint });
  const selfInit = { ...init, meter, signal, note, hint, log: (line: string) => onLog(name, line) };
  const { self, selfIn } = createSelf(definition, agent, selfInit);
  const handlers = serveHandlers(definition, self, {
    note,
    hint,
    stateKey,
    onError: report,
    isOnTrial: init.isOnTrial,
    reserve: hosting?.reserve,
    version,
    quietSelfIn: (scope) =>
      createSelf(definition, agent, { ...selfInit, note: () => undefined, track: undefined }, scope).self,
    selfIn,
  });
  names.set(agent.did, name);
  agent.on('down', () => onWarning(`${name} lost its node, and tries to reconnect.`));
  agent.on('up', () => onWarning(`${name} is connected again.`));
  agent.on('error', (error) => {
    note(`error: ${error.message}`);
    // The text of each refusal begins with its capability, and one warning is enough.
    if (isErrorNamed(error, 'record-quota')) {
      hint(
        `${name} cannot be called for all of its skills. ${error.what.replace(/^".*?" was not announced\. /, '')}`,
      );
    }
  });
  agent.on('lost', (error) => onError(name, error));
  agent.on('over', (error) => {
    stopped.abort(error);
    handlers.stop();
  });
  if (onActivity !== undefined) showMessages(agent, names, note);

  let isStarting = false;
  function start(): void {
    isStarting = definition.onStart !== undefined;
    void track(
      handlers.start().finally(() => {
        isStarting = false;
        init.onStartEnded?.(name);
      }),
      self,
    );
  }

  let stopping: Promise<void> | undefined;
  async function stop(drainMs: number, isRetiring = false): Promise<void> {
    if (isRetiring && !signal.aborted) withdrawCapabilities(agent);
    await within(handlers.drain(drainMs, isRetiring), drainMs);
    if (!signal.aborted) {
      await within((async () => definition.onStop?.(self))().catch(report), Math.max(drainMs, 1_000));
    }
    if (isStarting && !signal.aborted) hint(`${name} was stopped before its \`onStart\` had ended.`);
    stopped.abort(new AmpError('AMP-1211', `The agent ${name} has stopped.`));
    handlers.stop();
    // Lets the failures of the aborted tasks be sent.
    await sleep(0);
    await agent.flush();
    agent.close();
  }
  const running: RunningAgent = {
    ...self,
    stop: (drainMs = 30_000) => (stopping ??= stop(drainMs)),
    retire: (drainMs = retireMsDefault) => (stopping ??= stop(drainMs, true)),
  };
  // A replica that can take no call must not count as started.
  const check = () => proof.length > 0 && checkStateOwner(agent, definition.skills ?? [], stateKey);
  return { running, start, check };
}

export const hasState = ({ skills = [], onRecord }: AgentDefinition) =>
  onRecord !== undefined || skills.some(({ skill }) => skill.state);

/** The node embeds capabilities in the background. Until then, a search would miss the agent or prefer another. */
async function untilIndexed(agent: Agent): Promise<void> {
  for (const untilMs = Date.now() + indexedMsMax; Date.now() < untilMs; await sleep(20)) {
    const [own] = await agent.listAgents([agent.did]);
    // A refused capability leaves the agent's list.
    const count = agent.capabilities.filter(({ tags }) => !tags?.includes(toolsTag)).length;
    if ((own?.capabilities.length ?? 0) >= count) return;
  }
}

/** Shows what the agent sends, and what it receives from agents of other processes. Heartbeats are left out. */
function showMessages(agent: Agent, names: Map<string, string>, note: NoteActivity): void {
  const senders = new Map<string, string>();
  function describe(message: Envelope, direction: string): void {
    if (message.type === 'progress') return;
    const { content, query, offer, goal, reason } = message as Record<string, unknown>;
    const said = content ?? query ?? offer ?? goal ?? reason;
    const quote = said === undefined ? '' : `: ${typeof said === 'string' ? said : JSON.stringify(said)}`;
    const about = message.ext?.[skillMark] ?? message.ext?.[topicMark];
    note(
      `${direction} ${message.type}${about === undefined ? '' : ` ${about}`}${printableLine(quote, quoteMax)}`,
      { isDetail: true },
    );
  }
  agent.on('sent', (message) => {
    const { to, space } = message;
    const receiver =
      typeof to === 'string' ? (names.get(to) ?? senders.get(to) ?? `…${to.slice(-6)}`) : undefined;
    describe(message, `→ ${receiver ?? (space === undefined ? 'all' : 'space')}`);
  });
  agent.on('message', (message) => {
    if (names.has(message.from)) return;
    if (senders.size >= 1_000) senders.clear();
    senders.set(message.from, message.name ?? `…${message.from.slice(-6)}`);
    describe(message, `← ${senders.get(message.from)}`);
  });
}

function print(name: string, line: string): void {
  console.log(printableLine(`${name}: ${line}`));
}
