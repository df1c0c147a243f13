/** AG-UI's own client, which refuses a malformed stream, talks to skills over a real node's HTTP route. */
import { randomUUID } from 'node:crypto';
import { HttpAgent, type ResumeEntry } from '@ag-ui/client';
import { EventSchemas } from '@ag-ui/core/schemas';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { generateText, stepCountIs } from 'ai';
import { beforeAll, beforeEach, describe, expect, test } from 'vitest';
import * as z from 'zod';
import { defineSkill, type Self, type SkillWork } from '../../../index.ts';
import { until } from '../../harness/nodes.ts';
import { useRealNodes } from './real-nodes.ts';
import { agent, keyed, skill, streamSkill } from './rig.ts';

type Json = ReturnType<typeof JSON.parse>;

const nodes = useRealNodes();
const { scene } = nodes;
const usersFrom = ['web'];
const chat = keyed('chat', { usersFrom });
const quick = skill('quick', { usersFrom });
const stored = keyed('stored', { usersFrom });
const live = skill('live', { usersFrom });
const hang = skill('hang');
const letters = streamSkill('letters');
const input = z.object({ bags: z.int() });
const typed = defineSkill({
  name: 'typed',
  description: 'Weighs bags',
  input,
  output: z.object({ kg: z.int() }),
});

const log: string[] = [];

async function book(_: string, self: Self, { user, partial }: SkillWork): Promise<string> {
  log.push('begins');
  partial('Booking');
  const seat = await self.askUser('Which seat?', { schema: z.string().length(3) });
  partial('Booking done');
  log.push(`books ${seat} for ${user}`);
  return `${user} sits in ${seat}`;
}

/** The text names the skill that it calls. */
function relay(text: string, self: Self, { key }: SkillWork): Promise<string> | string {
  if (text === 'stored') return self.call(stored, text, { key: key ?? randomUUID() });
  if (text === 'twice') return Promise.all([self.call(live, text), self.call(live, text)]).then(String);
  if (text === 'fail') throw new Error('sold out');
  return text === 'live' || text === 'hang' ? self.call(text === 'live' ? live : hang, text) : `echo ${text}`;
}

beforeAll(async () => {
  await scene.start(1, ['web', 'other']);
  const hanging = hang.handle(async (_, __, { signal }) => {
    log.push('hangs');
    await new Promise((resolve) => signal.addEventListener('abort', resolve));
    return String(log.push('is cancelled'));
  });
  const spelling = letters.handle(async function* (text) {
    yield* text;
  });
  const showing = skill('show').handle((text, _, { partial }) => {
    partial(text);
    return text;
  });

  const redoing = skill('redo').handle(async (_, self, { partial }) => {
    partial('The price is 90.');
    await self.sleep(100);
    partial('It costs 120.');
    return 'It costs 120.';
  });
  // The model gives each of its calls the same id.
  const call = { id: 'call_0', type: 'function', function: { name: 'pay', arguments: '{}' } };
  const choices = [
    { index: 0, finish_reason: 'tool_calls', message: { role: 'assistant', tool_calls: [call] } },
  ];
  await nodes.shareProvider((_, response) =>
    response.end(JSON.stringify({ data: [{ id: 'scripted' }], choices })),
  );
  const paying = skill('pay').handle(async (prompt, self) => {
    const model = createOpenAICompatible({ name: 'mesh', ...self.modelClient({ show: true }) })('scripted');
    const pay = { inputSchema: z.object({}), execute: () => log.push('pays') };
    await generateText({ model, prompt, tools: { pay }, stopWhen: stepCountIs(2) });
    return 'Paid.';
  });

  await nodes.start(agent('concierge', [chat.handle(relay), quick.handle(relay), showing, redoing, paying]));
  await nodes.start(
    agent('booker', [
      stored.handle(book),
      live.handle(book),
      hanging,
      spelling,
      typed.handle(({ bags }) => ({ kg: 20 * bags })),
    ]),
  );
});
beforeEach(() => void log.splice(0));

function openThread(name: string, user = 'ada', threadId: string = randomUUID(), token = scene.tokens.web!) {
  const url = `${scene.mesh.nodes[0]!.httpUrl}/skills/${name}?protocol=ag-ui&user=${user}`;
  const client = new HttpAgent({ url, threadId, headers: { authorization: `Bearer ${token}` } });
  const events: Json[] = [];
  let messageId = '';

  /** Resolves with the run's last event. */
  async function run(terms: { resume?: ResumeEntry[]; forwardedProps?: object } = {}): Promise<Json> {
    await client.runAgent(terms, { onEvent: ({ event }) => void events.push(EventSchemas.parse(event)) });
    return events.at(-1);
  }

  function say(content: string, id: string = randomUUID(), forwardedProps = {}): Promise<Json> {
    messageId = id;
    client.addMessage({ id, role: 'user', content });
    const resume = client.pendingInterrupts.map(
      ({ id }): ResumeEntry => ({ interruptId: id, status: 'cancelled' }),
    );
    return run({ forwardedProps, resume });
  }

  return {
    client,
    events,
    say,
    run,
    get messageId() {
      return messageId;
    },
    answer: (payload: unknown) =>
      run({
        resume: client.pendingInterrupts.map(({ id }) => ({ interruptId: id, status: 'resolved', payload })),
      }),
    async stop(id = messageId): Promise<number> {
      const route = `DELETE /skills/${name}/calls/${id}?protocol=ag-ui&user=${user}&key=${threadId}`;
      return (await scene.call(0, route, undefined, { token })).status;
    },
  };
}

