/** Which requests reach a skill: environments, and skills that must be named. */
import { expect, test } from 'vitest';
import {
  ask,
  callTool,
  defineAgent,
  defineSkill,
  defineTopic,
  listTools,
  requestTask,
} from '../../../client.ts';
import { testMesh } from '../../../testing/index.ts';
import { openDeployment } from './replicas.ts';

const price = defineSkill({ name: 'price', description: 'Computes what an order costs', readOnly: true });

test('an environment has its own names, calls, questions, topics and state', () =>
  testMesh(async (mesh) => {
    const { user } = mesh;
    const add = defineSkill({
      name: 'add',
      description: 'Fills a basket',
      state: { name: 'basket', initial: { count: 0 } },
    });
    const orders = defineTopic('orders');
    const runs: string[] = [];
    const shop = defineAgent({
      name: 'shop',
      skills: [
        price.handle((_, self) => String(runs.push(self.name))),
        add.handle((_, self, { state }) => `${self.name} ${++state.count}`),
      ],
      topics: [orders.handle((_, self) => runs.push(self.name))],
    });
    const staging = await openDeployment(mesh, 'staging');
    await (await openDeployment(mesh)).start(shop, [1]);
    const [staged] = await staging.start(shop, [0]);
    const [tester] = await staging.start(defineAgent({ name: 'tester' }), [1]);

    for (const [caller, worker] of [
      [user, 'shop'],
      [tester!, 'shop~staging'],
    ] as const) {
      await caller.publish(orders, 'tea');
      await caller.call(price, 'tea');
      await caller.call(price, 'tea', { to: 'shop' });
      await caller.call(price.description, 'tea');
      await ask(caller.agent, { query: 'Compute what the order costs' });
      expect(runs.splice(0)).toEqual(Array(5).fill(worker));
      expect(await caller.call(add, 'tea', { key: 'kim' })).toBe(`${worker} 1`);
    }

    expect((await listTools(user.agent)).map(({ id }) => id)).toEqual(['shop/price']);
    await user.call(price, 'tea', { to: 'shop~staging' });
    await callTool(user.agent, 'shop~staging/price', { text: 'tea' });
    await tester!.call(price, 'tea', { to: 'shop~default' });
    expect(runs).toEqual(['shop~staging', 'shop~staging', 'shop']);

    await staged!.stop();
    await expect(tester!.call(price, 'tea', { timeoutMs: 10_000 })).rejects.toThrow();
    expect(runs).toHaveLength(3);
  }));

test.each([
  ['alone', []],
  ['beside another', [price.handle(() => '7')]],
] as const)('a skill that must be named runs for no other request, %s', (_, others) =>
  testMesh({ nodes: 1 }, async ({ user, start }) => {
    const voucher = defineSkill({
      name: 'voucher',
      description: 'Sends a voucher to a customer',
      llm: 'named',
    });
    let sentCount = 0;
    const [{ did }] = await start(
      defineAgent({ name: 'mailer', skills: [voucher.handle(() => String(++sentCount)), ...others] }),
    );
    const query = 'Did we send a voucher to the customer Lee?';

    await expect(ask(user.agent, { query })).rejects.toMatchObject({ code: 'AMP-1406' });
    await expect(ask(user.agent, { query, only: [did] })).rejects.toThrow('ampmesh call mailer/voucher');
    await expect(user.call(query, 'Lee')).rejects.toMatchObject({ code: 'AMP-1406' });
    await expect(requestTask(user.agent, did, query)).rejects.toMatchObject({ code: 'AMP-1407' });
    expect(await user.broadcast(query)).toEqual([]);
    expect(await listTools(user.agent, { forLlm: true })).toContainEqual(
      expect.objectContaining({ name: 'voucher', needsApproval: true }),
    );
    expect(sentCount).toBe(0);

    await user.call(voucher, 'Lee');
    await user.call(voucher, 'Lee', { durable: true });
    await callTool(user.agent, 'mailer/voucher', { text: 'Lee' });
    expect(sentCount).toBe(3);
  }),
);

test('the exact name finds a skill, whatever the caller’s description', () =>
  testMesh({ nodes: 1 }, async ({ user, start, sleep }) => {
    const diag = defineSkill({ name: 'diag', description: 'Shows diagnostics' });
    await start(defineAgent({ name: 'shop', skills: [price.handle(() => 'ok'), diag.handle(() => 'ok')] }));

    for (const description of ['x', 'Gives a quote', 'Paints a fence', '…']) {
      for (const name of ['price', 'diag']) {
        expect(await user.call(defineSkill({ name, description }), '')).toBe('ok');
      }
      // The caller forgets the replicas that it has found.
      await sleep(31_000);
    }
  }));
