/** The test mesh: starts agents on simulated nodes, and injects faults. */

import * as z from 'zod';
import { type AgentKey, createAgentKey, type NodeAddress, sleep } from '../client/connection/index.ts';
import {
  type AgentDefinition,
  aFunction,
  checkOptions,
  defineAgent,
  fail,
  hasState,
  type RunningAgent,
  type StartAgentsInit,
  startAgentsIn,
} from '../client/define/index.ts';
import { AmpError } from '../protocol/errors.ts';
import { printableLine } from '../protocol/formatting/printable.ts';
import { noMachine } from '../sim/machines/index.ts';
import type { SimulatedModel, SimulatedModelInit } from '../sim/model-servers/model-server-types.ts';
import { addressOfPlace } from '../sim/programs/virtual-network.ts';
import { createTestFaults } from './create-test-faults.ts';
import { modelOptions } from './model-options.ts';
import { RecordedTrace } from './recorded-trace.ts';
import { answerOldest } from './test-approvals.ts';
import { deployReplicas, type TestDeployInit, type TestDeployment } from './test-deployment.ts';
import type { TestFaults } from './test-faults.ts';
import { type TestIndex, testIndexes } from './test-index.ts';
import { type CallTracker, trackCalls } from './track-calls.ts';
import { isAboutToSwitch, runVirtually, type VirtualWorld, type VirtualWorldInit } from './virtual-world.ts';

export interface TestMeshInit {
  /** The number of nodes. @default 3 */
  readonly nodes?: number;
  /** The same seed repeats a run exactly, including ids and `Math.random`. @default 1 */
  readonly seed?: number;
  /** The round trip between any two nodes, in ms. @default 2 to 40 */
  readonly roundTripMs?: number;
  /** How nodes find agents. With `auto`, as on real nodes, a mesh of 64 or more switches to the DHT before the test begins. @default 'gossip' */
  readonly index?: TestIndex;
  /** Answers `self.llm` with a text, or with `{ text, tokens, cost }`. Without it, `self.llm` calls those of `shareModel`. */
  readonly llm?: StartAgentsInit['llm'];
  /** Answers LLM calls from a trace of `readTrace` instead. The first prompt that differs from it fails the test. */
  readonly replay?: RecordedTrace;
  /** Answers `self.askUser` where no caller has `onQuestion`. */
  readonly onQuestion?: StartAgentsInit['onQuestion'];
  /** Answers the methods of `self.sources`, as in `{ grep: () => result }`. */
  readonly sources?: StartAgentsInit['sources'];
  /** The test fails if it takes more virtual time. @default 600,000 */
  readonly timeLimitMs?: number;
}

type Started<Agents> = { -readonly [At in keyof Agents]: RunningAgent };

export interface TestMesh extends TestFaults {
  /** An agent without skills on node 0, through which the test can act. */
  readonly user: RunningAgent;
  /** Starts agents on the nodes 0, 1, 2, … in turn. Resolves when they have joined and `onStart` has begun. */
  start<const Agents extends readonly AgentDefinition[]>(...agents: Agents): Promise<Started<Agents>>;
  startOn<const Agents extends readonly AgentDefinition[]>(
    node: number,
    ...agents: Agents
  ): Promise<Started<Agents>>;
  /** Starts replicas that share one identity, as `ampmesh deploy` does. */
  deploy(agent: AgentDefinition, init?: TestDeployInit): Promise<TestDeployment>;
  /** Starts a simulated LLM server, and shares it through `node`, by default through each node in turn. Resolves three virtual seconds later. */
  shareModel(init?: SimulatedModelInit & { readonly node?: number }): Promise<SimulatedModel>;
  /** Waits until something needs a person's approval, answers it, and resolves with the question. */
  answer(verdict: 'approve' | 'deny'): Promise<string>;
  /** Lets virtual time pass. */
  sleep(ms: number): Promise<void>;
  /** Resolves with the first result that is neither falsy nor an empty list, set or map. Throws after `timeoutMs` (default 60,000). */
  until<Value>(check: () => Value | Promise<Value>, timeoutMs?: number): Promise<NonNullable<Value>>;
  /** The lines of `self.log`, as `name: text`. */
  readonly logs: readonly string[];
  /** Every message and action so far, with its virtual time. */
  readonly timeline: readonly string[];
  /** The key that owns the states of the agents, for `startAgents` and as the `owner` of their queues. */
  stateKey(): Promise<AgentKey>;
  /** For `connectAgent`. */
  readonly addresses: readonly NodeAddress[];
}

/** Virtual time in which news of an agent or a node reaches the other nodes. */
const settleMs = 3_000;
const pollMs = 100;

const toLine = (name: string, text: string) => `${performance.now()} ms ${name} ${text}`;

/**
 * Runs `test` with a mesh in this process. Inside it, timers, `Date`, `Math.random` and `crypto` are virtual. An error
 * in an agent's handler fails the test, unless a caller receives it. So does a failed call that nobody awaited.
 */
