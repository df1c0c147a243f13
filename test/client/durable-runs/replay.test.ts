/** A handler that runs again takes the same path, or says that it does not. */
import { beforeEach, expect, test, vi } from 'vitest';
import { defineAgent, defineSkill, defineTopic, type Self } from '../../../client.ts';
import { testMesh } from './disk.ts';
import { openShop, order, type Scene } from './shop.ts';

const alone = { nodes: 1 };
const quote = (self: Self, shop: string, ms: number) =>
  self.step('quote', () => new Promise((done) => setTimeout(done, ms, shop)), { input: shop });
const suspend = (self: Self) => self.approval('Anybody?', { timeoutMs: 6_000 });

class Declined extends Error {
  code = 'card_declined';
}

beforeEach(() => void vi.spyOn(console, 'warn').mockClear().mockReturnValue());

const scenes: [string, string[], Scene][] = [
  [
    'a list that parallel steps fill',
    ['fast,slow'],
    async (self, act) => {
      const quotes: unknown[] = [];
      await Promise.all(
        [quote(self, 'slow', 900), quote(self, 'fast', 100)].map(async (pending) =>
          quotes.push(await pending),
        ),
      );
      await act(quotes.join());
    },
  ],
  [
    'the order of keys',
    ['mail'],
    (_self, act, { fencing }) =>
      act('mail', { input: [fencing === 1 ? { a: 1n, b: new Date(0) } : { b: new Date(0), a: 1n }] }),
  ],
  [
    'the winner of a race',
    ['refund', 'refund', 'confirm'],
    async (self, act) => {
      for (const ms of [200, 2_000, 9_000]) {
        await act((await Promise.race([quote(self, 'slow', 5_000), self.sleep(ms)])) ? 'confirm' : 'refund');
      }
    },
  ],
  [
    'steps between the items of a stream that is left',
    ['a', 'b'],
    async (self, act) => {
      for await (const item of self.streamStep('letters', async function* () {
        yield* 'abc';
      })) {
        await act(item);
        if (item === 'b') break;
      }
    },
  ],
  [
    'the fields and the class of an error',
    ['true card_declined', 'true 402 soon undefined'],
    async (self, act) => {
      const declined = await self
        .step('pay', () => Promise.reject(new Declined()), { errors: [Declined] })
        .catch(Object);
      await act(`${declined instanceof Declined} ${declined.code}`);

      const fields = {
        status: 402,
        details: { retry: 'soon' },
        headers: { authorization: 'x' },
        socket: new Map(),
      };
      const other = await self
        .step('pay', () => Promise.reject(Object.assign(new RangeError(), fields)))
        .catch(Object);
      await act(`${other instanceof RangeError} ${other.status} ${other.details.retry} ${other.headers}`);
    },
  ],
];

test.each(scenes)('a wait does not change %s', async (_name, expected, scene) => {
  for (const replay of ['strict', 'warn'] as const) {
    await testMesh(alone, async (mesh) => {
      const shop = await openShop(
        mesh,
        (self, act, work) =>
          scene(self, act, work)
            .then(() => suspend(self))
            .then(() => work.fencing),
        replay,
      );
      expect(Number(await shop.call())).toBeGreaterThan(1);
      expect(shop.acts).toEqual(expected);
      expect(console.warn).not.toHaveBeenCalled();
    });
  }
});

test('a form and a JSON body are posted once', () =>
  testMesh(alone, async (mesh) => {
    globalThis.fetch = vi.fn(async () => new Response('ok'));
    const shop = await openShop(mesh, async (self, _act, { fencing }) => {
      const body = new FormData();
      body.set('name', 'Kim');
      await self.fetch('http://shop.invalid/form', { method: 'POST', body });
      const json = {
        headers: { 'content-type': 'application/json' },
        body: fencing === 1 ? '{"a":1,"b":2}' : '{"b":2,"a":1}',
      };
      await self.fetch('http://shop.invalid/json', { method: 'POST', ...json });
      await suspend(self);
      await suspend(self);
    });
    await shop.call();
    expect(fetch).toHaveBeenCalledTimes(2);
  }));

test('a coalition, a vote, a topic and a deposit happen once, and a found agent outlives its upgrade', () =>
  testMesh(alone, async (mesh) => {
    const check = defineSkill({ name: 'check', description: 'Finds the cause of an incident' });
    const news = defineTopic('news');
    const heard: string[] = [];
    const helper = defineAgent({
      name: 'helper',
      skills: [check.handle((text) => String(heard.push(text)))],
      topics: [news.handle((text) => heard.push(text))],
      onBallot: () => (heard.push('ballot') === 2 ? 'restart' : 'rollback'),
    });
    const helpers = await mesh.deploy(helper);
    const shop = await openShop(mesh, async (self, act) => {
      const voters = await self.find(check.description, { count: 1 });
      await self.formCoalition({ goal: 'Diagnose', parts: { logs: check.with('part') } });
      const { outcome } = await self.decide({
        question: 'Remedy?',
        options: ['restart', 'rollback'],
        voters,
      });
      await self.publish(news, 'news');
      await self.traces.deposit('alarm/1');
      await self.approval(`${outcome}?`);
      await act(outcome);
      await self.call(check, 'again', { to: voters[0] });
    });

    const id = await shop.submit();
    await mesh.sleep(10_000);
    expect(await shop.readHistory(id)).toMatchObject({ state: 'waits for a person: restart?' });
    await helpers.upgrade(helper);
    await mesh.answer('approve');
    await shop.untilEnded(id);

    expect([heard, shop.acts]).toEqual([['part', 'ballot', 'news', 'again'], ['restart']]);
    expect((await mesh.user.traces.sense('alarm/'))[0]!.amount).toBeCloseTo(1, 1);
    const { steps, versions } = (await shop.readHistory(id))!;
    expect(versions).toEqual(['1']);
    expect(steps.map(({ kind, text }) => `${kind} ${text}`.trim())).toEqual([
      'find helper',
      'formCoalition logs: helper: 1',
      'decide restart (helper: restart)',
      'publish',
      'traces.deposit',
      'approval approved by machine n0',
      'step',
      'call helper: 4',
    ]);
  }));

