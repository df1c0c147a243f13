import { Readable } from 'node:stream';
import { expect, onTestFinished, test, vi } from 'vitest';
import { partial } from '../../test/harness/partial.ts';
import { ServerExchange } from './ask-server.ts';
import { EngineProgress } from './engine-progress.ts';
import type { EngineLoad } from './engine-slots.ts';
import { readRequest } from './inference-request.ts';
import type { Call } from './served-call.ts';

interface Reply {
  readonly statusCode: number;
  readonly body: object;
}

const route = '/chat/completions';
const refusalOf = (statusCode: number, message: string) => ({ statusCode, body: { error: { message } } });

function answerOf(content: string, finishReason: string, outputTokens?: number): Reply {
  const choices = [{ index: 0, message: { role: 'assistant', content }, finish_reason: finishReason }];
  const usage = outputTokens && { prompt_tokens: 100, completion_tokens: outputTokens };
  return { statusCode: 200, body: { choices, usage } };
}

/** Asks a server that gives these replies in turn. With `hasObjected`, the first try has a short limit. */
async function ask(replies: readonly Reply[], { hasObjected = false } = {}) {
  const sent: Record<string, unknown>[] = [];

  async function post(_server: unknown, _request: unknown, text: string) {
    const { statusCode, body } = replies[sent.length]!;
    sent.push(JSON.parse(text));
    const headers = { 'content-type': 'application/json' };
    return Object.assign(Readable.from([Buffer.from(JSON.stringify(body))]), { statusCode, headers });
  }

  const call = partial<Call>({
    route,
    post,
    head: {},
    server: { headers: {} },
    model: { name: 'small', price: { in: 1, out: 2 } },
    allowance: { input: 200, output: 16_384, outputMax: 16_384 },
    learned: { hasObjected, refusedFields: new Set() },
  });
  const fields = { model: 'alias', messages: [{ role: 'user', content: 'Tell a story.' }] };
  const request = readRequest(route, Buffer.from(JSON.stringify(fields)), fields);
  const exchange = new ServerExchange(call, request, fields);

  const reply = await exchange.ask();
  return { exchange, reply, sent, text: (await Array.fromAsync(reply.pieces)).join('') };
}

test('an answer is passed on unchanged, and billed as its server states', async () => {
  const answer = answerOf('The end.', 'stop', 50);
  const { exchange, sent, text } = await ask([answer]);

  expect(sent).toMatchObject([{ model: 'small' }]);
  expect(JSON.parse(text)).toEqual(answer.body);
  expect(exchange.used).toEqual({ input: 100, output: 50, cost: expect.closeTo(200e-6, 9) });
  expect(exchange.isComplete).toBe(true);
});

test('an answer that a short limit has cut off is asked for again, and both tries are billed', async () => {
  const replies = [answerOf('Once', 'length', 1_024), answerOf('The end.', 'stop', 2_000)];
  const { exchange, text } = await ask(replies, { hasObjected: true });

  expect(text).toContain('The end.');
  expect(exchange.used).toEqual({ input: 200, output: 3_024, cost: expect.closeTo(6_248e-6, 9) });
});

test('an answer that has used its whole allowance is not asked for again', async () => {
  expect((await ask([answerOf('Once', 'length', 16_384)])).sent).toHaveLength(1);
});

test('an answer without usage is billed by an estimate', async () => {
  const { exchange } = await ask([answerOf('The end.', 'stop')]);

  expect(exchange.used.input).toBeGreaterThan(0);
  expect(exchange.used.output).toBeGreaterThan(0);
});

test.each([
  [401, 'account'],
  [429, 'rate'],
  [503, 'service'],
])('a refusal with status %i has the cause "%s", and costs nothing', async (status, fault) => {
  const { exchange, reply } = await ask([refusalOf(status, 'No')]);

  expect(reply).toMatchObject({ status, cause: { fault } });
  expect(exchange).toMatchObject({
    hasFailed: true,
    isComplete: false,
    used: { input: 0, output: 0, cost: 0 },
  });
});

