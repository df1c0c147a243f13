/** Skills over HTTP, from the command line and in workflows, on two real nodes. */

import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import OpenAI from 'openai';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import * as z from 'zod';
import {
  createAgentKey,
  defineAgent,
  defineSkill,
  type RunningAgent,
  runFlow,
  startAgents,
  type Waiting,
} from '../../../client.ts';
import { nodesAsProcesses, until } from '../../harness/nodes.ts';
import { runCommand } from '../../node/permissions/scene.ts';

const state = { name: 'cart', initial: { count: 0 } };
const Count = z.object({ count: z.int() });
const add = defineSkill({ name: 'add', description: 'Adds to a cart', input: Count, output: Count, state });
const chat = defineSkill({
  name: 'chat',
  description: 'Talks about a cart',
  state,
  stream: true,
  live: true,
});
const spell = defineSkill({ name: 'spell', description: 'Spells a word', stream: true });
const audit = defineSkill({ name: 'audit', description: 'Audits the books', audience: ['auditors'] });

/** Stands for an LLM server and an OpenTelemetry collector. */
const received: string[] = [];
const server = createServer(async (request, response) => {
  received.push(`${request.url} ${Buffer.concat(await request.toArray())}`);
  response.setHeader('content-type', 'text/event-stream');
  if (request.url !== '/chat/completions') return void response.end('{}');
  response.write('data: {"choices":[{"delta":{"content":"Hello"}}]}\n\ndata: [DONE]\n\n');
});
const serverUrl = () => `http://127.0.0.1:${(server.address() as AddressInfo).port}`;

const shop = defineAgent({
  name: 'shop',
  skills: [
    add.handle(({ count }, _self, work) => {
      work.state.count += count;
      return work.state;
    }),
    chat.handle(async function* (text, self) {
      yield await (await self.fetch(`${serverUrl()}/llm`, { method: 'POST', body: text })).text();
      yield String((await self.approval('Which size?', { options: ['small', 'large'] })).option);
    }),
    spell.handle((text) => [...text]),
    audit.handle(() => 'fine'),
  ],
});

const draft = defineSkill({ name: 'draft', description: 'Drafts a text', state: { name: 'drafts' } });
const drafter = defineAgent({
  name: 'drafter',
  skills: [
    draft.handle(async (content, self) => {
      const { completions } = new OpenAI({ baseURL: serverUrl(), apiKey: 'unused', fetch: self.fetch }).chat;
      const chunks = await completions.create({
        model: 'm',
        messages: [{ role: 'user', content }],
        stream: true,
      });
      const words = await Array.fromAsync(chunks, ({ choices }) => choices[0]!.delta.content);
      await self.approval('Send it?');
      return words.join('');
    }),
  ],
});

const mesh = nodesAsProcesses();
let worker: RunningAgent;
let token: string;

async function connect() {
  const { agentUrl: url, agentToken } = mesh.nodes[0]!;
  return { nodes: [{ url, token: agentToken }], key: await createAgentKey() };
}

function send(
  path: string,
  body?: string,
  { node = 0, method = body === undefined ? 'GET' : 'POST', headers = {} } = {},
) {
  const init = { method, body: body ?? null, headers: { authorization: `Bearer ${token}`, ...headers } };
  return fetch(`${mesh.nodes[node]!.httpUrl}${path}`, init);
}

beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const flags = ['--otlp-url', serverUrl()];
  const { did } = await mesh.start({ flags });
  await mesh.start({ flags: [...flags, '--operators', did] });

  worker = (
    await startAgents([shop], { connect, stateKey: await createAgentKey(), onWarning: () => undefined })
  )[0]!;

  // A state without an audience refuses issued tokens.
  for (const name of ['cart', 'drafts']) {
    await runCommand(mesh.nodes[0]!, 'queue', 'set', `@state.${name}`, '--open', '--operator');
  }
  const created = await runCommand(
    mesh.nodes[0]!,
    ...'token create --name web --may ask,join,watch --until 1h --json'.split(' '),
  );
  token = JSON.parse(created.text).token;
  await until(async () => (await runCommand(mesh.nodes[1]!, 'token', 'list')).text.includes('web'));
});
afterAll(async () => {
  await worker.stop(0);
  await mesh.stop();
  server.close();
});

test('a request that is repeated through another node acts once, and has a metric and a span', async () => {
  const headers = { 'idempotency-key': 'order-1', traceparent: `00-${'ab'.repeat(16)}-${'cd'.repeat(8)}-01` };
  for (const node of [0, 1]) {
    expect(await (await send('/skills/add?key=ada', '{"count":2}', { node, headers })).json()).toEqual({
      output: { count: 2 },
    });
  }
  expect((await send('/skills/add?key=ada', '{"count":3}', { headers })).status).toBe(409);

  const metrics = await Promise.all(
    [0, 1].map(async (node) => (await send('/metrics', undefined, { node })).text()),
  );
  expect(metrics.join()).toMatch(/ampmesh_calls_total\{skill="add",end="ok".*\} 1\n/);
  await until(() => received.some((text) => text.includes('call add')));
});