test('an answer that came in time wins, although no replica ran until the time was up', () =>
  testMesh(alone, async (mesh) => {
    const scene: Scene = (self) =>
      Promise.race([self.sleep(60_000), self.approval('Go?').then(() => 'in time')]);
    const shop = await openShop(mesh, scene);
    const result = shop.call();
    await mesh.sleep(5_000);
    await shop.deployment.replicas[0]!.stop();
    await mesh.answer('approve');
    await mesh.sleep(60_000);
    await shop.upgrade(scene);
    expect(await result).toBe('in time');
  }));

const charging =
  (input: object): Scene =>
  (self, act) =>
    act('charge', { input })
      .then(() => self.approval('Ship?'))
      .then(() => act('ship'));
const changes: [string, Scene][] = [
  ['changes', charging({ sum: 5, currency: 'EUR' })],
  ['replaces', (_self, act) => act('invoice')],
  ['leaves out', async () => undefined],
];

test.each(changes)(
  'a strict call stops if an upgrade %s a step, and continues after a rollback',
  (_how, changed) =>
    testMesh(alone, async (mesh) => {
      const shop = await openShop(mesh, charging({ sum: 5 }));
      const problems: string[] = [];
      const result = shop.call({ onWaiting: ({ problem }) => problem && problems.push(problem) });
      await mesh.sleep(5_000);
      await shop.upgrade(changed);
      await mesh.answer('approve');

      expect(await mesh.until(() => problems[0])).toContain('step "charge" of version 1');
      expect(shop.deployment.replicas[0]!.agent.work.report()).toMatchObject([{ code: 'AMP-1432' }]);
      await shop.upgrade(charging({ sum: 5 }));
      await result;
      expect(shop.acts).toEqual(['charge', 'ship']);
    }),
);

test.each(changes)('any other call continues with a warning if an upgrade %s a step', (_how, changed) =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(mesh, charging({ sum: 5 }), 'warn');
    const id = await shop.submit();
    await shop.upgrade(changed);
    await mesh.answer('approve');
    await shop.untilEnded(id);

    const warning = expect.stringContaining('step "charge"');
    expect(console.warn).toHaveBeenCalledExactlyOnceWith(warning);
    expect(await shop.readHistory(id)).toMatchObject({
      state: 'done',
      warnings: [warning],
      versions: ['1', '2'],
    });
  }),
);

test('a durable handler that comes back with another tool call is told', () =>
  testMesh(alone, async (mesh) => {
    const book = defineSkill({ name: 'book', description: 'Books a room' });
    await mesh.start(defineAgent({ name: 'hotel', skills: [book.handle(String)] }));
    const shop = await openShop(
      mesh,
      (self, act, { fencing }) =>
        act('first').then(() => self.tool(book).execute({ text: `room ${fencing}` })),
      'warn',
    );
    await shop.submit();
    await mesh.answer('approve');
    await mesh.sleep(5_000);
    expect(console.warn).toHaveBeenCalledWith(expect.stringContaining('call "book"'));
  }));

test.each(['ab', 'abc'])(
  'of the keys %s that wait for each other, one fails early and names the cycle',
  (keys) =>
    testMesh(alone, async (mesh) => {
      const shop = await openShop(mesh, async (self, _act, { key, content }) => {
        await self.sleep(500);
        return (
          content === '' && self.call(order, 'inner', { key: keys[(keys.indexOf(key) + 1) % keys.length]! })
        );
      });
      const ended = await Promise.allSettled([...keys].map((key) => shop.call({ key, timeoutMs: 10_000 })));
      const cycle = new RegExp(`(order/. → ){${keys.length}}order/.`);
      expect(ended.flatMap((outcome) => (outcome.status === 'rejected' ? outcome.reason.what : []))).toEqual([
        expect.stringMatching(cycle),
      ]);
    }),
);

test('calls that only queue behind a slow key are no cycle', () =>
  testMesh(alone, async (mesh) => {
    const shop = await openShop(mesh, (self, _act, { key }) =>
      key === 'slow' ? self.sleep(5_000) : self.call(order, '', { key: 'slow' }),
    );
    await Promise.all([...'abc'].map((key) => shop.call({ key })));
  }));