const listTexts = ({ messages }: HttpAgent) =>
  messages.flatMap((message) =>
    message.role === 'assistant' ? `${message.subagentRunId ? 'nested' : 'own'}: ${message.content}` : [],
  );

describe.each([
  { root: 'chat', asker: 'stored' },
  { root: 'chat', asker: 'live' },
  { root: 'quick', asker: 'stored' },
  { root: 'quick', asker: 'live' },
])('the skill $root, above the skill $asker', ({ root, asker }) => {
  test('asks with an interrupt, refuses a wrong answer, and ends with a message', async () => {
    const thread = openThread(root);
    const first = await thread.say(asker);
    expect(first.outcome.interrupts).toMatchObject([
      { message: 'Which seat?', responseSchema: { type: 'string' }, metadata: { from: 'booker' } },
    ]);
    expect(await scene.operate(0, 'GET /approvals')).toEqual([]);

    const second = await thread.answer('window');
    expect(second.outcome.interrupts[0].metadata.refusal).toContain('The answer');
    expect((await thread.answer('12A')).result).toBe('ada sits in 12A');
    expect(listTexts(thread.client).slice(-2)).toEqual(['nested: Booking done', 'own: ada sits in 12A']);

    // Only a durable run below durable runs waits without a process.
    const isSuspended = root === 'chat' && asker === 'stored';
    expect(log.filter((line) => line === 'begins')).toHaveLength(isSuspended ? 3 : 1);
  });

  test('lets no other user and no other token see, answer or stop the turn', async () => {
    const ada = openThread(root);
    const [question] = (await ada.say(asker)).outcome.interrupts;
    const resume: ResumeEntry[] = [{ interruptId: question.id, status: 'resolved', payload: '99Z' }];

    const { threadId } = ada.client;
    for (const intruder of [
      openThread(root, 'bob', threadId),
      openThread(root, 'ada', threadId, scene.tokens.other),
    ]) {
      expect(await intruder.stop(ada.messageId)).toBe(404);
      intruder.client.addMessage({ id: ada.messageId, role: 'user', content: 'hello' });
      await Promise.allSettled([intruder.run({ resume })]);
      expect(JSON.stringify(intruder.events)).not.toMatch(/seat|Booking/);
    }

    expect((await ada.answer('12A')).result).toBe('ada sits in 12A');
  });

  test.each(['a stop', 'a new message'])('books nothing after %s during the question', async (end) => {
    const thread = openThread(root);
    const [question] = (await thread.say(asker)).outcome.interrupts;
    const late = openThread(root, 'ada', thread.client.threadId);
    late.client.addMessage({ id: thread.messageId, role: 'user', content: asker });

    if (end === 'a stop') expect(await thread.stop()).toBe(204);
    expect((await thread.say('hello')).result).toBe('echo hello');
    await Promise.allSettled([
      late.run({ resume: [{ interruptId: question.id, status: 'resolved', payload: '12A' }] }),
    ]);

    expect((await thread.say('again')).result).toBe('echo again');
    expect(log).toEqual(['begins']);
  });
});

test.each(['chat', 'quick'])('a client that leaves stops the nested work of %s', async (root) => {
  const thread = openThread(root);
  const saying = Promise.allSettled([thread.say('hang')]);
  await until(() => log.includes('hangs'));
  thread.client.abortRun();

  await saying;
  await until(() => log.includes('is cancelled'));
  expect((await thread.say('hello')).result).toBe('echo hello');
});

test('a stop ends the open response as cancelled', async () => {
  const thread = openThread('chat');
  const saying = thread.say('hang');
  await until(() => log.includes('hangs'));

  expect(await thread.stop()).toBe(204);
  expect((await saying).outcome).toEqual({ type: 'cancelled' });
  await until(() => log.includes('is cancelled'));
});

test('an interrupt that is cancelled declines its question', async () => {
  const thread = openThread('chat');
  const [{ id }] = (await thread.say('stored')).outcome.interrupts;
  expect((await thread.run({ resume: [{ interruptId: id, status: 'cancelled' }] })).result).toBe(
    'ada sits in undefined',
  );
});

