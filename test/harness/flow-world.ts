/**
 * Full peers in virtual time, with the real client on virtual sockets: carriers, workers and an owner. While it runs,
 * this process's clock, timers, chance and sockets are the world's.
 */
import { vi } from 'vitest';
import {
  type Agent,
  type AgentKey,
  carryFlows,
  connectAgent,
  createAgentKey,
  openFlows,
  serveWork,
  type Work,
  type WrittenFlow,
} from '../../client.ts';
import { operatorAccess } from '../../node/permissions/index.ts';
import { createMeshPeer, type MeshPeerInit } from '../../node/runtime/mesh-peer.ts';
import type { FreshModule } from '../../sim/behaviour/index.ts';
import { PeerWorld } from '../../sim/peers/index.ts';
import type { EventLoop } from '../../sim/programs/event-loop.ts';
import { createCrypto } from '../../sim/programs/virtual-crypto.ts';
import { addressOfPlace, createVirtualNetwork } from '../../sim/programs/virtual-network.ts';
import { createTimers } from '../../sim/programs/virtual-time.ts';

export type FlowWorld = Awaited<ReturnType<typeof settle>>;
export interface Asked {
  readonly task: string;
  readonly given: Readonly<Record<string, unknown>>;
  readonly answer: string;
}

export const pass = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export async function inFlowWorld<Value>(
  play: (world: FlowWorld) => Promise<Value>,
  {
    seed = 1,
    nodeCount = 1,
    msMax = 1_800_000,
    peers = {} as Readonly<Record<number, Partial<MeshPeerInit>>>,
    makePeer = createMeshPeer,
    carriesFlows = true,
    roundTripMs = undefined as number | undefined,
  } = {},
): Promise<Value> {
  const skewsMs = Array.from({ length: nodeCount }, () => 0);
  const world = new PeerWorld({
    seed,
    peerCount: nodeCount,
    eventsMax: 100,
    skewsMs,
    link: {
      latency: roundTripMs
        ? { kind: 'constant', ms: roundTripMs / 2 }
        : { kind: 'uniform', minMs: 1, maxMs: 20 },
    },
    createPeer(components, init) {
      const peer = makePeer(components, { ...init, ...peers[Number(init.nodeName.slice(1))] });
      // Virtual sockets have no tokens: the name stands for the operator's key.
      const connect = peer.agents.connect.bind(peer.agents);
      peer.agents.connect = (agent, link, join) =>
        connect(
          agent,
          agent.name === 'keeper' ? Object.assign(link, { access: operatorAccess }) : link,
          join,
        );
      return peer;
    },
  });
  let hasClientRun = true;
  const loop = {
    Promise,
    settle: async (compute) => compute(),
    after: (ms, callback) =>
      world.kernel.schedule(world.nowMs + ms, () => {
        hasClientRun = true;
        callback();
      }),
  } as EventLoop;
  const random = world.random.split('client');
  const network = createVirtualNetwork({ world, loop, witness: {}, module: {} as FreshModule });
  const { queueMicrotask, setImmediate, clearImmediate, ...timers } = createTimers(loop);
  const globals = {
    ...timers,
    ...network.globals,
    crypto: createCrypto(loop, world.agentKeys, () => random),
  };
  const real = [Date.now, performance.now, Math.random] as const;
  for (const [name, value] of Object.entries(globals)) vi.stubGlobal(name, value);
  Date.now = () => Math.floor(world.nowMs) + skewsMs[0]!;
  performance.now = () => world.nowMs;
  Math.random = () => random.below(1e6) / 1e6;
  // As in a browser, the client then signs through `crypto` alone.
  const modules = vi.spyOn(process, 'getBuiltinModule').mockReturnValue(undefined);
  try {
    let isOver = false;
    const playing = settle(world, network.crashed, skewsMs, carriesFlows).then(play);
    void Promise.allSettled([playing]).then(() => (isOver = true));
    for (const untilMs = world.nowMs + msMax; ;) {
      // The next tick comes when all promises have run.
      if (hasClientRun) await new Promise((resolve) => process.nextTick(resolve));
      hasClientRun = false;
      if (isOver) return await playing;
      if (!world.kernel.step(untilMs)) {
        throw new Error(`Seed ${seed} has not ended after ${msMax} virtual ms.`);
      }
    }
  } finally {
    vi.unstubAllGlobals();
    modules.mockRestore();
    [Date.now, performance.now, Math.random] = real;
  }
}

async function settle(
  world: PeerWorld,
  closeSockets: (place: number) => void,
  skewsMs: number[],
  carriesFlows: boolean,
) {
  const places = world.places.map(({ index }) => index);
  /** The agents that live in each node's process, and die with it. */
  const inside = new Map<number, Set<Agent>>();
  let joinedCount = 0;

  async function boot(place: number): Promise<void> {
    const own = new Set<Agent>();
    inside.set(place, own);
    world.boot(place);
    async function connect(key: AgentKey, name = 'asker'): Promise<Agent> {
      const agent = await connectAgent({ nodes: [addressOfPlace(place)], name, key, reachMs: 0 });
      if (inside.get(place) !== own) agent.close();
      own.add(agent);
      agent.on('over', () => own.delete(agent));
      return agent;
    }
    if (carriesFlows) carryFlows(await connect(await createAgentKey(), 'keeper'), { connect });
  }

  async function join(name: string, can?: string): Promise<Agent> {
    const first = joinedCount++;
    const nodes = places.map((at) => addressOfPlace((first + at) % places.length));
    return connectAgent({
      nodes,
      name,
      key: await createAgentKey(),
      reconnectMs: Infinity,
      capabilities: can === undefined ? [] : [{ text: can }],
    });
  }

  await Promise.all(places.map(boot));
  const owner = await join('owner');
  const flows = openFlows(owner, { timeoutMs: Infinity });
  return {
    world,
    boot,
    join,
    owner,
    flows,
    kill(place: number): void {
      world.crash(place);
      closeSockets(place);
      for (const agent of inside.get(place)!) agent.close();
      inside.delete(place);
    },
    /** Set all clocks forward, while no node runs. */
    skip: (ms: number) => void skewsMs.fill(skewsMs[0]! + ms),
    /** `asked` lists all that it was given. */
    async hire(
      can: string,
      work: (asked: Asked, work: Work) => Work['content'] | Promise<Work['content']> = ({ task }) =>
        `did ${task}`,
    ) {
      const agent = await join(`${can.split(' ')[0]}-${joinedCount}`, can);
      const asked: Asked[] = [];
      serveWork(agent, {
        work(given) {
          asked.push({
            task: '',
            given: {},
            answer: '',
            ...(typeof given.content === 'string' ? { task: given.content } : given.content),
          });
          return work(asked.at(-1)!, given);
        },
      });
      return { agent, asked };
    },
    run: async (flow: WrittenFlow) => flows.result(await flows.start(flow)),
    async nextQuestion(id: string) {
      for (; ; await pass(500)) {
        const { questions, end, reason } = await flows.show(id);
        if (end !== undefined) throw new Error(`No question came: ${end} ${reason}`);
        if (questions[0] !== undefined) return questions[0];
      }
    },
  };
}
