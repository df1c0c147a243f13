import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Caller } from '../callers.ts';
import { readAll } from '../wire.ts';
import { watchFailures } from './watch-failures.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

function watch() {
  const reports: string[] = [];
  let next = { status: 200, headers: {}, body: [] as Buffer[] };
  const { forward, isResting } = watchFailures(
    async () => next,
    (line) => reports.push(line),
  );
  function call(status: number, pieces = ['{}'], model = 'wise') {
    next = { status, headers: {}, body: pieces.map((piece) => Buffer.from(piece)) };
    return forward('/chat/completions', { model }, { signal: new AbortController().signal } as Caller);
  }
  return { call, isResting, reports };
}

test('a model rests briefly, longer while it keeps failing, and no more once it has answered', async () => {
  const { call, isResting } = watch();
  for (const restMs of [1_000, 2_000, 4_000, 8_000, 10_000]) {
    await Promise.all([call(429), call(503)]);
    vi.advanceTimersByTime(restMs - 1);
    expect(isResting('wise')).toBe(true);
    vi.advanceTimersByTime(1);
    expect(isResting('wise')).toBe(false);
  }
  for (const status of [500, 200, 400]) await call(status);
  expect(isResting('wise')).toBe(false);
});

test('each failing model is reported once a minute, with the number of its failures', async () => {
  const { call, reports } = watch();
  for (let at = 0; at < 30; at++) await call(500);
  await call(404, ['{}'], 'loud');
  vi.advanceTimersByTime(60_000);
  await call(429);
  expect(reports).toEqual(
    [/wise.*500/, /loud.*404/, /wise.*429.*30 times/].map((one) => expect.stringMatching(one)),
  );
});

test.each([
  [502, ['{"error":', '{"message":"busy"}}']],
  [502, ['{"error":"busy"}']],
  [502, [': waiting\n\n', 'data: {"error":{"message":"busy"}}\n\n']],
  [502, ['event: error\ndata: {"type":"error","message":"busy"}\n\n']],
  [200, ['{"error":null,"output":[]}']],
  [200, ['data: {"choices":[{"delta":{"content":"é"}}]}\n\n', 'data: {"error":"busy"}\n\n']],
])('status 200 becomes %i with the body %j', async (status, pieces) => {
  const reply = await watch().call(200, pieces);
  const body = String(await readAll(reply.body, Infinity));
  expect([reply.status, body]).toEqual([
    status,
    status === 200 ? pieces.join('') : expect.stringContaining('busy'),
  ]);
});
