/** Generated faults and operations around a batch with effects. The oracles are the logs of the handlers and of the provider. */
import { expect, test } from 'vitest';
import { defineAgent, defineSkill, openRuns } from '../../../index.ts';
import { testMesh } from '../../../testing/index.ts';
import { listSeeds } from '../../tiers.ts';
import { below, countLlmCalls, inFaultWorld, listInvoices, pick, writeReceipt } from './fault-world.ts';

const byNumber = (a: string, b: string) => Number(a) - Number(b);

test.each(listSeeds(1, 2))(
  'under stops, kills and freezes of runners and keepers, each input is done once, and the bill is exact (seed %i)',
  (seed) =>
    inFaultWorld(seed, async (world) => {
      const count = 90 + below(40);
      // With the second budget, one forfeited call would pause the batch.
      const budget = pick([undefined, { calls: countLlmCalls(count) + 1 }, { cost: 50, tokens: 5_000_000 }]);
      const id = await world.start(count, { budget, concurrency: pick([2, 6, 20]) });

      let hitCount = 0;
      while (
        (hitCount === 0 || world.paid.length < count - 10) &&
        ['waiting', 'running'].includes((await world.runs.show(id)).state)
      ) {
        await world.mesh.sleep(below(5_000));
        if (await world.disturb(id)) hitCount += 1;
      }

      const { state, note, batch } = await world.follow(id);
      const { inputTokens, outputTokens, cost } = world.server.bill();
      expect(hitCount).toBeGreaterThan(0);
      expect(state, note).toBe('done');
      expect(world.paid.toSorted(byNumber)).toEqual(listInvoices(count));
      expect((await world.results(id)).map(({ output }) => output)).toEqual(
        listInvoices(count).map(writeReceipt),
      );
      expect(world.server.log).toHaveLength(countLlmCalls(count));
      expect(batch.forfeited).toBeUndefined();
      expect(batch.bill).toMatchObject({
        calls: world.server.log.length,
        tokens: inputTokens + outputTokens,
        cost: expect.closeTo(cost, 8),
      });
    }),
);

test.each(listSeeds(1, 2))(
  'no sequence of pause, retry and cancel passes a limit, or repeats an effect (seed %i)',
  (seed) =>
    inFaultWorld(seed, async (world) => {
      const { runs, server, mesh } = world;
      const count = 50;
      const limit = { calls: 10 + below(20), tokens: pick([2_000, 5_000_000]) };
      const isLate = (invoice: string) => Number(invoice) % 11 === 0;
      world.findRestMs = (invoice) => (isLate(invoice) ? 600_000 : below(4_000));
      const id = await world.start(count, { budget: { ...limit }, timeoutMs: 150_000, concurrency: 6 });
      const retry = (terms = {}) => runs.retry(id, { ...terms, onUnknown: () => undefined });

      function raise(kind: keyof typeof limit, amount: number): Promise<unknown> {
        limit[kind] += amount;
        return retry({ budget: { [kind]: limit[kind] } });
      }

      function expectWithinLimits(): void {
        const { inputTokens, outputTokens } = server.bill();
        expect(server.log.length).toBeLessThanOrEqual(limit.calls);
        expect(inputTokens + outputTokens).toBeLessThanOrEqual(limit.tokens);
        expect(world.paid).toEqual([...new Set(world.paid)]);
      }

      const operations = [
        () => retry(),
        () => retry({ concurrency: 1 + below(12) }),
        () => raise('calls', 1 + below(20)),
        () => raise('tokens', 500),
        () => runs.cancel(id),
        () => world.follow(id),
      ];
      async function operate(): Promise<void> {
        for (let left = 4; left > 0; left -= 1) {
          await mesh.sleep(pick([0, 300, 4_000]));
          expectWithinLimits();
          await pick(operations)();
        }
      }
      for (let round = 0; round < 4; round += 1) await Promise.all([operate(), world.disturb(id)]);

      await world.follow(id);
      expectWithinLimits();
      Object.assign(limit, { calls: 1_000, tokens: 10_000_000 });
      await retry({ budget: limit, concurrency: 12 });
      await world.follow(id);
      // An input that the budget has refused has failed before its effect.
      await retry();
      await world.follow(id);

      expectWithinLimits();
      const results = await world.results(id);
      expect(
        results.map(({ input, state, error }) => [
          input,
          state,
          state === 'unknown' && !isLate(input as string) && error,
        ]),
      ).toEqual(listInvoices(count).map((invoice) => [invoice, isLate(invoice) ? 'unknown' : 'done', false]));
      expect(world.paid.toSorted(byNumber)).toEqual(listInvoices(count));
      // A call that its handler has abandoned counts, and is marked as unknown, even if it never reached the provider.
      for (const { input, bill } of results) {
        const { length } = server.log.filter(({ prompt }) => prompt === input);
        if (bill!.unknown === undefined) expect(bill!.calls).toBe(length);
        else expect(bill!.calls).toBeGreaterThanOrEqual(length);
      }
    }),
);

test('two LLM calls at once fit a budget, although the first reserves all its tokens', () =>
  inFaultWorld(1, async (world) => {
    world.findRestMs = () => 0;
    const run = await world.follow(await world.start(6, { budget: { calls: 25, tokens: 2_000 } }));
    expect(run).toMatchObject({ state: 'done', spent: { calls: countLlmCalls(6) } });
  }));

test('the inputs of a worker that is lost with the runner soon end as unknown', () =>
  testMesh({ timeLimitMs: 200_000 }, async (mesh) => {
    const paid: string[] = [];
    const paying = defineSkill({ name: 'pay', description: 'Pays an invoice' }).handle(
      async (invoice, self) => {
        paid.push(invoice);
        await self.sleep(20_000);
        return 'paid';
      },
    );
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
