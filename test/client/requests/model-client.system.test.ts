/** Real frameworks call a shared model through `self.modelClient`, on a real node. */
import { createOpenAI } from '@ai-sdk/openai';
import { ChatOpenAI } from '@langchain/openai';
import { generateText, type LanguageModel, stepCountIs, streamText } from 'ai';
import OpenAI from 'openai';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import type { CallInit } from '../../../client/define/index.ts';
import type { AgentDefinition, ModelClient, RunEvent, RunningAgent, Self, Usage } from '../../../index.ts';
import { until } from '../../harness/nodes.ts';
import { useRealNodes } from './real-nodes.ts';
import { agent, keyed, outcome, skill } from './rig.ts';
import { createProvider, type Move } from './scripted-provider.ts';

const nodes = useRealNodes();
const look = skill('look', { readOnly: true });
const lookUp: Move = { words: 'I look it up. ', tool: { name: 'look', input: { text: 'Rome' } } };
const provider = createProvider(({ text, results }) => {
  if (text === 'refused') return { words: 'The prompt is too long.', status: 400 };
  if (text === 'down') return { words: 'The key is wrong.', status: 401 };
  if (text === 'broken') return { words: 'So far you have', breaksOff: true };
  if (text === 'slow') return { words: 'word '.repeat(1_000), wordMs: 100 };
  return results.length === 0 || text === 'loop' ? lookUp : { words: `It is ${results[0]}.` };
});

let user: RunningAgent;
let providerUrl: string;
let workerCount = 0;

beforeAll(async () => {
  await nodes.scene.start(1, []);
  providerUrl = await nodes.shareProvider(provider.serve);
  user = await nodes.start(agent('user'));
  await nodes.start(
    agent(
      'atlas',
      look.handle(() => 'sunny'),
    ),
  );
});
beforeEach(() => void provider.calls.splice(0));

type Handler = (text: string, self: Self) => Promise<string>;

/** Starts an agent for the handler, and calls it. */
async function ask(handler: Handler, text: string, init: CallInit = {}, options?: Partial<AgentDefinition>) {
  const own = skill(`work${workerCount++}`);
  await nodes.start(agent(own.name, own.handle(handler), options));

  const events: RunEvent[] = [];
  const bills: Usage[] = [];
  const listeners = {
    onEvent: (event: RunEvent) => events.push(event),
    onUsage: (usage: Usage) => void bills.push(usage),
  };
  const result = await outcome(user.call(own, text, { ...listeners, ...init }));
  return { result, events, bill: bills[0] };
}

const withAiSdk =
  (api: 'chat' | 'responses', isStreamed: boolean, access?: Partial<ModelClient>): Handler =>
  async (prompt, self) => {
    const openai = createOpenAI({ ...self.modelClient({ show: true }), ...access });
    const model: LanguageModel = api === 'chat' ? openai.chat('scripted') : openai.responses('scripted');
    const init = { model, prompt, tools: { look: self.tool(look) }, stopWhen: stepCountIs(50) };
    return isStreamed
      ? streamText({ ...init, onError: () => undefined }).text
      : (await generateText(init)).text;
  };

const apis = (['chat', 'responses'] as const).flatMap((api) =>
  [true, false].map((isStreamed) => ({ api, isStreamed })),
);

describe.each(apis)('the AI SDK with the $api API (streamed: $isStreamed)', ({ api, isStreamed }) => {
  test('is billed, and shows its text, its tool calls and their results', async () => {
    const { result, bill, events } = await ask(withAiSdk(api, isStreamed), 'Rome');
    expect(result).toBe('It is sunny.');
    expect(bill).toEqual({ calls: 2, tokens: 200, cost: expect.closeTo(0.00024, 8), unknown: [] });

    const deltas = events.flatMap((event) => (event.type === 'TEXT_MESSAGE_CONTENT' ? event.delta : []));
    const [start, args, end, answer] = events.filter(({ type }) => type.startsWith('TOOL_CALL'));
    const toolCallId = start?.type === 'TOOL_CALL_START' && start.toolCallId;
    expect(deltas.join('')).toBe('I look it up. It is sunny.');
    expect([start, args, end, answer]).toMatchObject([
      { toolCallName: 'look' },
      { toolCallId, delta: '{"text":"Rome"}' },
      { toolCallId },
      { toolCallId, content: 'sunny' },
    ]);
    expect(events.filter((event) => 'metadata' in event)).toEqual([]);
  });

  test('stops its own loop at the budget, and the request fails', async () => {
    const { result, bill } = await ask(withAiSdk(api, isStreamed), 'loop', { budget: { calls: 5 } });
    expect(result).toMatch(/^AMP-1407 .*used up/);
    expect([provider.calls.length, bill?.calls]).toEqual([5, 5]);
  });

  test('is cancelled with its request', async () => {
    const stop = new AbortController();
    const asking = ask(withAiSdk(api, isStreamed), 'slow', { signal: stop.signal });
    await until(() => provider.calls.length > 0);
    stop.abort();

    expect((await asking).result).toBe('cancelled');
    await until(() => provider.calls[0]!.isCut);
  });
});

