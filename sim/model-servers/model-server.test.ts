/** The simulated server alone, against figures worked out on paper. */
import { expect, test } from 'vitest';
import { SimKernel } from '../clock/kernel.ts';
import { type ModelFailure, ModelServer, type SimulatedModelInit } from './index.ts';

function openServer(init: SimulatedModelInit) {
  const kernel = new SimKernel();
  const nowMs = () => kernel.nowMs();
  const server = new ModelServer(
    {
      name: 'm0',
      nowMs,
      setTimer: (delayMs, callback) =>
        kernel.scheduleTick(kernel.nowTick + Math.round(10 * delayMs), callback),
      onStop: () => undefined,
    },
    init,
  );

  function send(method: string, path: string, fields = {}) {
    const got = { status: 0, headers: {}, text: '', end: 'open' };
    const hangUp = server.serve(
      { method, url: new URL(path, server.url), headers: {}, body: Buffer.from(JSON.stringify(fields)) },
      {
        begin: (status, headers) => Object.assign(got, { status, headers }),
        write: (piece) => Object.assign(got, { text: got.text + piece }),
        end: () => Object.assign(got, { end: 'ended' }),
        fail: (code) => Object.assign(got, { end: code }),
      },
    );
    return Object.assign(got, { hangUp });
  }

  /** The chat template adds 18 characters. */
  function chat(tokens: number, letter = 'a', fields = {}) {
    const messages = [{ role: 'user', content: letter.repeat(4 * tokens - 18) }];
    return send('POST', '/v1/chat/completions', { model: 'simulated', messages, ...fields });
  }

  const readGauge = (name: string) =>
    Number(new RegExp(`^vllm:${name}\\{.*\\} (.*)`, 'm').exec(send('GET', '/metrics').text)![1]);
  return { server, send, chat, readGauge, pass: (ms: number) => kernel.runFor(ms) };
}

