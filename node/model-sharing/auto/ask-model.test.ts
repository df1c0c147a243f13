import { once } from 'node:events';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import type { Caller } from '../callers.ts';
import { awaitContent, statusOf } from '../forwarded-reply.ts';
import { readRequest } from '../inference-request.ts';
import { readAll } from '../wire.ts';
import { askInTurn } from './ask-in-turn.ts';
import { askModel, type Forward } from './ask-model.ts';
import type { RoutedModel } from './list-candidates.ts';
import { createModelHealth } from './model-health.ts';

beforeEach(() => void vi.useFakeTimers());
afterEach(() => void vi.useRealTimers());

const request = readRequest('/chat/completions', Buffer.from('{}'), {});
const answer = '{"choices":[{"message":{"content":"Tea"}}]}';
const toModel = (name: string) => ({ name }) as RoutedModel;

async function toReply(status: number, pieces: readonly string[]) {
  const headers = { 'content-type': pieces[0]!.startsWith('{') ? 'application/json' : 'text/event-stream' };
  const body = (async function* () {
    for (const piece of pieces) yield Buffer.from(piece);
  })();
  return awaitContent(request.api, { status, headers, body }, { canMove: true, needsContent: true });
}

function watch() {
  const reports: string[] = [];
  const health = createModelHealth((line) => reports.push(line));
  const route = (forward: Forward, signal = new AbortController().signal) => ({
    request,
    forward,
    health,
    silenceMs: 30_000,
    caller: { signal } as Caller,
  });

  async function call(status: number, pieces = [answer], model = 'wise') {
    const reply = await askModel(
      route(() => toReply(status, pieces)),
      toModel(model),
    ).reply;
    return { status: statusOf(reply), body: String(await readAll(reply.body, Infinity)) };
  }

  /** Returns the model that answers, if each takes this long. */
  async function race(delaysMs: Record<string, number>, { queuedMs = 0, timeoutMs = 1e9 } = {}) {
    const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
    const forward: Forward = async (model, _, { onRunning, signal }) => {
      if (model === 'wise') await sleep(queuedMs);
      onRunning!(true);
      await Promise.race([sleep(delaysMs[model]!), once(signal, 'abort')]);
      signal.throwIfAborted();
      return toReply(200, [answer]);
    };
    const left = new AbortController();
    setTimeout(() => left.abort(), timeoutMs);

    let winner: string | undefined;
    askInTurn(route(forward, left.signal), Object.keys(delaysMs).map(toModel)).then(
      ({ model }) => {
        winner = model.name;
      },
      () => {
        winner = 'nobody';
      },
    );
    while (winner === undefined) await vi.advanceTimersToNextTimerAsync();
    return winner;
  }

  return { call, race, reports, ...health };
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
  await call(404, [answer], 'loud');
  vi.advanceTimersByTime(60_000);
  await call(429);
  expect(reports).toEqual(
    [/wise.*500/, /loud.*404/, /wise.*429.*30 times/].map((pattern) => expect.stringMatching(pattern)),
  );
});

test.each([
  [502, ['{"error":', '{"message":"busy"}}']],
  [502, ['{"error":"busy"}']],
  [502, [': waiting\n\n', 'data: {"error":{"message":"busy"}}\n\n']],
  [502, ['event: error\ndata: {"type":"error","message":"busy"}\n\n']],
  [200, ['{"error":null,"choices":[{"finish_reason":"length"}]}']],
  [200, ['data: {"choices":[{"delta":{"content":"é"}}]}\n\n', 'data: {"error":"busy"}\n\n']],
])('status 200 becomes %i with the body %j', async (status, pieces) => {
  const reply = await watch().call(200, pieces);
  expect(reply).toEqual({ status, body: status === 200 ? pieces.join('') : expect.stringContaining('busy') });
});

test('a model rests after it has broken off, and not for an error in the request', async () => {
  const { call, isUnavailable } = watch();
  await call(200, ['data: {"error":{"code":"context_length_exceeded"}}\n\n']);
  expect(isUnavailable('wise')).toBe(false);
  await call(200, ['data: {"choices":[{"delta":{"content":"Half"}}]}\n\n']);
  expect(isUnavailable('wise')).toBe(true);
});

test('a silent model is overtaken and rests, and one that is only slow gets more time next', async () => {
  const { race, isUnavailable } = watch();
  expect([await race({ wise: 50_000, loud: 100 }), isUnavailable('wise')]).toEqual(['loud', true]);
  expect(await race({ wise: 50_000, loud: 100 })).toBe('wise');
});

test('a late model still wins against a slower substitute, and waiting in a queue is no silence', async () => {
  const { race, reports } = watch();
  expect(await race({ wise: 40_000, loud: 20_000 })).toBe('wise');
  expect(await race({ wise: 100, loud: 100 }, { queuedMs: 500_000 })).toBe('wise');
  expect(reports).toEqual([]);
});

test('a caller’s timeout makes new conversations avoid the model, and a second one moves its own', async () => {
  const { race, isResting, isUnavailable } = watch();
  const states = [];
  for (const timeoutMs of [100, 5_000, 5_000]) {
    await race({ wise: 1e8, loud: 100 }, { timeoutMs });
    states.push([isResting('wise'), isUnavailable('wise')]);
  }
  expect(states).toEqual([
    [false, false],
    [true, false],
    [true, true],
  ]);
});
