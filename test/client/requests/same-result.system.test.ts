/** Each request of a real SDK gives the same result with and without the model client. Its bill is the provider's. */
import { createHash } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo, LookupFunction } from 'node:net';
import { buffer } from 'node:stream/consumers';
import { createAnthropic } from '@ai-sdk/anthropic';
import { createOpenAI } from '@ai-sdk/openai';
import Anthropic from '@anthropic-ai/sdk';
import { generateText, jsonSchema, type LanguageModel, streamText } from 'ai';
import OpenAI, { toFile } from 'openai';
import { Agent as Dispatcher } from 'undici';
import { beforeAll, describe, expect, test } from 'vitest';
import type { CallInit } from '../../../client/define/index.ts';
import type { AgentDefinition, ModelClient, RunningAgent, Usage } from '../../../index.ts';
import { until } from '../../harness/nodes.ts';
import {
  type MockProvider,
  price,
  type Step,
  startMockProvider,
} from '../../node/model-sharing/model-apis/mock-provider.ts';
import { useRealNodes } from './real-nodes.ts';
import { agent, outcome, range, skill } from './rig.ts';

type Access = Omit<ModelClient, 'fetch'> & Partial<ModelClient>;
type Ask = (access: Access, stream: boolean) => Promise<unknown>;

const nodes = useRealNodes();
const run = skill('run');
const model = 'm';
const messages = [{ role: 'user' as const, content: 'Tea?' }];
let provider: MockProvider;
let user: RunningAgent;
let work: (client: ModelClient) => Promise<unknown>;
let echoPort: number;
const echoed: string[] = [];

/** Ids are random. */
const toText = (value: unknown) => JSON.stringify(value).replaceAll(/\w{8}(-\w{4}){3}-\w{12}/g, 'ID');
const settle = (asking: Promise<unknown>) =>
  asking.then(toText, (error) => toText({ status: error.status ?? error.statusCode, error: error.message }));

/** Names what it has got. The model `gateway` states its cost, and `old` does not know `stream_options`. */
const echo = createServer(async (request, response) => {
  const bytes = await buffer(request);
  echoed.push(String(bytes));
  response.setHeader('content-type', 'application/json');
  if (request.headers['content-type']?.startsWith('multipart')) {
    const form = await new Response(bytes, { headers: request.headers as HeadersInit }).formData();
    const file = await (form.get('file') as Blob).bytes();
    return response.end(JSON.stringify({ text: createHash('sha256').update(file).digest('hex') }));
  }

  if (bytes.includes('"old"') && bytes.includes('stream_options')) {
    return response.writeHead(400).end('{"error":{"message":"Unknown field: stream_options"}}');
  }
  if (bytes.includes('"long"')) return response.writeHead(400).end('{"error":{"message":"Too long"}}');
  if (request.url!.includes('/images')) {
    return response.setHeader('content-type', 'text/event-stream').end('data: {"b64_json":"AAAA"}\n\n');
  }

  if (bytes.includes('"gateway"')) response.setHeader('x-litellm-response-cost', '0.5');
  const choices = [{ index: 0, message: { content: 'Tea' }, finish_reason: 'stop' }];
  return response.end(JSON.stringify({ choices, usage: { prompt_tokens: 7, completion_tokens: 3 } }));
});

beforeAll(async () => {
  await nodes.scene.start(1, []);
  provider = await startMockProvider([model]);
  await once(echo.listen(0, '127.0.0.1'), 'listening');
  echoPort = (echo.address() as AddressInfo).port;
  nodes.scene.atEnd(provider.stop);
  nodes.scene.atEnd(() => echo.close().closeAllConnections());

  nodes.scene.share(0, 'provider', { url: provider.url, price, concurrency: 4 });
  await nodes.scene.untilListed(model, 1);
  user = await nodes.start(agent('user'));
  await startWorker(run);
});

const startWorker = (own: typeof run, options?: Partial<AgentDefinition>) =>
  nodes.start(
    agent(
      own.name,
      own.handle((_, self) => settle(work(self.modelClient()))),
      options,
    ),
  );