test('a stream outlives its client, and is approved and followed through another node', async () => {
  const headers = { accept: 'text/event-stream' };
  let events = '';
  for await (const chunk of (await send('/skills/chat?key=bob', 'Hello', { headers })).body!) {
    events += Buffer.from(chunk);
    if (events.includes('event: waiting')) break;
  }
  const [{ id }, item, { approvals }] = [...events.matchAll(/^data: (.*)/gm)].map(([, data]) =>
    JSON.parse(data!),
  );
  expect(item).toBe('{}');

  const followed = await send(`/skills/chat/calls/${id}`, undefined, { node: 1, headers });
  expect(
    await runCommand(mesh.nodes[1]!, 'approvals', 'approve', approvals[0].id, '--option', 'large'),
  ).toMatchObject({ code: 0 });
  expect((await followed.text()).match(/(?<=event: (item|done)\ndata: ).*/g)).toEqual([
    '"{}"',
    '"large"',
    '{}',
  ]);
  expect(received.filter((text) => text.startsWith('/llm'))).toEqual(['/llm Hello']);

  const other = { authorization: `Bearer ${mesh.nodes[0]!.agentToken}` };
  expect((await send(`/skills/chat/calls/${id}`, undefined, { headers: other })).status).toBe(404);
});

test('a call that an LLM chose waits for a person, until it is cancelled', async () => {
  const stored = await send('/skills/add?key=eve&chooser=llm', '{"count":1}', {
    headers: { prefer: 'respond-async' },
  });
  const isListed = async () => (await runCommand(mesh.nodes[1]!, 'approvals')).text.includes('shop/add');
  expect(stored.status).toBe(202);
  await until(isListed);
  await expect(worker.agent.askNode({ type: 'queue', do: 'approvals' })).resolves.toMatchObject({
    items: [],
  });

  expect((await send(stored.headers.get('location')!, undefined, { method: 'DELETE' })).status).toBe(204);
  expect(await isListed()).toBe(false);
});

test.each([
  ['/skills/add', '{"count":1}', 400],
  ['/skills/add?key=a', '{"cuont":1}', 400],
  ['/skills/add?key=a', '{', 400],
  ['/skills/add?key=a&dealyMs=1', '{"count":1}', 400],
  ['/skills/spell?key=a', '', 400],
  ['/skills/audit', '', 403],
  ['/skills/missing', '', 404],
])('POST %s with %j has the status %i', async (path, body, status) => {
  const response = await send(path, body);
  expect(response.status, await response.text()).toBe(status);
});

test('a skill without state is called too, and OpenAPI describes all', async () => {
  expect(await (await send('/skills/spell', 'ab')).json()).toEqual({ items: ['a', 'b'] });
  expect((await send('/skills/spell', 'ab', { headers: { authorization: '' } })).status).toBe(401);

  const { paths, components } = await (await send('/skills', undefined, { node: 1 })).json();
  expect(Object.keys(paths).filter((path) => !path.includes('calls'))).toEqual(
    ['add', 'audit', 'chat', 'spell'].map((name) => `/skills/${name}`),
  );
  expect(components.schemas['add.input'].required).toEqual(['count']);
});

test('the command line and a workflow call skills', async () => {
  const call = ['tools', 'call', 'add', '{"count":4}', '--key', 'kim', '--idempotency-key', 'a'];
  for (const node of mesh.nodes) {
    expect(JSON.parse((await runCommand(node, ...call)).text)).toEqual({ count: 4 });
  }

  const steps = {
    first: { call: 'add', key: 'kim', input: { count: 2 } },
    second: { call: 'add', key: 'kim', input: { count: '{{first.count}}' } },
    third: { call: 'spell', input: '={{second.count}}' },
  };
  expect(await runFlow(await mesh.attach(1, 'runner'), { steps })).toMatchObject({
    output: { items: ['=', '1', '2'] },
  });
});

test('a stream that OpenAI’s client has left after its last event is replayed whole', async () => {
  const onWaiting = ({ approvals }: Waiting) =>
    fetch(`${mesh.nodes[0]!.httpUrl}/approvals/${approvals[0]!.id}`, {
      method: 'POST',
      headers: { authorization: `Bearer ${mesh.nodes[0]!.token}`, 'content-type': 'application/json' },
      body: '{"verdict":"approve"}',
    });
  const [writer] = await startAgents([drafter], { connect, stateKey: await createAgentKey() });
  onTestFinished(() => writer!.stop(0));

  expect(await writer!.call(draft, 'Greet', { key: 'ada', onWaiting })).toBe('Hello');
  expect(received.filter((line) => line.startsWith('/chat/completions'))).toHaveLength(1);
});
