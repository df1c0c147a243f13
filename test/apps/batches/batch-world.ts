/** Batches in virtual time: full peers with their runners, replicas of one skill, and a provider that keeps a log. */
import * as z from 'zod';
import {
  createAgentKey,
  defineAgent,
  defineSkill,
  openRuns,
  type RunningAgent,
  type RunShown,
  type Self,
  startAgents,
} from '../../../client.ts';
import { keeperBuckets } from '../../../protocol/raft/index.ts';
import { addressOfPlace } from '../../../sim/programs/virtual-network.ts';
import { type FlowWorld, inFlowWorld, pass } from '../../harness/flow-mesh.ts';

export const skillKinds = ['safe', 'unsafe', 'stateful'] as const;
export type SkillKind = (typeof skillKinds)[number];
export type ShownBatch = RunShown & { readonly kind: 'batch' };
export type BatchWorld = Awaited<ReturnType<typeof openBatchWorld>>;
type Behave = (id: number, self: Self) => Promise<unknown> | undefined;

export const callTokens = 1_000;

export function inBatchWorld<Value>(
  kind: SkillKind,
  play: (world: BatchWorld) => Promise<Value>,
  init: Parameters<typeof inFlowWorld>[1] = {},
): Promise<Value> {
  return inFlowWorld(async (world) => play(await openBatchWorld(world, kind)), {
    msMax: 900_000,
    ...init,
  });
}

async function openBatchWorld(world: FlowWorld, kind: SkillKind) {
  const stateKey = await createAgentKey();
  const runs = openRuns(world.owner, { timeoutMs: Infinity });
  const skill = defineSkill({
    name: 'double',
    description: 'Doubles a number',
    input: z.object({ id: z.int() }),
    output: z.object({ twice: z.int(), commits: z.int().optional(), padding: z.string().optional() }),
    ...(kind === 'safe' && { idempotent: true }),
    ...(kind === 'stateful' && { state: { name: 'doubles', initial: { commits: 0 } } }),
  });
  const own = {
    /** The inputs for which a handler has begun, and the prompts that the provider has got. */
    begun: [] as number[],
    prompts: [] as string[],
    behave: (() => undefined) as Behave,
    /** Makes an output long. */
    padding: () => '',
    refusal: undefined as Error | undefined,
  };

  const handler = skill.handle(async ({ id }, self, work) => {
    own.begun.push(id);
    await own.behave(id, self);
    const { state } = work as { state?: { commits: number } };
    const padding = own.padding();
    return { twice: 2 * id, ...(state && { commits: ++state.commits }), ...(padding && { padding }) };
  });

  async function llm({ prompt }: { readonly prompt: string }) {
    if (own.refusal !== undefined) throw own.refusal;
    own.prompts.push(prompt);
    await pass(200);
    return { text: 'Fine.', tokens: callTokens, cost: 0.01 };
  }

  let startedCount = 0;
  async function startWorker(): Promise<RunningAgent> {
    const first = startedCount++;
    const { length } = world.world.places;
    const nodes = world.world.places.map((_, at) => addressOfPlace((first + at) % length));
    const [worker] = await startAgents([defineAgent({ name: 'doubler', skills: [handler] })], {
      stateKey,
      llm,
      connect: async () => ({ nodes, key: await createAgentKey(), reconnectMs: Infinity }),
      onError: () => undefined,
      onWarning: () => undefined,
    });
    return worker!;
  }

  return Object.assign(own, {
    ...world,
    runs,
    startWorker,
    listRows: () =>
      world.world.places[0]!.store!.scan(keeperBuckets.rows, '', '~', 100_000).map(({ key }) => key),
    start: (count: number, init: Parameters<typeof runs.startBatch>[2] = {}) =>
      runs.startBatch(
        'double',
        Array.from({ length: count }, (_, at) => ({ id: at + 1 })),
        init,
      ),
    follow: async (id: string) => (await runs.follow(id)) as ShownBatch,
    show: async (id: string) => (await runs.show(id)) as ShownBatch,
    results: (id: string, init?: Parameters<typeof runs.results>[1]) =>
      Array.fromAsync(runs.results(id, init)),
  });
}
