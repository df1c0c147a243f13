/** The mesh as a model, through the official `openai` client for TypeScript. */
import OpenAI from 'openai';
import { beforeAll, expect, test } from 'vitest';
import { offerForAsks, serveWork } from '../../../client.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { startChatTeam } from './chat-team.ts';

const { mesh, carryJobs, atEnd } = useIntegrationMesh();
const user = (content: string) => ({ role: 'user' as const, content });
const signals: AbortSignal[] = [];
let client: OpenAI;

beforeAll(async () => {
  const node = await mesh.start();
  carryJobs();
  client = new OpenAI({ baseURL: `${node.httpUrl}/v1`, apiKey: node.agentToken });
  await startChatTeam({ mesh, atEnd });
  const agent = await mesh.attach(node, 'clerk', [{ text: 'Stamps passports' }]);
  offerForAsks(agent);
  serveWork(agent, {
    async work({ content, attachments: [file], signal }) {
      if (content === 'Fail') throw new Error('out of ink');
      if (content === 'Wait') return new Promise(() => signals.push(signal));
      return `${file?.name}: ${Buffer.from(await agent.blobs.get(file!))}`;
    },
  });
});

test.concurrent('a client streams a team answer and continues the conversation', async () => {
  const messages = [user('Which train and which hotel for Lisbon?')];
  const stream = client.chat.completions.stream({
    model: 'ampmesh',
    messages,
    stream_options: { include_usage: true },
  });
  const steps: string[] = [];
  stream.on('chunk', ({ choices }) =>
    steps.push((choices[0]?.delta as Record<string, string>)?.reasoning_content ?? ''),
  );
  const { choices, usage } = await stream.finalChatCompletion();
  const content = choices[0]!.message.content!;
  expect(choices[0]!.finish_reason).toBe('stop');
  expect(content).toMatch(/Train 41.*Hotel Sol/s);
  expect(steps.join('')).toMatch(/Asking \S+ to write the answer/);
  expect(usage!.total_tokens).toBeGreaterThan(0);
  const next = await client.chat.completions.create({
    model: 'ampmesh',
    messages: [...messages, { role: 'assistant', content }, user('Say it again')],
  });
  expect(next.choices[0]!.message.content).toMatch(/^Again: .*Hotel Sol/s);
});

test.concurrent('one agent is asked by name, with a file', async () => {
  expect((await client.models.list()).data.map(({ id }) => id)).toEqual([
    'ampmesh',
    'ampmesh:vote-auto',
    'ampmesh:vote-3',
    'clerk',
    'hotels',
    'trains',
  ]);
  expect((await client.models.retrieve('clerk')).id).toBe('clerk');
  const file = { filename: 'a.txt', file_data: `data:text/plain;base64,${btoa('tea')}` };
  const { choices } = await client.chat.completions.create({
    model: 'clerk',
    messages: [
      {
        role: 'user',
        content: [
          { type: 'text', text: 'Read' },
          { type: 'file', file },
        ],
      },
    ],
  });
  expect(choices[0]!.message.content).toBe('a.txt: tea');
});

test.concurrent('a failed job is an error, also in a stream', async () => {
  const stream = await client.chat.completions.create({
    model: 'clerk',
    messages: [user('Fail')],
    stream: true,
  });
  await expect(Array.fromAsync(stream)).rejects.toThrow('out of ink');
});

test.concurrent('closing the stream cancels the work', async () => {
  const stream = await client.chat.completions.create({
    model: 'clerk',
    messages: [user('Wait')],
    stream: true,
  });
  await until(() => signals.length > 0);
  stream.controller.abort();
  await until(() => signals[0]!.aborted);
  expect(signals).toHaveLength(1);
});

test.concurrent.each([
  [{ model: 'nobody' }, 404],
  [{ n: 2 }, 400],
  [{ tool_choice: 'required' }, 400],
  [{ response_format: { type: 'json_object' } }, 400],
  [{ messages: [{ role: 'assistant', content: 'Hello' }] }, 400],
  [
    {
      messages: [
        { role: 'user', content: [{ type: 'image_url', image_url: { url: 'https://a.invalid/a.png' } }] },
      ],
    },
    400,
  ],
])('a request with %j gets status %i', async (fields, status) => {
  const request = { model: 'ampmesh', messages: [user('Hello')], ...(fields as object) };
  await expect(client.chat.completions.create(request)).rejects.toMatchObject({ status });
});

test.concurrent('a wrong key is refused', async () => {
  await expect(client.withOptions({ apiKey: 'wrong' }).models.list()).rejects.toBeInstanceOf(
    OpenAI.AuthenticationError,
  );
});
