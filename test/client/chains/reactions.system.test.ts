/** The budgets, messages and idempotency of reactions to events. */
import { type AgentDefinition, defineAgent, defineSkill, defineTopic } from 'ampmesh';
import { type TestMesh, testMesh } from 'ampmesh/testing';
import { expect, test, vi } from 'vitest';
import * as z from 'zod';

const ping = defineTopic('ping');
const pong = defineTopic('pong');
const scripted = { llm: () => 'fine' };

/** Two agents answer each other until the count reaches `turnCount`. */
async function converse(mesh: TestMesh, turnCount: number, init: Pick<AgentDefinition, 'budget'>) {
  const createSpeaker = (name: string, from: typeof ping, to: typeof ping) =>
    defineAgent({
      ...init,
      name,
      topics: [
        from.handle(async (turn, self) => {
          await self.llm(turn);
          if (Number(turn) === turnCount) self.log('done');
          else await self.publish(to, String(Number(turn) + 1));
        }),
      ],
    });
  await mesh.start(createSpeaker('ada', ping, pong), createSpeaker('bo', pong, ping));
  await mesh.user.publish(ping, '1');
  await mesh.until(() => mesh.logs);
}

test('a conversation of 200 turns without a budget runs to its end', () =>
  testMesh(scripted, async (mesh) => {
    await converse(mesh, 200, {});
    expect(mesh.logs).toEqual(['bo: done']);
  }));

test('each turn of a conversation has its own budget for a job', () =>
  testMesh(scripted, async (mesh) => {
    await converse(mesh, 10, { budget: { calls: 1, per: 'job' } });
    expect(mesh.logs).toEqual(['bo: done']);
  }));

test('a request’s budget and bill do not cover the reactions to what it publishes', () =>
  testMesh(scripted, async ({ user, start, until, logs }) => {
    const announce = defineSkill({ name: 'announce', description: 'Announces news' });
    const announcer = announce.handle(async (text, self) => {
      await self.publish(ping, await self.llm(text));
      await self.sleep(2_000);
      return 'sent';
    });
    const reader = ping.handle(async (text, self) => self.log(await self.llm(text), await self.llm(text)));
    await start(
      defineAgent({ name: 'crier', skills: [announcer] }),
      defineAgent({ name: 'reader', topics: [reader] }),
    );

    const onUsage = vi.fn();
    await user.call(announce, 'news', { budget: { calls: 1 }, onUsage });
    expect(await until(() => logs)).toEqual(['reader: fine fine']);
    expect(onUsage.mock.lastCall).toMatchObject([{ calls: 1 }]);
  }));

test('a message that a reaction passes on arrives as it was, also with a field `chain`', () =>
  testMesh(async ({ user, start, until }) => {
    const Block = z.strictObject({ chain: z.string(), depth: z.int() });
    const mined = defineTopic('mined', Block);
    const checked = defineTopic('checked', Block);
    const blocks: unknown[] = [];
    await start(
      defineAgent({ name: 'checker', topics: [mined.handle((block, self) => self.publish(checked, block))] }),
      defineAgent({ name: 'ledger', topics: [checked.handle((block) => blocks.push(block))] }),
    );
    await user.publish(mined, { chain: 'main', depth: 7 });
    expect(await until(() => blocks)).toEqual([{ chain: 'main', depth: 7 }]);
  }));

test('a reaction publishes messages around the limits of a packet', () =>
  testMesh({ nodes: 2 }, async ({ user, start, until }) => {
    const lengths = [60_000, 65_536, 125_000, 128_000, 129_000, 262_000];
    const received: number[] = [];
    const relay = ping.handle((length, self) => self.publish(pong, 'x'.repeat(Number(length))));
    await start(
      defineAgent({ name: 'relay', topics: [relay] }),
      defineAgent({ name: 'sink', topics: [pong.handle((text) => received.push(text.length))] }),
    );

    for (const length of lengths) await user.publish(ping, String(length));
    await until(() => received.length === lengths.length);
    expect(new Set(received)).toEqual(new Set(lengths));
  }));

test('reactions to separate events repeat one claim, and add to one trace', () =>
  testMesh(async ({ user, start, until, sleep }) => {
    const ids: string[] = [];
    const beliefs: unknown[] = [];
    const reporter = ping.handle(async (_, self) => {
      await self.traces.deposit('pumps/7', { kind: 'fault', amount: 1, halfLifeMs: 86_400_000 });
      ids.push(
        await self.graph.claim('Pump 7 leaks', { subject: 'pump-7', predicate: 'state', value: 'leaks' }),
      );
    });
    await start(
      defineAgent({ name: 'reporter', topics: [reporter] }),
      defineAgent({ name: 'watcher', onBelief: { state: ({ belief }) => beliefs.push(belief?.value) } }),
    );

    for (const count of [1, 2, 3]) {
      await user.publish(ping, 'alarm');
      await until(() => ids.length === count);
      await sleep(3_000);
    }
    expect(new Set(ids).size).toBe(1);
    expect(beliefs).toEqual(['leaks']);
    expect(await user.traces.sense('pumps')).toMatchObject([{ amount: expect.closeTo(3, 1) }]);
  }));

test('reactions to separate events submit one call under one idempotency key', () =>
  testMesh(async ({ user, start, until, sleep, logs }) => {
    const mail = defineSkill({ name: 'mail', description: 'Sends a mail', state: { name: 'mails' } });
    const ids: string[] = [];
    const alerter = ping.handle(async (text, self) =>
      ids.push(await self.submit(mail, text, { key: 'ada', idempotencyKey: 'alarm-7' })),
    );
    const sender = mail.handle((text, self) => {
      self.log(text);
      return 'sent';
    });
    await start(
      defineAgent({ name: 'alerter', topics: [alerter] }),
      defineAgent({ name: 'post', skills: [sender] }),
    );

    for (const _ of [1, 2]) await user.publish(ping, 'alarm');
    await until(() => ids.length === 2);
    await sleep(3_000);
    expect([new Set(ids).size, logs]).toEqual([1, ['post: alarm']]);
  }));

test('reactions to separate events add one task under one id, whose value arrives as it was', () =>
  testMesh(async ({ user, start, until, sleep }) => {
    const values: unknown[] = [];
    const ids: string[] = [];
    const adder = ping.handle(async (chain, self) =>
      ids.push(await self.agent.queue('jobs').add({ chain }, { id: 'one' })),
    );
    await start(defineAgent({ name: 'adder', topics: [adder] }));
    const worker = user.agent.queue('jobs').serve((task) => values.push(task.value));

    for (const _ of [1, 2]) await user.publish(ping, 'main');
    await until(() => ids.length === 2);
    await sleep(3_000);
    await worker.stop();
    expect(values).toEqual([{ chain: 'main' }]);
  }));
