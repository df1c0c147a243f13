import { expect, test } from 'vitest';
import type { RunLoad } from '../../protocol/models/run-load.ts';
import { BatchWindow, type BatchWindowInit } from './batch-window.ts';

type Pool = (openCount: number) => Partial<RunLoad> | undefined;

/** Each open input has one LLM call. */
const withSlots =
  (slots: number): Pool =>
  (openCount) => ({
    running: Math.min(slots, openCount),
    waiting: Math.max(0, openCount - slots),
    free: Math.max(0, slots - openCount),
  });

function open(init: Partial<BatchWindowInit> = {}) {
  let pool: Pool;
  const window: BatchWindow = new BatchWindow({
    concurrency: 16,
    grows: true,
    lastSize: undefined,
    async readLoad() {
      const load = pool(window.size);
      return load && { running: 0, waiting: 0, free: 0, down: 0, limited: 0, isLocal: true, ...load };
    },
    ...init,
  });

  async function run(seconds: number, next: Pool) {
    pool = next;
    for (let second = 0; second < seconds; second++) {
      window.tick(window.size);
      await new Promise(process.nextTick);
    }
    return { size: window.size, limit: window.limit };
  }
  return { window, run };
}

const near = (slots: number) => expect.toSatisfy((size) => Math.abs(size / slots - 1) < 0.1);

test.each([50, 800, 12_500])(
  'it settles at the %i slots of a pool, and follows when that changes',
  async (slots) => {
    const { run } = open();

    expect(await run(180, withSlots(slots))).toEqual({ size: near(slots), limit: 'servers' });
    expect(await run(180, withSlots(2 * slots))).toEqual({ size: near(2 * slots), limit: 'servers' });
    expect(await run(240, withSlots(slots))).toEqual({ size: near(slots), limit: 'servers' });
  },
);

test('the servers are its limit only once it has filled them, and while none is down', async () => {
  const { run } = open();
  const withDownServer: Pool = (openCount) => ({ ...withSlots(400)(openCount), down: 1 });

  expect(await run(4, withSlots(800))).toMatchObject({ limit: 'growth' });
  expect(await run(180, withSlots(800))).toMatchObject({ limit: 'servers' });
  expect(await run(2, withDownServer)).toMatchObject({ limit: 'outage' });
  expect(await run(240, withDownServer)).toEqual({ size: near(400), limit: 'outage' });
  expect(await run(2, withSlots(800))).toMatchObject({ limit: 'growth' });
});

test('it stays between 16 and 50,000', async () => {
  expect(await open().run(60, withSlots(2))).toMatchObject({ size: 16 });
  expect(await open().run(60, withSlots(1e6))).toMatchObject({ size: 50_000 });
});

test.each<[string, Partial<BatchWindowInit>, Partial<RunLoad>, number, string]>([
  ['a chosen concurrency', { grows: false, concurrency: 5 }, { running: 5, free: 900 }, 5, 'option'],
  ['a hosted model', {}, { running: 16, free: 900, isLocal: false }, 16, 'option'],
  ['handlers that mostly do other work', {}, { running: 3, free: 900 }, 16, 'workers'],
  [
    'a chosen concurrency at full servers',
    { grows: false, concurrency: 99 },
    { running: 4, waiting: 95 },
    99,
    'servers',
  ],
])('it keeps its size with %s', async (_, init, load, size, limit) => {
  expect(await open(init).run(60, () => load)).toEqual({ size, limit });
});

test('the next runner begins with the size of the last, and keeps it while its node is silent', async () => {
  expect(await open({ lastSize: 700 }).run(20, () => undefined)).toMatchObject({ size: 700 });
});

test('a rate limit shrinks it although slots are free', async () => {
  let limited = 0;
  const { size, limit } = await open({ lastSize: 100 }).run(2, () => ({
    running: 100,
    free: 900,
    limited: ++limited,
  }));
  expect({ size, limit }).toEqual({ size: 90, limit: 'rate' });
});

test('overload shrinks a chosen size once a second, and it then returns', async () => {
  const { window, run } = open({ grows: false, concurrency: 300 });
  window.shrink(300);
  window.shrink(270);

  expect(await run(4, () => ({}))).toEqual({ size: 270, limit: 'workers' });
  expect(await run(20, () => ({}))).toEqual({ size: 300, limit: 'option' });
});

test('only a batch that waits for its servers counts as a crowd', async () => {
  const { window, run } = open();
  expect(window.isCrowded(100)).toBe(false);

  await run(2, withSlots(2));
  expect([window.isCrowded(16), window.isCrowded(17)]).toEqual([false, true]);
});
