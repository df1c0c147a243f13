/** Handlers that share a queue or a lock. */
import { describe, expect, test } from 'vitest';
import type { CallInit } from '../../../client/define/types.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { agent, inMesh, keyed, openQueue, outcome, pause, range, skill } from './rig.ts';

const write = skill('write');
const look = skill('look');
const order = keyed('order');

describe('behind a shared queue', () => {
  /** Each request asks for some LLM calls. Resolves with each one's result and its billed calls. */
  async function askInTurn(mesh: TestMesh, ...requests: readonly (readonly [string, number, CallInit])[]) {
    const inTurn = openQueue();
    const handler = write.handle(async (text, self) => {
      const [name, count] = text.split(' ');
      await Promise.all(range(Number(count)).map(() => inTurn(() => self.llm(name!))));
      return 'done';
    });
    await mesh.start(agent('writer', handler));

    const ends = requests.map(async ([name, count, init], at) => {
      await pause(200 * at);
      let billed = 0;
      const onUsage: CallInit['onUsage'] = ({ calls }) => {
        billed = calls;
      };
      const result = await outcome(mesh.user.call(write, `${name} ${count}`, { ...init, onUsage }));
      return [result.slice(0, 9).trim(), billed];
    });
    return Promise.all(ends);
  }

  test('each request has its own budget and bill', () =>
    inMesh(async (mesh, { prompts }) => {
      const ends = await askInTurn(mesh, ['ada', 3, {}], ['bo', 20, { budget: { calls: 2 } }]);
      expect(ends).toEqual([
        ['done', 3],
        ['AMP-1407', 2],
      ]);
      expect(prompts).toEqual(['ada', 'ada', 'ada', 'bo', 'bo']);
    }));

  test('a spent budget or a cancellation ends no other request', () =>
    inMesh(async (mesh) => {
      const ends = await askInTurn(
        mesh,
        ['ada', 3, { budget: { calls: 3 } }],
        ['bo', 3, { signal: AbortSignal.timeout(7_500) }],
        ['cy', 5, { budget: { calls: 99 } }],
      );
      expect(ends.map(([result]) => result)).toEqual(['done', 'cancelled', 'done']);
    }));

  test('each step is recorded in its own journal', () =>
    inMesh(async (mesh) => {
      const charges: string[] = [];
      let inTurn = openQueue();
      const handler = order.handle(async (_, self, { key }) => {
        const charge = () => pause(500).then(() => `receipt ${charges.push(key)} of ${key}`);
        const receipt = await inTurn(() => self.step('charge', charge));
        await pause(8_000);
        return receipt.slice(-2);
      });
      const shop = await mesh.deploy(agent('shop', handler), { replicas: [1] });
      const keys = ['ab', 'cd', 'ef'];
      const ends = Promise.all(keys.map((key) => mesh.user.call(order, '', { key, timeoutMs: 200_000 })));

      await mesh.until(() => charges.length === 3);
      await pause(1_000);
      inTurn = openQueue();
      await shop.crash(shop.replicas[0]!);

      expect(await ends).toEqual(keys);
      expect(charges.sort()).toEqual(keys);
    }));

  test('the background work of a finished handler is not billed to the request before it', () =>
    inMesh(async (mesh, { prompts }) => {
      const inTurn = openQueue();
      const handler = write.handle(async (text, self, work) => {
        if (text === 'later') void inTurn(() => work.scope(() => self.llm(text)));
        else await inTurn(() => pause(2_000)).then(() => pause(5_000));
        return '';
      });
      await mesh.start(agent('writer', handler));

      const bills: number[] = [];
      const first = mesh.user.call(write, 'now', { onUsage: ({ calls }) => void bills.push(calls) });
      await pause(500);
      await Promise.all([first, mesh.user.call(write, 'later')]);
      expect({ bills, prompts }).toEqual({ bills: [0], prompts: ['later'] });
    }));
});

describe('handlers that call another agent while they hold a lock', () => {
  async function startDesk(mesh: TestMesh, { concurrency = 0, callsFirst = false } = {}) {
    const inTurn = openQueue();
    const handler = write.handle(async (text, self) => {
      if (callsFirst) await self.call(look, text);
      return inTurn(() => self.call(look, text));
    });
    const records = look.handle(() => 'ok');
    const options = concurrency > 0 ? { concurrency } : {};
    await mesh.start(agent('desk', handler, options), agent('records', records));
    return (count: number) => Promise.all(range(count).map(() => outcome(mesh.user.call(write, ''))));
  }

  test.each([
    { count: 16, callsFirst: false },
    { count: 17, callsFirst: false },
    { count: 200, callsFirst: false },
    { count: 40, callsFirst: true },
  ])('finish $count requests (an earlier call: $callsFirst)', ({ count, callsFirst }) =>
    inMesh(async (mesh, { warnings }) => {
      const ask = await startDesk(mesh, { callsFirst });
      expect(await ask(count)).toEqual(range(count).map(() => 'ok'));
      expect(warnings).toEqual([]);
    }),
  );

  test('finish before their deadline if the holder of the lock has made no more calls than the others', () =>
    inMesh(async (mesh) => {
      const inTurn = openQueue();
      const handler = write.handle(async (text, self) => {
        if (text !== 'holder') await self.call(look, text);
        return inTurn(() => self.call(look, text));
      });
      const records = look.handle((text) => pause(text === 'holder' ? 500 : 0).then(() => 'ok'));
      await mesh.start(agent('desk', handler), agent('records', records));

      const texts = ['holder', ...range(16).map(String)];
      const replies = await Promise.all(texts.map((text) => outcome(mesh.user.call(write, text))));
      expect(replies).toEqual(texts.map(() => 'ok'));
    }));

  test('time out under a written concurrency, with a warning, and later requests are served', () =>
    inMesh(async (mesh, { warnings }) => {
      const ask = await startDesk(mesh, { concurrency: 1 });
      expect(await ask(2)).not.toContain('ok');
      await pause(70_000);
      expect(await ask(1)).toEqual(['ok']);
      expect(warnings).toEqual([expect.stringContaining('remove `concurrency` or the lock')]);
    }));

  test.each([
    { limit: 1, wait: 'its own work', options: { concurrency: 1 } },
    { limit: 16, wait: 'an LLM', options: { concurrency: 16 } },
  ])('a written limit of $limit holds beside handlers that wait for $wait', ({ limit, wait, options }) =>
    inMesh(async (mesh) => {
      let runningCount = 0;
      let peak = 0;
      const handler = write.handle(async (text, self) => {
        await self.call(look, text);
        peak = Math.max(peak, ++runningCount);
        await (wait === 'an LLM' ? self.think(() => pause(10_000)) : pause(10_000));
        runningCount--;
        return '';
      });
      const records = look.handle(() => 'ok');
      await mesh.start(agent('desk', handler, options), agent('records', records));

      await Promise.all(range(3 * limit).map(() => mesh.user.call(write, '')));
      expect(peak).toBe(limit);
    }),
  );
});