export function testMesh<Value>(test: (mesh: TestMesh) => Promise<Value>): Promise<Value>;
export function testMesh<Value>(init: TestMeshInit, test: (mesh: TestMesh) => Promise<Value>): Promise<Value>;
export async function testMesh(...given: unknown[]): Promise<unknown> {
  const [init, test] = (given.length === 1 ? [{}, ...given] : given) as [
    TestMeshInit,
    (mesh: TestMesh) => unknown,
  ];
  if (typeof test !== 'function') {
    fail('testMesh takes its options, and then the test: async (mesh) => { … }.');
  }
  const count = z.int().positive().optional();
  checkOptions('testMesh', init, {
    nodes: count,
    seed: z.int().min(0).optional(),
    llm: aFunction.optional(),
    replay: z.instanceof(RecordedTrace, { error: 'expected the result of readTrace' }).optional(),
    onQuestion: aFunction.optional(),
    sources: z.record(z.string(), aFunction).optional(),
    timeLimitMs: count,
    roundTripMs: count,
    index: z.enum(testIndexes).optional(),
  });
  return runTestMesh(init, async (mesh) => test(mesh));
}

/** @internal Like `testMesh`, for a test that also looks into the simulated nodes. */
export function runTestMesh<Value>(
  init: TestMeshInit & Pick<VirtualWorldInit, 'peers'>,
  test: (mesh: TestMesh, virtual: VirtualWorld) => Promise<Value>,
): Promise<Value> {
  const { nodes = 3, seed = 1, timeLimitMs = 600_000, llm } = init;
  const { roundTripMs, index, replay, peers } = init;
  if (replay && init.llm) fail('testMesh takes either `llm` or `replay`.');
  const link =
    roundTripMs === undefined ? undefined : ({ latency: { kind: 'constant', ms: roundTripMs / 2 } } as const);
  const timeline: string[] = [];
  const onProblem = (node: number, problem: string) => timeline.push(toLine(`n${node}`, `warns: ${problem}`));

  return runVirtually({ nodes, seed, timeLimitMs, link, index, peers, onProblem }, async (virtual) => {
    const running = new Map<string, RunningAgent>();
    const calls = trackCalls();
    const mesh = await openMesh(
      virtual,
      {
        llm: replay?.openLlm(virtual.abort) ?? llm,
        onQuestion: init.onQuestion,
        sources: init.sources ?? {},
      },
      { running, timeline },
      calls,
    );
    while (isAboutToSwitch(virtual.world, index)) await sleep(settleMs);
    const value = await test(mesh, virtual);
    for (const { index } of virtual.world.places) virtual.machines.thaw(index);
    await calls.finish();
    // The last claims and traces reach their handlers, which may fail.
    await sleep(settleMs);
    await Promise.all([...running.values()].map((agent) => agent.stop(settleMs)));
    calls.throwLostError();
    return value;
  });
}

