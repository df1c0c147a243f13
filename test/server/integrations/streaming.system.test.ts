/** Every programmatic interface shows an answer while a model on another node writes it. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { generateText } from 'ai';
import OpenAI from 'openai';
import { afterAll, beforeAll, beforeEach, expect, test } from 'vitest';
import { downloadDocument } from '../../../apps/documents/client/index.ts';
import { ask, composeAnswer, offerForAsks, serveWork } from '../../../client.ts';
import { runDetachedWork } from '../../../server/job-runner.ts';
import { correctionMark } from '../../../server/openai/chat-request.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { until } from '../../harness/nodes.ts';
import { type ChatScene, startChatScene, twoOwnerQuestion } from '../../web/chat-scene.ts';
import { answerFromSources } from '../../web/company-model.ts';
import { listStreamers } from './streamers.ts';

const user = (content: string) => ({ role: 'user' as const, content });
const deposit = 'How big is the deposit in the lease?';
let scene: ChatScene;
let client: OpenAI;
let stopRunner: () => Promise<void>;

beforeAll(async () => {
  scene = await startChatScene();
  stopRunner = runDetachedWork(scene.mesh.nodes[1]!);
  client = new OpenAI({ baseURL: `${scene.node.httpUrl}/v1`, apiKey: scene.node.agentToken });
});
beforeEach(() => void Object.assign(scene.script, { tokenMs: 0, reply: undefined }));
afterAll(async () => {
  await stopRunner?.();
  await scene?.stop();
});

test.each(['library', 'openai', 'mcp', 'a2a', 'python'] as const)(
  '%s shows text before the model has finished, and ends with the outcome',
  async (name) => {
    scene.script.tokenMs = 125;
    const shown = Promise.withResolvers<void>();
    scene.script.reply = (prompt) => {
      const reply = answerFromSources(prompt);
      const isAnswer = reply.tool === undefined && !reply.text.startsWith('{');
      return isAnswer ? { ...reply, heldUntil: shown.promise } : reply;
    };
    let wasWriting: boolean | undefined;
    const { outcome, text } = await listStreamers(scene)[name](deposit, () => {
      wasWriting ??= scene.models.calls.at(-1)!.endedAtMs === undefined;
      shown.resolve();
    });
    expect({ wasWriting, outcome, text }).toEqual({
      wasWriting: true,
      outcome: 'answered',
      text: expect.stringMatching(/13,500[\s\S]*Sources: \[1\] legal: lease.pdf/),
    });
  },
);

test('a question names its steps, and can be limited to some folders', async () => {
  const lines: string[] = [];
  const whole = await ask(scene.watcher, { query: twoOwnerQuestion, onActivity: (line) => lines.push(line) });
  expect(composeAnswer(whole).text).toContain('Garrick Hulme');
  expect(lines).toEqual(
    expect.arrayContaining([expect.stringMatching(/^Reading page \d of accident-report.pdf$/)]),
  );
  const search = {
    name: 'search_documents',
    arguments: '{"query":"Tobin Wrayford reports to","owner":"people"}',
  };
  scene.script.reply = ({ tools, results }) =>
    tools.length > 0 && results.length === 0 ? { text: '', tool: search } : undefined;
  const before = scene.models.calls.length;
  await ask(scene.watcher, { query: twoOwnerQuestion, folders: ['operations'] });
  const prompts = JSON.stringify(scene.models.calls.slice(before));
  expect([prompts.includes('accident-report'), prompts.includes('directory.md')]).toEqual([true, false]);
  await expect(ask(scene.watcher, { query: deposit, folders: ['nobody'] })).rejects.toMatchObject({
    code: 'AMP-1502',
  });
});

test('only an owner with share: files sends an original, whole and logged once', async () => {
  const folder = writeFiles(join(scene.mesh.folder, 'large'), {
    'a.md': 'Größe. '.repeat(30_000),
    '.env': 'key',
  });
  const open = await scene.share('large', 1, { folder, share: 'files' });
  const logged: string[] = [];
  open.source.onAccess = ({ action }) => void logged.push(action);
  const owner = open.agent.did;
  expect(Buffer.from(await downloadDocument(scene.watcher, { owner, file: 'a.md' }))).toEqual(
    readFileSync(join(folder, 'a.md')),
  );
  expect(logged).toEqual(['download']);
  await expect(downloadDocument(scene.watcher, { owner, file: '.env' })).rejects.toThrow('no readable file');
  const notes = writeFiles(join(scene.mesh.folder, 'notes'), { 'b.md': 'A note.' });
  for (const [name, knowledge, reason] of [
    ['plain', {}, 'not the original'],
    ['closed', { share: 'files', with: ['nobody'] }, 'no owner has such'],
  ] as const) {
    const { agent } = await scene.share(name, 1, { folder: notes, ...knowledge });
    await expect(downloadDocument(scene.watcher, { owner: agent.did, file: 'b.md' })).rejects.toThrow(reason);
  }
});

test('a stream appends a correction, which the next request does not pass on', async () => {
  scene.script.reply = (prompt) =>
    prompt.results.length > 0 && !prompt.text.includes('Code checked')
      ? { text: 'The deposit is 99,999 [1].', tokenMs: 100 }
      : undefined;
  const stream = client.chat.completions.stream({ model: 'ampmesh', messages: [user(deposit)] });
  const content = (await stream.finalContent())!;
  expect(content.split(correctionMark)).toEqual([
    'The deposit is 99,999 [1].',
    expect.stringContaining('13,500'),
  ]);
  scene.script.reply = undefined;
  await client.chat.completions.create({
    model: 'ampmesh',
    messages: [user(deposit), { role: 'assistant', content }, user('Who fixes the roof?')],
  });
  expect(scene.models.calls.at(-1)!.prompt.text).not.toContain('99,999');
});

test('a stopped draft from a private folder stays private when the client sends it back', async () => {
  const folder = writeFiles(join(scene.mesh.folder, 'payroll'), {
    'pay.md': 'The salary of Ida Berg is zq91000 euros.',
  });
  const dana = client.withOptions({ apiKey: (await scene.addPerson('dana')).token });
  await scene.share('payroll', 1, { folder, with: ['dana'] });
  const text = `Ida Berg gets zq91000 euros [1]. ${'And so on. '.repeat(500)}`;
  scene.script.reply = (prompt) => (prompt.text.includes('{"plan"') ? undefined : { text, tokenMs: 50 });
  const messages = [user('What is the salary of Ida Berg?')];
  let draft = '';
  for await (const chunk of await dana.chat.completions.create({
    model: 'ampmesh',
    messages,
    stream: true,
  })) {
    draft += chunk.choices[0]!.delta.content ?? '';
    if (draft.includes('euros')) break;
  }
  const title = dana.chat.completions.create({
    model: 'ampmesh',
    messages: [user(`Find a title: ${draft}`)],
  });
  await expect(title).rejects.toMatchObject({ status: 400 });
  await until(() => scene.models.calls.at(-1)!.isAbandoned);
});

test('a retry after a timeout attaches to the first job, and asking again runs a new one', async () => {
  let answerCount = 0;
  let requestCount = 0;
  scene.script.reply = (prompt) => {
    const reply = answerFromSources(prompt);
    if (reply.tool === undefined && !reply.text.startsWith('{')) answerCount += 1;
    return { ...reply, tokenMs: answerCount === 1 ? 200 : 0 };
  };
  const request = { model: 'ampmesh', messages: [user(deposit)] };
  const impatient = client.withOptions({
    // Only the first attempt times out, however slow the machine is.
    fetch: (url, init) => {
      const stop = new AbortController();
      if (requestCount++ === 0) void until(() => answerCount > 0).then(() => stop.abort());
      return fetch(url, { ...init, signal: stop.signal });
    },
  });
  expect((await impatient.chat.completions.create(request)).choices[0]!.message.content).toContain('13,500');
  expect([requestCount, answerCount]).toEqual([2, 1]);
  await client.chat.completions.create(request);
  expect(answerCount).toBe(2);
});

test('the retries of the AI SDK do not run a failing program again', async () => {
  const clerk = await scene.mesh.attach(0, 'clerk', [{ text: 'Stamps passports' }]);
  let runCount = 0;
  let requestCount = 0;
  offerForAsks(clerk);
  serveWork(clerk, { work: () => Promise.reject(new Error(`out of ink ${++runCount}`)) });
  const provider = createOpenAICompatible({
    name: 'mesh',
    baseURL: client.baseURL,
    apiKey: scene.node.agentToken,
    fetch: (url, init) => fetch(url, init).finally(() => requestCount++),
  });
  await expect(generateText({ model: provider('clerk'), prompt: 'Stamp it' })).rejects.toThrow(
    'out of ink 1',
  );
  expect([requestCount, runCount]).toEqual([3, 1]);
  clerk.close();
});

test('a question that the documents do not answer ends with "length", as in release 0.3.0', async () => {
  scene.script.reply = ({ text }) =>
    text.includes('{"plan"')
      ? undefined
      : { text: 'The lease does not say.\nMISSING: the colour of the door' };
  const reply = await client.chat.completions.create({
    model: 'ampmesh',
    messages: [user('Which colour has the door in the lease?')],
  });
  scene.script.reply = undefined;
  expect(reply).toMatchObject({ outcome: 'not-found', choices: [{ finish_reason: 'length' }] });
  expect(reply.choices[0]!.message.content).toMatch(/Still open:\n- .*colour of the door/);
});

test('a greeting, a long chat and a file without text are ordinary requests', async () => {
  const create = async (messages: OpenAI.ChatCompletionMessageParam[]) =>
    (await client.chat.completions.create({ model: 'ampmesh', messages })).choices[0]!;
  const earlier = Array.from({ length: 24 }, (_, at) => ({
    role: at % 2 ? ('assistant' as const) : ('user' as const),
    content: at % 2 ? 'Words of an earlier answer. '.repeat(200) : 'And the lease?',
  }));
  const file = { filename: 'a.txt', file_data: `data:text/plain;base64,${btoa('Green tea')}` };
  const answers = [
    await create([...earlier, user(deposit)]),
    await create([{ role: 'user', content: [{ type: 'file', file }] }]),
  ];
  // A weak model does not say that a greeting needs no source.
  scene.script.reply = ({ text }) => (text.includes('{"plan"') ? undefined : { text: 'Hello!' });
  answers.push(await create([user('hi')]));
  expect(answers.map(({ finish_reason, message }) => [finish_reason, message.content])).toEqual(
    [/13,500[\s\S]*first \d+ messages/, /Green tea/, /^Hello!/].map((text) => [
      'stop',
      expect.stringMatching(text),
    ]),
  );
  expect(JSON.stringify(answers)).not.toContain('incomplete');
  await expect(client.withOptions({ apiKey: 'wrong' }).models.list()).rejects.toMatchObject({
    status: 401,
    code: 'invalid_api_key',
  });
});