test.for([
  ['chat', true],
  ['chat', false],
  ['responses', true],
] as const)('a stream of the %s API that breaks off is no answer (shared: %s)', async ([api, isShared]) => {
  const access = isShared ? {} : { baseURL: providerUrl, apiKey: 'own' };
  const { result, bill } = await ask(withAiSdk(api, true, access), 'broken');
  expect([result, bill?.calls]).toEqual([expect.stringMatching(/^AMP-1407 /), 1]);
});

test('the agent’s own budget limits a framework too', async () => {
  const { result } = await ask(withAiSdk('chat', true), 'loop', {}, { budget: { calls: 3, per: 'job' } });
  expect(result).toMatch(/^AMP-1407 .*budget/);
  expect(provider.calls).toHaveLength(3);
});

test('a local provider that the mesh does not share is limited and counted, and is free', async () => {
  const handler = withAiSdk('chat', true, { baseURL: providerUrl, apiKey: 'own' });
  const { bill } = await ask(handler, 'loop', { budget: { calls: 3 } });
  expect(bill).toEqual({ calls: 3, tokens: 300, cost: 0, unknown: [] });
});

test('a stream that has not asked for its usage is billed, and gets no event without a choice', async () => {
  const { result, bill, events } = await ask(async (content, self) => {
    const messages = [{ role: 'user' as const, content }];
    const chunks = await new OpenAI(self.modelClient()).chat.completions.create({
      model: 'scripted',
      messages,
      stream: true,
    });
    return (await Array.fromAsync(chunks)).map(({ choices }) => choices[0]!.delta.content).join('');
  }, 'Rome');

  expect({ result, tokens: bill?.tokens }).toEqual({ result: lookUp.words, tokens: 100 });
  expect(events.map(({ type }) => type)).toEqual(['SUBAGENT_STARTED', 'SUBAGENT_FINISHED']);
});

test.each([
  { text: 'down', init: {}, origin: 'llm' },
  { text: 'loop', init: { budget: { calls: 1 } }, origin: 'budget' },
  { text: 'refused', init: {}, origin: undefined },
])('a framework’s failure at "$text" has the origin $origin', async ({ text, init, origin }) => {
  const own = skill(`work${workerCount++}`);
  const handler = withAiSdk('chat', true, { baseURL: providerUrl });
  await nodes.start(agent(own.name, own.handle(handler)));

  const [end] = await Promise.allSettled([user.call(own, text, init)]);
  expect(end.status === 'rejected' && end.reason.facts.origin).toBe(origin);
});

test('LangChain gets a provider’s refusal, which is not billed', async () => {
  const { result, bill } = await ask(async (text, self) => {
    const { apiKey, ...configuration } = self.modelClient();
    return (await new ChatOpenAI({ model: 'scripted', apiKey, configuration }).invoke(text)).text;
  }, 'refused');

  expect(result).toContain('The prompt is too long.');
  expect(bill?.calls).toBe(0);
});

test.each(apis)(
  'a durable run repeats no call of the $api API (streamed: $isStreamed)',
  async ({ api, isStreamed }) => {
    const own = keyed(`work${workerCount++}`, { replay: 'strict' });
    const attempts: string[] = [];
    const handler = own.handle(async (text, self, { signal }) => {
      attempts.push(await withAiSdk(api, isStreamed)(text, self));
      if (attempts.length === 1) await new Promise((resolve) => signal.addEventListener('abort', resolve));
      return attempts.join(' ');
    });

    const first = await nodes.start(agent(own.name, handler));
    const calling = user.call(own, 'Rome', { key: 'k' });
    await until(() => attempts.length > 0);
    await first.stop(0);
    await nodes.start(agent(own.name, handler));

    expect(await calling).toBe('It is sunny. It is sunny.');
    expect(provider.calls).toHaveLength(2);
  },
);
