/** Anthropic's and Google's protocols, against a server on loopback that answers with a text and a call of a tool. */
import { once } from 'node:events';
import { createServer, type IncomingHttpHeaders } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text as readText } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { openModel } from './open-model.ts';

const streams = {
  anthropic: [
    { type: 'message_start', message: { id: 'm', usage: { input_tokens: 10 } } },
    { type: 'content_block_start', index: 0, content_block: { type: 'text', text: '' } },
    { type: 'content_block_delta', index: 0, delta: { type: 'text_delta', text: 'I look.' } },
    { type: 'content_block_stop', index: 0 },
    {
      type: 'content_block_start',
      index: 1,
      content_block: { type: 'tool_use', id: 'mark', name: 'look', input: {} },
    },
    {
      type: 'content_block_delta',
      index: 1,
      delta: { type: 'input_json_delta', partial_json: '{"at":"tea"}' },
    },
    { type: 'content_block_stop', index: 1 },
    { type: 'message_delta', delta: { stop_reason: 'tool_use' }, usage: { output_tokens: 5 } },
    { type: 'message_stop' },
  ],
  google: [
    {
      candidates: [
        {
          content: {
            parts: [
              { text: 'I look.' },
              { functionCall: { name: 'look', args: { at: 'tea' } }, thoughtSignature: 'mark' },
            ],
          },
          finishReason: 'STOP',
        },
      ],
      usageMetadata: { promptTokenCount: 10, candidatesTokenCount: 5, totalTokenCount: 15 },
    },
  ],
};

/** Starts a server that answers every request with the same server-sent events. */
async function serveEvents(events: readonly object[]) {
  const requests: { headers: IncomingHttpHeaders; body: string }[] = [];
  const server = createServer(async (request, response) => {
    requests.push({ headers: request.headers, body: await readText(request) });
    response
      .writeHead(200, { 'content-type': 'text/event-stream' })
      .end(events.map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
  }).listen(0, '127.0.0.1');
  onTestFinished(() => server.close().closeAllConnections());
  await once(server, 'listening');
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
  return { requests, choice: { url, name: 'any', window: 8_192, silence: 50 } };
}

const question = { system: '', prompt: 'Tea?', signal: new AbortController().signal };
const chatEnding = (reason: string) => [{ choices: [{ delta: { content: 'Half' }, finish_reason: reason }] }];
const geminiEnding = (end: object) => [{ candidates: [{ content: { parts: [{ text: 'Half' }] }, ...end }] }];

test.each([
  ['an Anthropic stream that closes early', 'anthropic', streams.anthropic.slice(0, 3)],
  ['a Google stream that closes early', 'google', geminiEnding({})],
  ['MALFORMED_FUNCTION_CALL', 'google', geminiEnding({ finishReason: 'MALFORMED_FUNCTION_CALL' })],
  ['insufficient_system_resource', 'openai', chatEnding('insufficient_system_resource')],
  ['an unknown finish reason', 'openai', chatEnding('something_new')],
] as const)('%s is a failure that can be retried', { timeout: 60_000 }, async (_, provider, events) => {
  const model = await openModel({ ...(await serveEvents(events)).choice, provider }, 'own-key');
  const error = await model(question).catch((thrown) => thrown);
  expect(error).toMatchObject({ code: 'AMP-1507' });
  expect(error.facts.isFinal).toBeUndefined();
});

test('sampling settings, headers and provider options reach the server', async () => {
  const { choice, requests } = await serveEvents(chatEnding('eos'));
  const settings = { temperature: 0, seed: 7, maxTokens: 99, providerOptions: { top_p: 0.5 } };
  const model = await openModel({ ...choice, ...settings, headers: { 'X-Team': 'billing' } }, undefined);
  await model(question);
  await model({ ...question, temperature: 1, answerTokensMax: 60 });
  const [first, second] = requests.map(({ body }) => JSON.parse(body));
  expect(requests[0]!.headers['x-team']).toBe('billing');
  expect(first).toMatchObject({ temperature: 0, seed: 7, max_tokens: 99, top_p: 0.5 });
  expect(second).toMatchObject({ temperature: 1, seed: 7, max_tokens: 60 });
});

test.each([
  ['anthropic', 'x-api-key'],
  ['google', 'x-goog-api-key'],
] as const)(
  'a model of %s gets its key, calls a tool, and is told the result with its own mark',
  { timeout: 60_000 },
  async (provider, header) => {
    const { choice, requests } = await serveEvents(streams[provider]);
    const model = await openModel({ ...choice, provider }, 'own-key');
    const tools = [
      {
        name: 'look',
        description: 'Looks',
        input: { type: 'object', properties: { at: { type: 'string' } } },
      },
    ];
    const request = { system: 'Be brief.', prompt: 'Tea?', tools, signal: new AbortController().signal };
    const answer = await model(request);
    expect(answer).toMatchObject({
      text: 'I look.',
      tokenCount: 15,
      writtenCount: 5,
      calls: [{ name: 'look', input: { at: 'tea' } }],
    });
    await model({
      ...request,
      turns: [{ text: answer.text, calls: answer.calls!, results: ['it is green'] }],
    });
    expect(`${requests[1]!.headers[header]} ${requests[1]!.body}`).toMatch(/^own-key .*"mark".*it is green/);
  },
);