async function openMesh(
  virtual: VirtualWorld,
  scripts: Pick<StartAgentsInit, 'llm' | 'onQuestion' | 'sources'>,
  { running, timeline }: { readonly running: Map<string, RunningAgent>; readonly timeline: string[] },
  { step, track, throwLostError }: CallTracker,
): Promise<TestMesh> {
  const { world, services, abort, runOn } = virtual;
  const addresses = world.places.map(({ index }) => addressOfPlace(index));
  const logs: string[] = [];
  const keys = new Map<string, AgentKey>();
  const note = (name: string, line: string) => timeline.push(toLine(name, line));
  const placeOf = (node: number) =>
    (typeof node === 'number' && world.places[node]) ||
    fail(`The nodes have the numbers 0 to ${addresses.length - 1}.`);
  let startedCount = 0;
  let stateKey: Promise<AgentKey> | undefined;

  const hosted = new Map<RunningAgent, { readonly node: number; readonly single?: AgentDefinition }>();
  /** By machine: the agents that crashed with it, apart from replicas. */
  const crashed = new Map<number, readonly AgentDefinition[]>();
  const replicaStarters: ((node: number) => Promise<void>)[] = [];

  function checkNames(agents: readonly AgentDefinition[]): void {
    const twice = [...running.values()].find(
      ({ name, signal }) => !signal.aborted && agents.some((agent) => agent?.name === name),
    );
    if (twice !== undefined) {
      fail(`An agent named ${twice.name} is already running. For replicas, use \`deploy\` once.`);
    }
  }

  /** @param asReplica the options that make it an instance */
  async function start(
    agents: readonly AgentDefinition[],
    chooseNode: () => number,
    asReplica?: StartAgentsInit,
  ) {
    if (asReplica === undefined) checkNames(agents);
    if (agents.some((agent) => hasState(agent ?? {}))) stateKey ??= createAgentKey();
    const nodes = new Map(agents.map((agent) => [agent?.name, chooseNode()]));
    const options: StartAgentsInit = {
      ...asReplica,
      stateKey: await stateKey,
      ...scripts,
      track,
      async connect(name) {
        const first = Math.max(0, nodes.get(name)!);
        if (asReplica !== undefined) return { key: await createAgentKey(), nodes: [addresses[first]!] };
        keys.set(name, keys.get(name) ?? (await createAgentKey()));
        return { key: keys.get(name)!, nodes: [...addresses.slice(first), ...addresses.slice(0, first)] };
      },
      beforeStart: () => sleep(settleMs),
      onActivity: note,
      onWarning(text) {
        note('warning:', text);
        console.warn(printableLine(text));
      },
      onLog(name, line) {
        logs.push(`${name}: ${line}`);
        note(name, `logs: ${line}`);
      },
      onError: (_, error) => abort(error),
    };
    const started = await startAgentsIn((name, code) => runOn(nodes.get(name)!, code), agents, options);
    for (const [at, agent] of started.entries()) {
      const definition = agents[at]!;
      running.set(agent.did, agent);
      hosted.set(agent, { node: nodes.get(definition.name)!, ...(!asReplica && { single: definition }) });
    }
    return started as never;
  }

  async function deploy(agent: AgentDefinition, init: TestDeployInit): Promise<TestDeployment> {
    checkOptions('deploy', init, {
      replicas: z.union([z.int().min(1).max(100), z.array(z.int()).min(1)]).optional(),
    });
    checkNames([agent]);
    const isRunning = (node: number) => placeOf(node).peer !== undefined;
    const up = [...addresses.keys()].filter(isRunning);
    const { replicas = up } = init;
    const nodes =
      typeof replicas === 'number'
        ? Array.from({ length: replicas }, (_, at) => up[at % up.length]!)
        : replicas;
    if (!nodes.every(isRunning)) fail('`deploy` takes only nodes that are running.');

    async function startReplica(version: AgentDefinition, node: number, own: StartAgentsInit) {
      const [replica]: [RunningAgent] = await start([version], () => node, own);
      return replica;
    }
    return deployReplicas(
      {
        mesh: user.agent.mesh,
        isRunning,
        start: startReplica,
        step,
        onRestart: (starter) => replicaStarters.push(starter),
      },
      agent,
      nodes,
    );
  }

  async function shareModel(init: Parameters<TestMesh['shareModel']>[0] = {}): Promise<SimulatedModel> {
    checkOptions('shareModel', init, modelOptions);
    const { node = services.servers.length % addresses.length } = init;
    if (placeOf(node).peer === undefined) fail(`Node ${node} is not running.`);

    const server = services.shareModel(node, init);
    await sleep(settleMs);
    return server;
  }

  function endReplicas(node: number): void {
    for (const [{ agent }, own] of hosted) if (own.node === node && !own.single) agent.close();
  }

  function endAgents(node: number): void {
    const ended = [...hosted].filter(([{ signal }, own]) => own.node === node && !signal.aborted);
    crashed.set(node, [...(crashed.get(node) ?? []), ...ended.flatMap(([, { single }]) => single ?? [])]);
    for (const [{ agent, did }] of ended) {
      running.delete(did);
      agent.close();
    }
  }

  async function restartAgents(node: number): Promise<void> {
    const singles = crashed.get(node);
    if (singles === undefined) return;
    crashed.delete(node);
    await Promise.all([
      start(singles, () => node),
      ...replicaStarters.map((startReplicas) => startReplicas(node)),
    ]);
  }

  /** Changes the network, and lets the nodes notice. */
  function change(method: string, action: () => unknown): Promise<void> {
    const changed = runOn(noMachine, () => Promise.all([action(), sleep(settleMs)]));
    return step(
      method,
      changed.then(() => undefined),
    );
  }

  async function until<Value>(check: () => Value | Promise<Value>, timeoutMs = 60_000) {
    for (const untilMs = Date.now() + timeoutMs; Date.now() <= untilMs; await sleep(pollMs)) {
      const value = await check();
      const isCollection = Array.isArray(value) || value instanceof Set || value instanceof Map;
      if (isCollection ? [...value].length > 0 : value) return value as NonNullable<Value>;
    }
    // A failed call is the likely cause.
    throwLostError();
    const what = `${check} did not hold within ${timeoutMs} virtual ms.`;
    throw new AmpError(
      'AMP-1505',
      what,
      {},
      undefined,
      `The last events:\n${timeline.slice(-15).join('\n')}`,
    );
  }

  for (const { index } of world.places) world.boot(index);
  const [user]: [RunningAgent] = await start([defineAgent({ name: 'test-user' })], () => noMachine);
  return {
    user,
    logs,
    timeline,
    addresses,
    until: (check, timeoutMs) => step('until', until(check, timeoutMs)),
    start: (...agents) =>
      step(
        'start',
        start(agents, () => startedCount++ % addresses.length),
      ),
    startOn: (node, ...agents) =>
      step(
        'startOn',
        start(agents, () => placeOf(node).index),
      ),
    stateKey: () => (stateKey ??= createAgentKey()),
    deploy: (agent, init = {}) => step('deploy', deploy(agent, init)),
    shareModel: (init) => step('shareModel', shareModel(init)),
    ...createTestFaults({ virtual, placeOf, change, endReplicas, endAgents, restartAgents }),
    answer: (verdict) =>
      step(
        'answer',
        until(() => answerOldest(world, verdict)),
      ),
    sleep: (ms) => step('sleep', sleep(ms)),
  };
}
