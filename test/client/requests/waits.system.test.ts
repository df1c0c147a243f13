/** A budget, a bill and a cancellation outlast the waits of nested durable runs. */
import { describe, expect, test } from 'vitest';
import type { Self, Usage } from '../../../client.ts';
import type { TestMesh } from '../../../testing/index.ts';
import { agent, inMesh, keyed, outcome, pause, range, skill } from './rig.ts';

const front = keyed('front');
const plan = keyed('plan');
const book = keyed('book');

async function think(self: Self, count: number, label: string): Promise<void> {
  for (const at of range(count)) await self.llm(`${label} ${at}`);
}

const planner = () =>
  agent(
    'planner',
    plan.handle((text, self, { key }) => self.call(book, text, { key })),
  );

function booker({ before = 1, after = 1, sleepMs = 0 } = {}) {
  const handler = book.handle(async (_, self) => {
    await think(self, before, 'before');
    await (sleepMs > 0 ? self.sleep(sleepMs) : self.approval('Book it?'));
    await think(self, after, 'after');
    return 'booked';
  });
  return agent('booker', handler);
}

function desk(called: typeof book, calls: number, bills: Usage[] = []) {
  const handler = front.handle((text, self, { key }) =>
    self.call(called, text, { key, budget: { calls }, onUsage: (usage) => void bills.push(usage) }),
  );
  return agent('desk', handler);
}

const ask = (mesh: TestMesh, key = 'ada') => outcome(mesh.user.call(front, 'Rome', { key }));

async function askAndApprove(mesh: TestMesh, meanwhile?: () => Promise<unknown>) {
  const asking = ask(mesh);
  await pause(30_000);
  await meanwhile?.();
  await mesh.answer('approve');
  return asking;
}

describe('a budget', () => {
  test('lets its worker go on after an answer', () =>
    inMesh(async (mesh) => {
      await mesh.start(desk(book, 20), booker());
      expect(await askAndApprove(mesh)).toBe('booked');
    }));

  test('lets its worker go on after a long sleep', () =>
    inMesh(async (mesh) => {
      await mesh.start(desk(book, 20), booker({ sleepMs: 120_000 }));
      expect(await ask(mesh)).toBe('booked');
    }));

  test('holds, and bills all calls, across a wait two hops down', () =>
    inMesh(async (mesh, { prompts }) => {
      const bills: Usage[] = [];
      await mesh.start(desk(plan, 5, bills), planner(), booker({ before: 3, after: 30 }));

      expect(await askAndApprove(mesh)).toContain('used up');
      expect(prompts).toHaveLength(5);
      expect(bills).toEqual([{ calls: 5, tokens: 500, cost: 0, unknown: [] }]);
    }));

  test.each(['upgrade', 'crash', 'crash just before the answer'])('holds across its holder’s %s', (fault) =>
    inMesh(async (mesh, { prompts }) => {
      const holder = await mesh.deploy(desk(plan, 8), { replicas: [1, 2] });
      await mesh.startOn(0, planner(), booker({ before: 3, after: 30 }));

      const result = await askAndApprove(mesh, async () => {
        if (fault === 'upgrade') await holder.upgrade(desk(plan, 8));
        else for (const replica of [...holder.replicas]) await holder.crash(replica);
        if (fault === 'crash') await pause(30_000);
      });
      expect(result).toContain('used up');
      expect(prompts).toHaveLength(8);
    }),
  );

  test('that is lost for good holds up a nested call with a key only once', () =>
    inMesh(async (mesh, { prompts }) => {
      await mesh.startOn(0, planner(), booker({ after: 10 }));
      await mesh.startOn(2, desk(plan, 20));
      void ask(mesh);
      await pause(30_000);
      await mesh.crash(2);
      await mesh.answer('approve');

      await mesh.until(() => prompts.length === 11, 59_000);
      await mesh.restart(2);
    }));
});

describe('a run that holds a budget while a person thinks', () => {
  test.each([
    { crashCount: 25, offMs: 40_000 },
    { crashCount: 1, offMs: 3_600_000 },
  ])('survives $crashCount crashes of $offMs ms', ({ crashCount, offMs }) =>
    inMesh(async (mesh) => {
      await mesh.startOn(1, booker({ after: 0 }));
      await mesh.startOn(2, desk(book, 5));

      const result = await askAndApprove(mesh, async () => {
        for (const _ of range(crashCount)) {
          await mesh.crash(2);
          await pause(offMs);
          await mesh.restart(2);
          await pause(20_000);
        }
      });
      expect(result).toBe('booked');
    }),
  );

  test('does not delay the stop of its agent', () =>
    inMesh(async (mesh) => {
      await mesh.startOn(1, booker());
      const [old] = await mesh.startOn(2, desk(book, 5));

      const result = await askAndApprove(mesh, async () => {
        const beganAt = Date.now();
        await old.stop(60_000);
        expect(Date.now() - beganAt).toBeLessThan(5_000);
        await mesh.startOn(0, desk(book, 5));
      });
      expect(result).toBe('booked');
    }));

  test('holds no place', () =>
    inMesh(async (mesh) => {
      const quote = skill('quote');
      const handlers = [...desk(book, 5).skills!, quote.handle(() => 'ok')];
      await mesh.start(booker({ sleepMs: 240_000 }), agent('desk', handlers, { concurrency: 1 }));

      const waiting = range(150).map((at) => ask(mesh, `key${at}`));
      await pause(60_000);
      expect(await mesh.user.call(quote, '', { timeoutMs: 10_000 })).toBe('ok');
      expect(new Set(await Promise.all(waiting))).toEqual(new Set(['booked']));
    }));
});

describe('a cancellation', () => {
  test.each([{}, { budget: { calls: 5 } }])('reaches a worker that waits two hops down (%o)', (init) =>
    inMesh(async (mesh) => {
      const paid: string[] = [];
      const relay = front.handle((text, self, { key }) => self.call(plan, text, { key, ...init }));
      const payer = book.handle(async (city, self) => {
        if (city === 'Rome') await self.approval('Book Rome?');
        await self.step('pay', () => paid.push(city));
        return 'booked';
      });
      await mesh.start(agent('desk', relay), planner(), agent('booker', payer));

      const signal = AbortSignal.timeout(30_000);
      expect(await outcome(mesh.user.call(front, 'Rome', { key: 'ada', signal }))).toBe('cancelled');
      expect(await mesh.user.call(front, 'Oslo', { key: 'ada' })).toBe('booked');
      await expect(mesh.answer('approve')).rejects.toThrow();
      expect(paid).toEqual(['Oslo']);
    }),
  );

  test.each([{}, { onUsage: () => undefined }])('spares a call that another run awaits (%o)', (init) =>
    inMesh(async (mesh) => {
      const shared = { key: 'bolts', idempotencyKey: 'week-9', ...init };
      const relay = front.handle((text, self) => self.call(book, text, shared));
      await mesh.start(agent('desk', relay), booker());

      const second = ask(mesh, 'bo');
      await outcome(mesh.user.call(front, 'Rome', { key: 'ada', signal: AbortSignal.timeout(30_000) }));
      await pause(10_000);
      await mesh.answer('approve');
      expect(await second).toBe('booked');
    }),
  );
});
