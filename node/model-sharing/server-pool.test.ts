import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { CatalogEntry } from './catalog.ts';
import { readRequest } from './inference-request.ts';
import { ServerPool, sampleSize, smallPoolMax } from './server-pool.ts';
import { createServerStates, keyOf } from './server-states.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

/** What a server has last reported. The node has never heard from one without it. */
type Report =
  | {
      readonly calls: number;
      readonly slots: number;
      readonly ageMs?: number;
      readonly isDown?: boolean;
      readonly isSlow?: boolean;
    }
  | undefined;

function openPool(reports: readonly Report[]): ServerPool {
  const reasonOf = (_: string, key: string) => (reports[Number(key)]?.isSlow ? 'slow' : undefined);
  const states = createServerStates({ reasonOf, begin: () => () => undefined });
  const servers = reports.map((report, at) => {
    const server = { credential: { agent: String(at) }, model: { name: 'm' }, slots: 4 } as CatalogEntry;
    if (report !== undefined) {
      const { calls, slots, ageMs = 0, isDown } = report;
      if (isDown) states.stateOf(server).restsUntilMs = Infinity;
      Object.assign(states.stateOf(server), { otherCalls: calls, slots, heardAtMs: Date.now() - ageMs });
    }
    return server;
  });
  return new ServerPool(servers, states);
}

function toRequest(system: string, prompt: string) {
  const messages = [
    { role: 'system', content: system },
    { role: 'user', content: prompt },
  ];
  const fields = { model: 'm', messages };
  return readRequest('/chat/completions', Buffer.from(JSON.stringify(fields)), fields);
}

const toText = (start: unknown, chars: number) => String(start).padEnd(chars, '.');
const range = (length: number) => Array.from({ length }, (_, at) => at);
const requests = range(600).map((at) => toRequest(toText(at, 2_000), 'Why?'));
const findHomes = (reports: readonly Report[]) => {
  const pool = openPool(reports);
  return requests.map((request) => pool.findHome(request));
};
const shareOfFirst = (reports: readonly Report[]) =>
  findHomes(reports).filter((home) => home === '0').length / requests.length;

test.each<[string, (at: number) => [string, string], number]>([
  ['one long system prompt, and shorter tasks', (at) => [toText('Rules', 9_000), toText(at, 3_000)], 1],
  ['one document, and different questions', (at) => ['Be brief.', toText('Text', 9_000) + at], 1],
  ['one system prompt, and longer documents', (at) => [toText('Rules', 3_000), toText(at, 9_000)], 4],
])('the longer text chooses the servers of calls with %s', (_, write, homeCount) => {
  const pool = openPool(range(4).map(() => undefined));
  const homes = range(50).map((at) => pool.findHome(toRequest(...write(at))));

  expect(homes).not.toContain(undefined);
  expect(new Set(homes).size).toBe(homeCount);
});

test('a server with half the slots gets half as many openings', () => {
  const share = shareOfFirst([
    { calls: 10, slots: 20 },
    { calls: 20, slots: 40 },
  ]);
  expect(share).toBeCloseTo(1 / 3, 1);
});

test('a server that fills up gives some openings away, and takes no new ones', () => {
  const other = { calls: 20, slots: 40 };
  const before = findHomes([other, other]);
  const after = findHomes([{ calls: 32, slots: 40 }, other]);
  const moves = after.filter((home, at) => home !== before[at]);

  expect(new Set(moves)).toEqual(new Set(['1']));
  expect(moves.length / requests.length).toBeCloseTo(0.15, 1);
});

test.each<[string, Report]>([
  ['no report', undefined],
  ['an old report', { calls: 0, slots: 40, ageMs: 60_000 }],
])('a server with %s counts as an average one, so that nodes agree', (_, report) => {
  const busy = { calls: 30, slots: 40 };
  expect(findHomes([report, busy, busy])).toEqual(findHomes([busy, busy, busy]));
});

test('a server far above the mean load gets no opening', () => {
  const idle = { calls: 0, slots: 40 };
  expect(shareOfFirst([{ calls: 20, slots: 40 }, idle, idle])).toBe(0);
});

test.each([{ isDown: true }, { isSlow: true }, { calls: 4 }])('a server with %j gets no opening', (state) => {
  const idle = { calls: 0, slots: 4 };
  const pool = openPool([{ ...idle, ...state }, idle]);
  expect(new Set(requests.slice(0, 50).map((request) => pool.findHome(request)))).toEqual(new Set(['1']));
});

test('an opening has no home in a pool of one server, or if all are down', () => {
  const down = { calls: 0, slots: 4, isDown: true };
  expect(openPool([undefined]).findHome(requests[0]!)).toBeUndefined();
  expect(openPool([down, down]).findHome(requests[0]!)).toBeUndefined();
});

test('all servers of a large pool get openings, also before any has reported', () => {
  expect(new Set(findHomes(range(30).map(() => undefined))).size).toBe(30);
  expect(shareOfFirst([{ calls: 0, slots: 4, ageMs: 60_000 }, undefined])).toBeCloseTo(0.5, 1);
});

test('the mean load is read again after 250 ms', () => {
  const idle = { calls: 0, slots: 4 };
  const pool = openPool([{ calls: 8, slots: 4, ageMs: 9_900 }, { calls: 4, slots: 4 }, idle]);
  const isBusyUsed = () => requests.some((request) => pool.findHome(request) === '1');
  expect(isBusyUsed()).toBe(true);

  // The first server's report expires meanwhile, which lowers the mean.
  vi.advanceTimersByTime(250);
  expect(isBusyUsed()).toBe(true);
  vi.advanceTimersByTime(1);
  expect(isBusyUsed()).toBe(false);
});

test('a short prompt prefers no server', () => {
  expect(openPool([undefined, undefined]).findHome(toRequest('Be brief.', 'Hello'))).toBeUndefined();
});

test('a call compares all servers of a small pool, and its own and a few others of a large one', () => {
  const poolOf = (count: number) => openPool(range(count).map(() => undefined));
  expect(poolOf(smallPoolMax).draw([])).toHaveLength(smallPoolMax);

  const drawn = poolOf(100).draw(['gone', '42']).map(keyOf);
  expect(drawn[0]).toBe('42');
  expect(drawn.length).toBeLessThanOrEqual(1 + sampleSize);
});