const readContent = (events: string) =>
  [...events.matchAll(/^data: (\{.*)/gm)]
    .map(([, json]) => JSON.parse(json!).choices?.[0]?.delta.content)
    .join('');

test('a call takes the time of its prompt and of its reply', () => {
  const { server, chat, pass } = openServer({ tokensPerSecond: 10, promptTokensPerSecond: 1_000, reply: 50 });
  chat(1_000);
  pass(10_000);

  // 1 s for the prompt, 50 steps of 100 ms, 49 more tokens of 1 ms, and 0.8 % for reading the context.
  const [{ startedAtMs, endedAtMs }] = server.log as [(typeof server.log)[0]];
  expect(endedAtMs - startedAtMs).toBeCloseTo(6_088, -1);
});

test.each([
  [{ slots: 2 }, 2],
  [{ cacheTokens: 3_300 }, 3],
])('with %j it runs %i calls, queues the others, and shows that in its gauges', (init, running) => {
  const { server, chat, readGauge, pass } = openServer({ ...init, reply: 24, tokensPerSecond: 10 });
  for (const letter of 'abcde') chat(1_000, letter);
  pass(1_000);
  expect(['running', 'waiting'].map((state) => readGauge(`num_requests_${state}`))).toEqual([
    running,
    5 - running,
  ]);
  expect(readGauge('kv_cache_usage_perc')).toBeGreaterThan(0);

  pass(20_000);
  expect(server.bill()).toMatchObject({ calls: 5, inputTokens: 5_000, outputTokens: 120 });
  expect([readGauge('generation_tokens_total'), readGauge('kv_cache_usage_perc')]).toEqual([120, 0]);
});

test('the cache evicts the end of the least recently used text first, and a restart empties it', () => {
  const { server, chat, pass } = openServer({
    cacheTokens: 1_600,
    reply: 1,
    price: { in: 4, out: 0, cacheRead: 1 },
  });
  for (const letter of 'abacab') {
    chat(641, letter);
    pass(1_000);
  }
  server.stop();
  server.start();
  chat(641, 'a');
  pass(1_000);

  // Each text has 10 blocks, and the cache 25. So c has taken the last 5 of b.
  expect(server.log.map(({ cachedTokens }) => cachedTokens)).toEqual([0, 0, 640, 0, 640, 320, 0]);
  expect(server.log[2]!.cost).toBeCloseTo((4 + 640) / 1e6, 10);
});

test('a stream has the text and the usage of the whole reply, also at a limit', () => {
  const { chat, pass } = openServer({ reply: 'One, two, three. '.repeat(20) });
  const whole = chat(10, 'a', { max_tokens: 50 });
  const stream = chat(10, 'a', { max_tokens: 50, stream: true, stream_options: { include_usage: true } });
  pass(1_000);

  const { choices, usage } = JSON.parse(whole.text);
  expect([choices[0].finish_reason, choices[0].message.content.length]).toEqual(['length', 200]);
  expect(readContent(stream.text)).toBe(choices[0].message.content);
  expect(stream.text.endsWith(`"usage":${JSON.stringify(usage)}}\n\ndata: [DONE]\n\n`)).toBe(true);
});

const overloaded = { error: { type: 'overloaded_error' } };
test.each<[ModelFailure, boolean, object, number]>([
  [
    { status: 529, headers: { 'Retry-After': '3' } },
    true,
    { status: 529, headers: { 'retry-after': '3' } },
    0,
  ],
  [{ connection: 'reset' }, true, { status: 0, end: 'ECONNRESET' }, 0],
  [{ connection: 'silent' }, false, { status: 0, end: 'open' }, 0],
  [{ afterTokens: 5, connection: 'reset' }, true, { status: 200, end: 'ECONNRESET' }, 5],
  [
    { afterTokens: 5, body: overloaded },
    true,
    { status: 200, text: expect.stringContaining('overloaded') },
    5,
  ],
  [{ afterTokens: 5, status: 503, body: overloaded }, false, { status: 503, end: 'ended' }, 5],
])('the failure %j with stream: %s lasts for its time', (failure, stream, expected, writtenCount) => {
  const { server, chat, pass } = openServer({});
  server.fail(failure, { forMs: 1_000 });
  const during = chat(10, 'a', { stream });
  pass(1_000);
  const after = chat(10);
  pass(1_000);

  expect(during).toMatchObject(expected);
  expect(readContent(during.text)).toHaveLength(stream ? 4 * writtenCount : 0);
  expect(after.status).toBe(200);
  expect(server.log.map(({ outputTokens }) => outputTokens)).toEqual([writtenCount, 20]);
});

test('it refuses chosen inputs, long prompts, other models, calls beyond its rate, and all while it loads', () => {
  const { server, chat, pass } = openServer({ window: 100, callsPerMinute: 120 });
  server.fail(({ prompt }) => (prompt.startsWith('x') ? { status: 403 } : undefined));
  const calls = [chat(10, 'x'), chat(90, 'a', { max_tokens: 11 }), chat(10, 'a', { model: 'other' })];
  calls.push(chat(10), chat(10), chat(10));
  pass(1_000);
  server.stop();
  server.start({ loadMs: 1 });
  calls.push(chat(10));

  expect(calls.map(({ status }) => status)).toEqual([403, 400, 404, 200, 200, 429, 503]);
  expect(calls[5]!.headers).toMatchObject({ 'retry-after-ms': '500' });
});

test('a cancelled call pays for what was written, and one that only waited is free', () => {
  const { server, chat, pass } = openServer({ slots: 1, tokensPerSecond: 10, reply: 100 });
  const running = chat(10);
  const waiting = chat(10);
  pass(1_050);
  waiting.hangUp();
  running.hangUp();

  expect(server.log).toMatchObject([
    { end: 'cancelled', inputTokens: 0, outputTokens: 0 },
    { end: 'cancelled', inputTokens: 10, outputTokens: 10 },
  ]);
});
