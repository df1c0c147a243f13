import { Readable } from 'node:stream';
import { expect, test } from 'vitest';
import { partial } from '../../test/harness/partial.ts';
import { ServerExchange } from './ask-server.ts';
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
