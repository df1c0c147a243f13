/**
 * A batch of a skill with effects among failing nodes, in virtual time. Node 0 has the workers and the model, and stays
 * healthy. The other nodes are the keepers and runners.
 */
import { connectAgent, createAgentKey } from '../../../client.ts';
import { defineAgent, defineSkill, openRuns } from '../../../index.ts';
import { type TestMesh, testMesh } from '../../../testing/index.ts';
import type { ShownBatch } from './batch-world.ts';

export type FaultWorld = Awaited<ReturnType<typeof openFaultWorld>>;

const faults = ['stop', 'kill', 'crash', 'freeze'] as const;
const failingNodes = [1, 2, 3];

const pay = defineSkill({ name: 'pay', description: 'Pays an invoice', concurrency: 4 });
const check = defineSkill({ name: 'check', description: 'Checks an invoice', readOnly: true });

/** `Math.random` follows the mesh's seed. */
export const below = (count: number) => Math.floor(count * Math.random());
export const pick = <Item>(items: readonly Item[]) => items[below(items.length)]!;

export function inFaultWorld(seed: number, play: (world: FaultWorld) => Promise<void>): Promise<void> {
  return testMesh({ nodes: 4, seed, timeLimitMs: 3_600_000 }, async (mesh) =>
    play(await openFaultWorld(mesh)),
  );
}

async function openFaultWorld(mesh: TestMesh) {
  await mesh.stop(0);
  await mesh.user.agent.queue('first').add('It makes the other nodes choose keepers.');
  await mesh.restart(0);

  const server = await mesh.shareModel({ node: 0, price: { in: 2, out: 10 }, reply: 20, concurrency: 16 });
  const owner = await connectAgent({
    nodes: [mesh.addresses[0]!],
    name: 'owner',
    key: await createAgentKey(),
  });
  const runs = openRuns(owner, { timeoutMs: Infinity });
  const world = {
    /** The invoices that have been paid, in that order. */
    paid: [] as string[],
    /** The time that an input takes after its effect. */
    findRestMs: (_invoice: string): number => below(below(15) === 0 ? 90_000 : 6_000),
  };

  /** An invoice's number decides whether it makes one LLM call, two at once, or a second one in another agent. */
  const paying = pay.handle(async (invoice, self) => {
    const second = [() => undefined, () => self.llm(invoice), () => self.call(check, invoice)][
      Number(invoice) % 3
    ]!;
    await self.sleep(below(2_000));
    await Promise.all([self.llm(invoice), second()]);
    world.paid.push(invoice);
    await self.sleep(world.findRestMs(invoice));
    return writeReceipt(invoice);
  });
  await mesh.startOn(
    0,
    defineAgent({ name: 'checker', skills: [check.handle((invoice, self) => self.llm(invoice))] }),
  );
  await mesh.deploy(defineAgent({ name: 'clerk', skills: [paying] }), { replicas: [0, 0] });

  async function findRunner(id: string): Promise<number | undefined> {
    const { lease } = await owner.queue('@flows', { timeoutMs: Infinity }).show(id);
    return failingNodes.find((node) => lease?.name === `n${node}`);
  }

  async function fail(node: number): Promise<void> {
    const fault = pick(faults);
    await mesh[fault](node);
    await mesh.sleep(pick([0, 3_000, 9_000, 20_000, 45_000, 150_000]));
    await (fault === 'freeze' ? mesh.thaw(node) : mesh.restart(node));
  }

  return Object.assign(world, {
    mesh,
    runs,
    server,
    start: (count: number, init: Parameters<typeof runs.startBatch>[2]) =>
      runs.startBatch(pay, listInvoices(count), init),
    follow: async (id: string) => (await runs.follow(id)) as ShownBatch,
    results: (id: string) => Array.fromAsync(runs.results(id)),

    /** Mostly the runner fails, and sometimes a second keeper too. Returns whether the runner was among them. */
    async disturb(id: string): Promise<boolean> {
      const runner = await findRunner(id);
      const nodes = new Set([runner ?? pick(failingNodes)]);
      if (below(4) === 0) nodes.clear();
      if (nodes.size === 0 || below(4) === 0) nodes.add(pick(failingNodes));

      await Promise.all([...nodes].map(fail));
      return nodes.has(runner!);
    },
  });
}

export const listInvoices = (count: number) => Array.from({ length: count }, (_, at) => String(at + 1));
/** Some are too long for a frame, and for a record. */
export const writeReceipt = (invoice: string) =>
  `paid ${invoice}`.padEnd(Number(invoice) % 13 === 0 ? 300_000 : 0);
export const countLlmCalls = (count: number) => 2 * count - Math.floor(count / 3);