async function inHandler(act: typeof work, init: CallInit = {}, own = run) {
  let bill: Usage | undefined;
  work = act;
  const onUsage = (usage: Usage) => {
    bill = usage;
  };
  return { result: await outcome(user.call(own, '', { ...init, onUsage })), bill };
}

const collect = async (reply: object) =>
  Symbol.asyncIterator in reply ? Array.fromAsync(reply as AsyncIterable<unknown>) : reply;

async function askAiSdk(chosen: LanguageModel, stream: boolean): Promise<unknown> {
  const tools = { look: { inputSchema: jsonSchema({ type: 'object' }) } };
  const init = { model: chosen, messages, tools, maxRetries: 0, maxOutputTokens: 9 };
  if (!stream) return (await generateText(init)).content;

  const parts = await Array.fromAsync(streamText({ ...init, onError: () => undefined }).stream);
  return parts.map((part) => ({
    type: part.type,
    text: 'text' in part && part.text,
    input: 'input' in part && part.input,
    error: 'error' in part && (part.error instanceof Error ? part.error.message : part.error),
  }));
}

const openAi = (access: Access, more = {}) => new OpenAI({ ...access, maxRetries: 0, ...more });
const sdks: Record<string, Ask> = {
  'OpenAI, chat': (access, stream) =>
    openAi(access).chat.completions.create({ model, messages, stream }).then(collect),
  'OpenAI, Responses': (access, stream) =>
    openAi(access).responses.create({ model, input: 'Tea?', stream }).then(collect),
  Anthropic: (access, stream) =>
    new Anthropic({ ...access, baseURL: access.baseURL.replace(/\/v1$/, ''), maxRetries: 0 }).messages
      .create({ model, messages, max_tokens: 9, stream })
      .then(collect),
  'AI SDK, chat': (access, stream) => askAiSdk(createOpenAI(access).chat(model), stream),
  'AI SDK, Responses': (access, stream) => askAiSdk(createOpenAI(access).responses(model), stream),
  'AI SDK, Anthropic': (access, stream) => askAiSdk(createAnthropic(access)(model), stream),
};
const steps: Record<string, Step> = {
  'a text': { text: 'Grüner Tee', isReasoning: true },
  'a tool call': { tool: { name: 'look', input: { city: 'Rome' } } },
  'a refusal of the model': { refusal: 'No.' },
  'status 400': { status: 400 },
  'an error in mid-stream': { text: 'Grüner Tee', fault: 'error', after: 'first content' },
};

describe.each(Object.entries(sdks))('%s', (_, ask) => {
  const cases = Object.keys(steps).flatMap((name) => [true, false].map((stream) => ({ name, stream })));

  test.each(cases)('gets $name (streamed: $stream)', async ({ name, stream }) => {
    const step = steps[name]!;
    provider.decide = () => step;
    const own = { baseURL: provider.url, apiKey: 'own' };
    const alone = await settle(ask(own, stream));

    provider.calls.length = 0;
    expect((await inHandler((client) => ask({ ...client, ...own }, stream))).result).toBe(alone);
    expect(provider.calls).toHaveLength(1);

    // A whole reply fails before any content, so the node knows its bill, and an outage is waited out.
    const failing = [step];
    if (step.fault !== undefined && !stream) provider.decide = () => failing.pop() ?? { text: 'Tea' };

    provider.bill = 0;
    const { result, bill } = await inHandler((client) => ask(client, stream));
    if (step.fault === undefined) expect(result).toBe(alone);
    expect(bill).toMatchObject({
      cost: expect.closeTo(provider.bill, 9),
      unknown: step.fault && stream ? ['run'] : [],
    });
  });
});

test('Anthropic’s client takes the options as they are', async () => {
  provider.decide = () => ({ text: 'Tea' });
  const { result } = await inHandler((client) =>
    new Anthropic(client).messages.stream({ model, messages, max_tokens: 9 }).finalText(),
  );
  expect(result).toBe('"Tea"');
});

const atEcho = (host = '127.0.0.1') => ({ baseURL: `http://${host}:${echoPort}/v1`, apiKey: 'own' });
const sound = Uint8Array.from(range(4_096), (at) => at * 37);
const streamed = (name: string) => (client: OpenAI) =>
  client.chat.completions.create({ model: name, messages, stream: true }).then(collect);