/** Starts a fake vLLM that has ten running calls, and never replies. The node reads its gauges each second. */
function startEngine() {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const progress = new EngineProgress();
  let load: EngineLoad = { running: 10, waiting: 0, usage: 0.5, written: 0 };

  async function pass(seconds: number, read: (last: EngineLoad) => EngineLoad | undefined): Promise<void> {
    for (let second = 0; second < seconds; second++) {
      await vi.advanceTimersByTimeAsync(1_000);
      const next = read(load);
      load = next ?? load;
      progress.note(next);
    }
  }

  function callLlm(model: object = {}) {
    const left = new AbortController();
    const sent: Record<string, unknown>[] = [];
    function post(_server: unknown, _request: unknown, text: string, signal: AbortSignal) {
      sent.push(JSON.parse(text));
      return new Promise((_, reject) => signal.addEventListener('abort', () => reject(signal.reason)));
    }

    const call = partial<Call>({
      route,
      post,
      progress,
      model,
      signal: left.signal,
      head: { isRead: true },
      allowance: {},
      learned: { refusedFields: new Set() },
    });
    const fields = { messages: [{ role: 'user', content: 'Tell a story.' }] };
    const exchange = new ServerExchange(call, readRequest(route, Buffer.from('{}'), fields), fields);
    const onEnd = vi.fn();
    exchange.ask().catch(onEnd);
    return { exchange, onEnd, isStream: sent[0]!.stream === true, cancel: () => left.abort() };
  }

  return { pass, callLlm };
}

const writing = (tokensPerCall: number) => (last: EngineLoad) => ({
  ...last,
  running: 10,
  written: last.written! + 10 * tokensPerCall,
});

test.each([
  ['counts its tokens', false, writing(30), {}],
  ['has a price', true, writing(30), { price: { in: 1, out: 2 } }],
  ['is very slow', true, writing(2), {}],
  ['counts no tokens', true, (last: EngineLoad) => ({ ...last, written: undefined }), {}],
  ['no longer states its gauges', true, () => undefined, {}],
])('a server that %s gets `self.llm` with stream: %s', async (_, isStream, read, model) => {
  const { pass, callLlm } = startEngine();
  expect(callLlm(model).isStream).toBe(true);

  await pass(2, writing(30));
  await pass(1, read);
  expect(callLlm(model).isStream).toBe(isStream);
});

test('a cancelled call without a stream costs what the server has written for it', async () => {
  const { pass, callLlm } = startEngine();
  await pass(2, writing(30));

  const { exchange, onEnd, cancel } = callLlm();
  await pass(3, writing(30));
  await pass(20, writing(0));
  await pass(2, writing(10));
  await vi.advanceTimersByTimeAsync(500);
  cancel();
  await vi.advanceTimersByTimeAsync(0);

  expect(onEnd).toHaveBeenCalled();
  expect(exchange.used.output).toBe(3 * 30 + 2.5 * 10);
  expect(vi.getTimerCount()).toBe(0);
});

test.each([
  ['a pause', (last: EngineLoad) => ({ ...last, running: 0 }), 3_600_000],
  ['a short pause', (last: EngineLoad) => ({ ...last, running: 0 }), 3_000],
  ['a restart', (last: EngineLoad) => ({ ...last, written: 0 }), 0],
])('%s of the server does not change the bill of the next call', async (_, read, idleMs) => {
  const { pass, callLlm } = startEngine();
  await pass(2, writing(30));
  await pass(1, read);
  await vi.advanceTimersByTimeAsync(idleMs);

  const { exchange } = callLlm();
  await pass(4, writing(30));
  expect(exchange.used.output).toBeOneOf([120, 121]);
});

test.each([
  ['stand still', writing(0)],
  ['cannot be read', () => undefined],
])('a call without a stream ends if the gauges %s for two minutes', async (_, read) => {
  const { pass, callLlm } = startEngine();
  await pass(2, writing(30));

  const { onEnd } = callLlm();
  // The server reads a long prompt, and then writes a long answer.
  await pass(200, (last) => ({ ...last, usage: last.usage + 0.001 }));
  await pass(200, writing(30));
  await pass(119, read);
  expect(onEnd).not.toHaveBeenCalled();

  await pass(1, read);
  expect(onEnd).toHaveBeenCalled();
});
