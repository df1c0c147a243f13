/** Anthropic's and Google's protocols, against a server on loopback that answers with a text and a call of a tool. */
import { once } from 'node:events';
import { createServer } from 'node:http';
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

test.each([
  ['anthropic', 'x-api-key'],
  ['google', 'x-goog-api-key'],
] as const)(
  'a model of %s gets its key, calls a tool, and is told the result with its own mark',
  { timeout: 60_000 },
  async (provider, header) => {
    const heard: string[] = [];
    const server = createServer(async (request, response) => {
      heard.push(`${request.headers[header]} ${await readText(request)}`);
      response
        .writeHead(200, { 'content-type': 'text/event-stream' })
        .end(streams[provider].map((event) => `data: ${JSON.stringify(event)}\n\n`).join(''));
    }).listen(0, '127.0.0.1');
    onTestFinished(() => server.close().closeAllConnections());
    await once(server, 'listening');
    const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`;
    const model = await openModel({ provider, url, name: 'any', window: 8_192, silence: 50 }, 'own-key');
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
    expect(heard[1]).toMatch(/^own-key .*"mark".*it is green/);
  },
);
