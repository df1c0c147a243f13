/** An owner and workers of the lower layer on the test mesh's nodes, for tests of workflows, batches and jobs. */
import {
  type Agent,
  connectAgent,
  createAgentKey,
  openFlows,
  serveWork,
  type Work,
  type WrittenFlow,
} from '../../client.ts';
import { createMeshPeer, type MeshPeerInit } from '../../node/runtime/mesh-peer.ts';
import { noMachine } from '../../sim/machines/index.ts';
import { addressOfPlace, simulatedTokens } from '../../sim/programs/simulated-tokens.ts';
import { runVirtually, type VirtualWorld } from '../../testing/virtual-world.ts';

export type FlowWorld = Awaited<ReturnType<typeof settle>>;
export interface Asked {
  readonly task: string;
  readonly given: Readonly<Record<string, unknown>>;
  readonly answer: string;
}

export const pass = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

export function inFlowWorld<Value>(
  play: (world: FlowWorld) => Promise<Value>,
  {
    seed = 1,
    nodeCount = 1,
    msMax = 1_800_000,
    peers = {} as Readonly<Record<number, Partial<MeshPeerInit>>>,
    makePeer = createMeshPeer,
    roundTripMs = undefined as number | undefined,
  } = {},
): Promise<Value> {
  const link = roundTripMs ? ({ latency: { kind: 'constant', ms: roundTripMs / 2 } } as const) : undefined;
  const createPeer: typeof createMeshPeer = (components, init) =>
    makePeer(components, { ...init, ...peers[Number(init.nodeName.slice(1))] });

  return runVirtually(
    { nodes: nodeCount, seed, timeLimitMs: msMax, link, peers: { createPeer } },
    async (virtual) => play(await settle(virtual)),
  );
}

async function settle({ world, crash }: VirtualWorld) {
  const places = world.places.map(({ index }) => index);
  const boot = async (place: number) => void world.boot(place);
  let joinedCount = 0;

  /** An agent named `keeper` has the operator's token. */
  async function join(name: string, can?: string): Promise<Agent> {
    const first = joinedCount++;
    const token = simulatedTokens[name === 'keeper' ? 'operator' : 'agent'];
    const nodes = places.map((at) => ({ ...addressOfPlace((first + at) % places.length), token }));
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
    kill: crash,
    /** Set all clocks forward, while no node runs. */
    skip(ms: number): void {
      for (const machine of [noMachine, ...places]) {
        world.clocks.set(machine, world.clocks.aheadMs(machine) + ms, () => undefined);
      }
    },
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
