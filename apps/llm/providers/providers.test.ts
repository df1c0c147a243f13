/** Each provider's protocol, against a mock on loopback. A comment at each mock names the source of its behaviour. */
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

type Refuse = (body: string, path: string) => readonly [status: number, error: object] | undefined;

/** Starts a server that answers every request with the same server-sent events, unless `refuse` returns an error. */
async function serveEvents(events: readonly object[], refuse?: Refuse) {
  const requests: { headers: IncomingHttpHeaders; body: string }[] = [];
  const server = createServer(async (request, response) => {
    const body = await readText(request);
    requests.push({ headers: request.headers, body });
    const [status, error] = refuse?.(body, request.url!) ?? [];
    if (status !== undefined) {
      return response
        .writeHead(status, { 'content-type': 'application/json' })
        .end(JSON.stringify({ error }));
    }
    return response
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
] as const)('%s is a failure that can be retried', async (_, provider, events) => {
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
  'a model of %s gets its API key, calls a tool, and receives the result with the call’s id',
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

const chat = (...deltas: readonly object[]) => [
  ...deltas.map((delta) => ({ choices: [{ delta }] })),
  { choices: [{ delta: {}, finish_reason: 'stop' }] },
];
const toolCall = { tool_calls: [{ index: 0, id: 'c', function: { name: 'look', arguments: '{}' } }] };
const details = [{ type: 'reasoning.encrypted', data: 'sealed', id: 'c' }];
const thinking = [
  streams.anthropic[0]!,
  { type: 'content_block_start', index: 0, content_block: { type: 'thinking', thinking: '' } },
  { type: 'content_block_delta', index: 0, delta: { type: 'thinking_delta', thinking: 'Hm.' } },
  { type: 'content_block_delta', index: 0, delta: { type: 'signature_delta', signature: 'signed' } },
  ...streams.anthropic.slice(3),
];
const thought = { type: 'thinking', thinking: 'Hm.', signature: 'signed' };

test.each([
  // https://api-docs.deepseek.com/guides/thinking_mode#tool-calls
  [
    'DeepSeek',
    'openai',
    chat({ reasoning_content: 'H' }, { reasoning_content: 'm.' }, toolCall),
    { reasoning_content: 'Hm.' },
  ],
  // https://openrouter.ai/docs/use-cases/reasoning-tokens#preserving-reasoning-blocks
  [
    'OpenRouter',
    'openai',
    chat({ reasoning: 'Hm.', reasoning_details: details }, toolCall),
    { reasoning_details: details },
  ],
  // https://platform.claude.com/docs/en/build-with-claude/extended-thinking#preserving-thinking-blocks
  ['Anthropic', 'anthropic', thinking, { content: [thought, expect.objectContaining({ type: 'tool_use' })] }],
  ['a server that needs none', 'openai', chat({ reasoning: 'Hm.' }, toolCall), {}],
] as const)(
  'a tool loop returns exactly the reasoning that %s requires',
  async (_, provider, events, expected) => {
    const { choice, requests } = await serveEvents(events);
    const model = await openModel({ ...choice, provider }, 'own-key');
    const request = {
      ...question,
      tools: [{ name: 'look', description: 'Looks', input: { type: 'object' } }],
    };
    const { text, calls = [] } = await model(request);
    await model({ ...request, turns: [{ text, calls, results: ['green'] }] });
    const { tool_calls: _calls, ...message } = JSON.parse(requests[1]!.body).messages[1];
    expect(message).toEqual({ role: 'assistant', content: null, ...expected });
  },
);

const structured = { ...question, schema: { type: 'object', required: ['tea'] } };

// https://api-docs.deepseek.com/api/create-chat-completion
test('a server that refuses json_schema gets json_object, with the schema in the prompt', async () => {
  const { choice, requests } = await serveEvents(chat({ content: '{"tea":1}' }), (body) =>
    body.includes('json_schema')
      ? [400, { message: 'This response_format type is unavailable now' }]
      : undefined,
  );
  const model = await openModel(choice, undefined);
  expect([(await model(structured)).text, (await model(structured)).text]).toEqual([
    '{"tea":1}',
    '{"tea":1}',
  ]);
  const sent = requests
    .filter(({ body }) => body.includes('response_format'))
    .map(({ body }) => JSON.parse(body));
  expect(sent.map((body) => body.response_format.type)).toEqual([
    'json_schema',
    'json_object',
    'json_object',
  ]);
  expect(sent[1].messages[0].content).toContain('"required":["tea"]');
});

test.each([
  // LM Studio: https://github.com/lmstudio-ai/lmstudio-bug-tracker/issues/1773
  ['JSON in the reasoning field', structured, [{ reasoning_content: '{"tea":1}' }], '{"tea":1}'],
  // Qwen: https://huggingface.co/Qwen/Qwen3-235B-A22B-Thinking-2507
  ['only a closing think tag', question, [{ content: 'Hm.\n</th' }, { content: 'ink>\n\nYes.' }], 'Yes.'],
  [
    'a tag inside a sentence',
    question,
    [{ content: 'End it with </think> there.' }],
    'End it with </think> there.',
  ],
])('the answer is read from a reply with %s', async (_, request, deltas, expected) => {
  const model = await openModel((await serveEvents(chat(...deltas))).choice, undefined);
  expect((await model(request)).text).toBe(expected);
});

// `RetryInfo` in https://github.com/googleapis/googleapis/blob/master/google/rpc/error_details.proto
test("Gemini's rate limit gives its delay in the body", async () => {
  const retryInfo = { '@type': 'type.googleapis.com/google.rpc.RetryInfo', retryDelay: '37s' };
  const error = { code: 429, message: 'Quota exceeded', status: 'RESOURCE_EXHAUSTED', details: [retryInfo] };
  const model = await openModel(
    { ...(await serveEvents([], () => [429, error])).choice, provider: 'google' },
    'key',
  );
  await expect(model(question)).rejects.toMatchObject({ facts: { retryAfterMs: 37_000 } });
});

const reasoningItem = { type: 'reasoning', id: 'rs_1', summary: [] };
const callItem = { type: 'function_call', id: 'fc_1', call_id: 'c', name: 'look' };
const responseEvents = [
  { type: 'response.created', response: { id: 'resp_1', created_at: 1, model: 'any' } },
  { type: 'response.output_item.added', output_index: 0, item: reasoningItem },
  {
    type: 'response.output_item.done',
    output_index: 0,
    item: { ...reasoningItem, encrypted_content: 'sealed' },
  },
  { type: 'response.output_item.added', output_index: 1, item: { ...callItem, arguments: '' } },
  {
    type: 'response.output_item.done',
    output_index: 1,
    item: { ...callItem, arguments: '{}', status: 'completed' },
  },
  { type: 'response.completed', response: { usage: { input_tokens: 10, output_tokens: 5 } } },
];

// The refusal: https://github.com/openai/openai-openapi/issues/541
// The events and items: `ResponseStreamEvent` and `ResponseReasoningItem` in the official `openai` package.
test('a model that refuses tools on chat completions is called through the Responses API', async () => {
  const message =
    'Function tools with reasoning_effort are not supported for gpt-5.4 in /v1/chat/completions. Please use /v1/responses instead.';
  const { choice, requests } = await serveEvents(responseEvents, (_, path) =>
    path === '/v1/responses' ? undefined : [400, { message, param: 'reasoning_effort' }],
  );
  const model = await openModel({ ...choice, providerOptions: { reasoningEffort: 'low' } }, 'own-key');
  const request = { ...question, tools: [{ name: 'look', description: 'Looks', input: { type: 'object' } }] };
  const { text, calls = [], tokenCount } = await model(request);
  expect([calls[0]?.name, tokenCount]).toEqual(['look', 15]);
  await model({ ...request, turns: [{ text, calls, results: ['green'] }] });
  expect(requests).toHaveLength(3);
  expect(JSON.parse(requests[2]!.body)).toMatchObject({
    store: false,
    include: ['reasoning.encrypted_content'],
    reasoning: { effort: 'low' },
    input: [
      { role: 'user' },
      { type: 'reasoning', encrypted_content: 'sealed' },
      { type: 'function_call', call_id: 'c' },
      { type: 'function_call_output', call_id: 'c', output: 'green' },
    ],
  });
});

test('a Responses stream that closes early is a failure', async () => {
  const { choice } = await serveEvents(responseEvents.slice(0, -1));
  const model = await openModel({ ...choice, api: 'responses' }, 'own-key');
  await expect(model(question)).rejects.toMatchObject({ code: 'AMP-1507' });
});

test('a call to Claude asks for a modest output, unless its agent sets a limit', async () => {
  const { choice, requests } = await serveEvents(streams.anthropic);
  const claude = { ...choice, provider: 'anthropic', name: 'claude-opus-4-7' } as const;
  for (const spec of [claude, { ...claude, maxTokens: 50_000 }]) {
    await (await openModel(spec, 'own-key'))(question);
  }
  expect(JSON.stringify(requests)).toMatch(/max_tokens\W+16384.*max_tokens\W+50000/);
});