test('two questions at once are answered', async () => {
  const thread = openThread('quick');
  let end = await thread.say('twice');
  while (end.outcome?.type === 'interrupt') end = await thread.answer('12A');
  expect(end.result).toBe('ada sits in 12A,ada sits in 12A');
});

test('a repeated message gets the stored result, and a failure is a RUN_ERROR', async () => {
  const thread = openThread('chat');
  await thread.say('live');
  await thread.answer('12A');

  const again = openThread('chat', 'ada', thread.client.threadId);
  expect((await again.say('live', thread.messageId)).result).toBe('ada sits in 12A');
  expect(log).toEqual(['begins', 'books 12A for ada']);
  expect(await again.say('fail')).toMatchObject({
    type: 'RUN_ERROR',
    code: 'AMP-1407',
    message: expect.stringContaining('sold out'),
  });
});

test.each([
  { name: 'show', texts: ['own: abc'], result: 'abc' },
  { name: 'letters', texts: ['own: abc'], result: ['a', 'b', 'c'] },
  { name: 'typed', texts: [], result: { kg: 40 } },
])('the skill $name shows its output once', async ({ name, texts, result }) => {
  const thread = openThread(name);
  expect((await thread.say('abc', undefined, { input: { bags: 2 } })).result).toEqual(result);
  expect(listTexts(thread.client)).toEqual(texts);
});

test.each([
  { route: 'POST /skills/chat?protocol=ag-ui', body: { messages: 'hello' }, status: 400 },
  {
    route: 'POST /skills/chat?protocol=ag-ui',
    body: { threadId: 't', runId: 'r', messages: [] },
    status: 400,
  },
  { route: 'POST /skills/chat?protocol=ag-ui&user=a/b', body: {}, status: 400 },
  { route: 'GET /skills/chat?protocol=ag-ui', body: undefined, status: 400 },
  { route: 'POST /skills/chat?key=k&user=ada', body: '"hello"', status: 200 },
  { route: 'POST /skills/chat?key=k', body: '"hello"', status: 403 },
])('$route answers $status', async ({ route, body, status }) => {
  expect((await scene.call(0, route, body, { token: scene.tokens.web! })).status).toBe(status);
});

test('a run states its version, skips an attachment, and takes null for a field that is not set', async () => {
  const image = {
    type: 'image',
    source: { type: 'data', mimeType: 'image/png', value: 'A'.repeat(4_500_000) },
  };
  const photo = (id: string) => ({
    id,
    role: 'user',
    name: null,
    content: [{ type: 'text', text: id }, image],
  });
  const body = { threadId: 't'.repeat(200), runId: 'r', resume: null, messages: [photo('a'), photo('b')] };

  const route = 'POST /skills/chat?protocol=ag-ui&user=ada';
  const events = await (await scene.call(0, route, body, { token: scene.tokens.web! })).text();
  expect(events).toMatch(/"RUN_STARTED".*"protocolVersion":"1.0"[\s\S]*"result":"echo b"/);
});

test('a text that `partial` replaces leaves the transcript', async () => {
  const thread = openThread('redo');
  await thread.say('Price?');
  expect(listTexts(thread.client)).toEqual(['own: It costs 120.']);
});

test('each tool call has an id of its own and a result, also in the last step', async () => {
  const thread = openThread('pay');
  await thread.say('Pay twice');

  const { messages } = thread.client;
  const ids = messages
    .flatMap((message) => (message.role === 'assistant' ? (message.toolCalls ?? []) : []))
    .map(({ id }) => id);
  const results = messages.filter((message) => message.role === 'tool');
  expect(new Set(ids).size).toBe(2);
  expect(results).toMatchObject([
    { toolCallId: ids[0], content: '1' },
    { toolCallId: ids[1], content: '' },
  ]);

  thread.client.addMessage({ id: 'own', role: 'tool', toolCallId: ids[1]!, content: 'No such tool' });
  expect((await thread.run()).result).toBe('Paid.');
  expect([log, listTexts(thread.client).filter((text) => text.includes('Paid.'))]).toEqual([
    ['pays', 'pays'],
    ['own: Paid.'],
  ]);
});

test.each(['stored', 'live'])(
  'a turn of the skill %s continues after its node has restarted',
  async (asker) => {
    const thread = openThread('chat');
    await thread.say(asker);

    const port = Number(new URL(scene.mesh.nodes[0]!.httpUrl).port);
    await scene.mesh.nodes[0]!.stop();
    await scene.mesh.restart(0, { port });
    await until(async () => (await scene.call(0, 'GET /skills/chat')).ok);

    expect((await thread.answer('12A')).result).toBe('ada sits in 12A');
  },
);
