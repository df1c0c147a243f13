/** Edges of a batch with effects. The simulation in `test/simulation` generates its faults and operations. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill, openRuns } from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';

const pay = defineSkill({ name: 'pay', description: 'Pays an invoice' });
const byNumber = (a: string, b: string) => Number(a) - Number(b);
const listInvoices = (count: number) => Array.from({ length: count }, (_, at) => String(at + 1));

test('two LLM calls at once fit a budget, although the first reserves all its tokens', () =>
  testMesh({ nodes: 1 }, async (mesh) => {
    await mesh.shareModel({ price: { in: 2, out: 10 } });
    const paying = pay.handle(async (invoice, self) =>
      String(await Promise.all([self.llm(invoice), self.llm(invoice)])),
    );
    await mesh.start(defineAgent({ name: 'clerk', skills: [paying] }));

    const runs = openRuns(mesh.user.agent);
    const id = await runs.startBatch(pay, listInvoices(6), { budget: { calls: 25, tokens: 2_000 } });
    expect(await runs.follow(id)).toMatchObject({ state: 'done', spent: { calls: 12 } });
  }));

test('the inputs of a worker that is lost with the runner soon end as unknown', () =>
  testMesh({ timeLimitMs: 200_000 }, async (mesh) => {
    const paid: string[] = [];
    const paying = pay.handle(async (invoice, self) => {
      paid.push(invoice);
      await self.sleep(20_000);
      return 'paid';
    });
    await mesh.deploy(defineAgent({ name: 'clerk', skills: [paying] }));
    const runs = openRuns(mesh.user.agent, { timeoutMs: Infinity });
    const id = await runs.startBatch('pay', listInvoices(24));
    await mesh.until(() => paid.length === 16);

    const { lease } = await mesh.user.agent.queue('@flows').show(id);
    await mesh.crash(Number(lease!.name.slice(1)));
    const { counts } = await runs.follow(id);
    expect(counts!.unknown).toBeGreaterThan(0);
    expect(counts!.done).toBe(24 - counts!.unknown);
    expect(paid.toSorted(byNumber)).toEqual(listInvoices(24));
  }));