test.each<[string, (client: OpenAI) => Promise<unknown>, number, number]>([
  [
    'an upload of a file',
    async (client) => client.files.create({ file: await toFile(sound), purpose: 'user_data' }),
    1,
    0,
  ],
  [
    'a transcription',
    async (client) => client.audio.transcriptions.create({ model, file: await toFile(sound) }),
    1,
    1,
  ],
  [
    'a streamed image',
    (client) => client.images.generate({ prompt: 'Tea', stream: true }).then(collect),
    1,
    1,
  ],
  ['a refused stream', streamed('long'), 1, 0],
  ['a stream of a server without stream_options', streamed('old'), 2, 1],
])('%s passes unchanged', async (_, ask, requestCount, billedCount) => {
  const alone = await settle(ask(openAi(atEcho())));
  echoed.length = 0;

  const { result, bill } = await inHandler((client) => ask(openAi({ ...client, ...atEcho() })));
  expect([result, echoed.length, bill?.calls]).toEqual([alone, requestCount, billedCount]);
});

test('a request keeps its bytes, and a stream keeps the digits of its seed', async () => {
  const bodies = ['{ "model": "m",\n"top_p": 1.0 }', '{"stream":true,"seed":18446744073709551615}'];
  echoed.length = 0;
  await inHandler(async (client) => {
    for (const body of bodies) {
      await client.fetch(`${atEcho().baseURL}/chat/completions`, { method: 'POST', body });
    }
    return '';
  });
  expect(echoed).toEqual([bodies[0], expect.stringContaining('18446744073709551615')]);
});

/** Only the SDK's own dispatcher knows the name of the hosted server. */
const lookup: LookupFunction = (_name, _options, done) => done(null, [{ address: '127.0.0.1', family: 4 }]);
const askFiveTimes = (host: string, name: string) => async (client: ModelClient) => {
  const dispatcher = new Dispatcher({ connect: { lookup } });
  const { completions } = openAi({ ...client, ...atEcho(host) }, { fetchOptions: { dispatcher } }).chat;
  for (const _ of range(5)) await completions.create({ model: name, messages });
  return dispatcher.close();
};

test.each([
  { host: '127.0.0.1', name: 'm', budget: { cost: 1 }, bill: { calls: 5, cost: 0, unknown: [] } },
  { host: 'llm.invalid', name: 'gateway', budget: { cost: 1 }, bill: { calls: 2, cost: 1, unknown: [] } },
  { host: 'llm.invalid', name: 'm', budget: { cost: 1 }, bill: { calls: 1, cost: 0, unknown: ['run'] } },
  {
    host: 'llm.invalid',
    name: 'm',
    budget: { tokens: 25 },
    bill: { calls: 3, tokens: 30, unknown: ['run'] },
  },
])('the budget $budget admits $bill.calls calls of $name at $host', async ({ host, name, budget, bill }) => {
  expect((await inHandler(askFiveTimes(host, name), { budget })).bill).toMatchObject(bill);

  const own = skill(`own${bill.calls}`);
  await startWorker(own, { budget: { ...budget, per: 'job' } });
  expect((await inHandler(askFiveTimes(host, name), {}, own)).bill?.calls).toBe(bill.calls);
});

test('a call that gets no slot before its deadline names the busy model, and is not billed', async () => {
  const own = skill('write');
  await nodes.start(
    agent(
      own.name,
      own.handle((text, self) => self.llm(text, { model })),
    ),
  );
  provider.decide = () => ({ text: 'Tea', fault: 'silence' });
  provider.calls.length = 0;

  const stop = new AbortController();
  const stalled = range(4).map(() => outcome(user.call(own, 'Tea?', { signal: stop.signal })));
  await until(() => provider.calls.length === 4);
  const { result, bill } = await inHandler(async () => '', { timeoutMs: 10_000 }, own);
  stop.abort();

  expect([result, bill?.calls, bill?.unknown]).toEqual([
    expect.stringContaining('The model m is busy'),
    0,
    [],
  ]);
  await Promise.all(stalled);
});
