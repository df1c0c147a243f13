/** Generated calls on 250 servers, against sums that are counted from the calls themselves. */
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { addPoolSums, noPoolSums, type PoolPeriod, sumPools } from '../../protocol/models/pool-report.ts';
import type { ModelServer } from '../../protocol/models/shared-models.ts';
import type { Store } from '../../protocol/ports.ts';
import { type CacheCounts, readGauges } from './engine-slots.ts';
import { PoolHistory } from './pool-history.ts';

const startMs = Date.UTC(2027, 0, 8, 9);
const hourMs = 3_600_000;
const toServer = (name: string, model = 'qwen', port = 8_000) =>
  ({ name, url: `http://127.0.0.1:${port}/v1`, headers: {}, models: [{ name: model }] }) as ModelServer;

beforeEach(() => void vi.useFakeTimers({ now: startMs }));
afterEach(() => void vi.useRealTimers());

/** It has one bucket, which is read whole. */
function createStore(): Store {
  const rows = new Map<string, NonNullable<ReturnType<Store['get']>>>();
  return {
    get: (_bucket, key) => rows.get(key),
    scan: () => [...rows].map(([key, value]) => ({ key, value })),
    commit(writes) {
      for (const { key, value } of writes) {
        if (value === null) rows.delete(key);
        else rows.set(key, value);
      }
    },
    close: () => undefined,
  };
}

function openMachine(store = createStore()) {
  const world = { down: new Set<string>(), cache: undefined as CacheCounts | undefined };
  const history = new PoolHistory({
    store,
    nowMs: Date.now,
    readLoad: () => ({ slots: 4, running: 0, waiting: 0 }),
    readCache: () => world.cache,
    listDown: () => world.down,
    onFatal: expect.unreachable as never,
  });
  return { store, world, history };
}

function readTotal({ history }: ReturnType<typeof openMachine>, period: PoolPeriod = 'hour') {
  const [pool] = sumPools([['gpu', history.report(period)]], period, Date.now()).pools;
  return pool?.steps.reduce(addPoolSums, noPoolSums);
}

test('each step has the time and the tokens of the calls in it, over all machines', () => {
  const machines = Array.from({ length: 25 }, () => openMachine());
  const servers = Array.from({ length: 250 }, (_, at) => toServer('vllm', 'qwen', 8_000 + at));
  for (const [at, server] of servers.entries()) machines[at % 25]!.history.add(`agent-${at}`, server);

  const calls = Array.from({ length: 1_000 }, (_, at) => {
    const askedMs = (at * 7_919) % 500_000;
    const beganMs = askedMs + 1 + ((at * 613) % 40_000);
    return { at, askedMs, beganMs, endedMs: beganMs + 1 + ((at * 1_291) % 70_000) };
  });
  for (const { at, askedMs, beganMs, endedMs } of calls) {
    setTimeout(() => {
      const call = machines[at % 25]!.history.track(`agent-${at % 250}`);
      setTimeout(call.start, beganMs - askedMs);
      setTimeout(call.end, endedMs - askedMs, { used: { input: 100, output: at }, cachedTokens: 60 });
    }, askedMs);
  }
  vi.advanceTimersByTime(660_000);

  for (const period of ['hour', 'day'] as const) {
    const replies = machines.map(({ history }, at) => [`gpu-${at}`, history.report(period)] as const);
    const { pools, sinceMs, stepMs, missing } = sumPools(
      [...replies, ['lost', undefined]],
      period,
      Date.now(),
    );

    const expected = pools[0]!.steps.map((_, at) => {
      const fromMs = sinceMs + at * stepMs - startMs;
      const overlap = (a: number, b: number) =>
        Math.max(0, Math.min(b, fromMs + stepMs) - Math.max(a, fromMs));
      const ended = calls.filter(({ endedMs }) => endedMs >= fromMs && endedMs < fromMs + stepMs);
      return {
        ...noPoolSums,
        slotMs: 1_000 * overlap(0, 660_000),
        busyMs: calls.reduce((sum, call) => sum + overlap(call.beganMs, call.endedMs), 0),
        waitingMs: calls.reduce((sum, call) => sum + overlap(call.askedMs, call.beganMs), 0),
        calls: ended.length,
        inputTokens: 100 * ended.length,
        outputTokens: ended.reduce((sum, call) => sum + call.at, 0),
        cacheQueries: 100 * ended.length,
        cacheHits: 60 * ended.length,
      };
    });
    expect(pools.map((pool) => new Set(pool.servers.map(({ name }) => name)).size)).toEqual([250]);
    expect(pools[0]!.steps).toEqual(expected);
    expect(missing).toEqual(['lost']);
  }
});

test('a server that is down has no slots, and its return is a restart', () => {
  const machine = openMachine();
  const { history, world } = machine;
  history.add('agent', toServer('a'));
  world.down.add('agent');
  vi.advanceTimersByTime(60_000);
  expect(history.report('hour')[0]!.servers).toMatchObject([{ state: 'down', slots: 0 }]);

  world.down.clear();
  history.add('agent', toServer('a', 'qwen', 8_001));
  history.add('agent', toServer('a', 'another model'));
  expect(readTotal(machine)).toMatchObject({ slotMs: 4 * 10_000, restarts: 1 });
});

test('the counters of an engine replace the replies, also when they begin again', () => {
  const machine = openMachine();
  const { history, world } = machine;
  function expose(queries: number, hits: number): void {
    const text = `vllm:num_requests_running 0\nvllm:prefix_cache_queries_total{engine="0"} ${queries}\nvllm:prefix_cache_hits_total{engine="0"} ${hits}`;
    world.cache = readGauges(text)!.cache;
    vi.advanceTimersByTime(10_000);
  }

  expose(5_000, 1_000);
  history.add('agent', toServer('a'));
  history.track('agent').end({ used: { input: 100, output: 1 }, cachedTokens: 0 });
  expose(5_100, 1_080);
  expose(0, 0);
  expose(100, 10);
  expect(readTotal(machine)).toMatchObject({ cacheQueries: 200, cacheHits: 90 });
});

test('the history outlives its node, and is gone from the disk after a day', () => {
  const first = openMachine();
  first.history.add('agent', toServer('old'));
  first.history.noteRefusal('agent');
  vi.advanceTimersByTime(5_000);
  first.history.stop();

  vi.advanceTimersByTime(2 * hourMs);
  const second = openMachine(first.store);
  expect(second.history.report('day')).toMatchObject([
    { models: ['qwen'], servers: [{ name: 'old', state: 'gone' }] },
  ]);
  expect(readTotal(second, 'day')).toMatchObject({ slotMs: 20_000, refusals: 1 });
  expect(readTotal(second, 'hour')).toBeUndefined();

  second.history.add('another agent', toServer('new'));
  vi.advanceTimersByTime(25 * hourMs);
  const rows = first.store.scan('pool-history-1', '', '', 1_000);
  expect(JSON.stringify(rows)).not.toContain('old');
  expect(rows.length).toBeLessThanOrEqual(120 + 96 + 1);
});
