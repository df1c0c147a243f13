/** The A2A endpoint by the SDK's client and by hand, and an outside A2A agent as a member. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { AgentCard, SendMessageRequest, StreamResponse, Task, TaskStatusUpdateEvent } from '@a2a-js/sdk';
import { ClientFactory, JsonRpcTransportFactory, RestTransportFactory } from '@a2a-js/sdk/client';
import { AgentEvent, type AgentExecutor, DefaultRequestHandler, InMemoryTaskStore } from '@a2a-js/sdk/server';
import { jsonRpcHandler, UserBuilder } from '@a2a-js/sdk/server/express';
import express from 'express';
import { beforeAll, expect, test, vi } from 'vitest';
import { runKind } from '../../../apps/host/run-kind.ts';
import { memberWay } from '../../../apps/launch/adapters/member-flags.ts';
import {
  type Agent,
  callForProposals,
  connectAgent,
  createAgentKey,
  type Delivered,
  offerForAsks,
  requestTask,
  serveWork,
} from '../../../client.ts';
import { isLong, untilAble, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';

const { mesh, home, serve, atEnd, restart } = useIntegrationMesh();
const node = () => mesh.nodes[0]!;
const heard: Delivered[] = [];
const pushed: { authorization: unknown; body: unknown }[] = [];
const base = '/a2a/agents/tailor';
let tailor: Agent;
let webhook: string;
let unlisted: string;
let unlistedCalls = 0;

async function call(path: string, body?: object | string, more: Record<string, string> = {}) {
  const headers = {
    authorization: `Bearer ${node().agentToken}`,
    'content-type': 'application/json',
    ...more,
  };
  const sent =
    body === undefined
      ? {}
      : { method: 'POST', body: typeof body === 'string' ? body : JSON.stringify(body) };
  const response = await fetch(new URL(path, node().httpUrl), { headers, ...sent });
  return {
    status: response.status,
    type: response.headers.get('content-type'),
    body: JSON.parse(await response.text()),
  };
}

const saying = (text: string, more = {}) => ({
  message: { messageId: 'm', role: 'ROLE_USER', parts: [{ text }], ...more },
});
const send = async (request: object, to = base) => (await call(`${to}/message:send`, request)).body.task;
const rpc = async (method: string, params: object, headers = {}) =>
  (await call(base, { jsonrpc: '2.0', id: 1, method, params }, headers)).body;

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', home.AMPMESH_HOME);
  unlisted = await serve((_, response) => response.end(String(++unlistedCalls)));
  let callCount = 0;
  webhook = await serve(async (request, response) => {
    if (callCount++ === 0) return void response.writeHead(307, { location: unlisted }).end();
    pushed.push({ authorization: request.headers.authorization, body: await json(request) });
    response.end();
  });
  tailor = await mesh.attach(await mesh.start({ webhooks: [new URL(webhook).host] }), 'tailor', [
    { text: 'Sews coats' },
  ]);
  tailor.on('message', async (message) => {
    heard.push(message);
    if (message.type !== 'award' && message.type !== 'answer') return;
    const { from: to, id: parent, thread, content, attachments } = message;
    const head = { to, task: thread!, fencing: 1 };
    if (content === 'A coat') return tailor.send({ type: 'question', to, parent, content: 'Which colour?' });
    if (content === 'Hello') return tailor.send({ type: 'answer', to, parent, content: 'Good day' });
    if (content === 'failure' || content === 'decline') {
      return tailor.send({ type: content, ...head, reason: 'no cloth' });
    }
    await tailor.send({ type: 'partial', ...head, index: 0, content: 'Cut' });
    return tailor.send({ type: 'result', ...head, content: { sewn: content }, attachments });
  });
});

test('cards show what agents announce now', async () => {
  const skills = async (at: string) => (await call(`${at}/.well-known/agent-card.json`)).body.skills;
  await mesh.attach(0, 'baker', [{ text: 'Bakes bread' }]);
  await until(async () => (await skills('')).length === 2);
  expect(await skills(base)).toMatchObject([{ description: 'Sews coats', tags: ['tailor'] }]);
  expect((await call('/a2a/agents/nobody/.well-known/agent-card.json')).status).toBe(404);
});

test.each([JsonRpcTransportFactory, RestTransportFactory])(
  'a stream brings the task, its parts and its end: %#',
  async (Transport) => {
    const card = AgentCard.fromJSON((await call(`${base}/.well-known/agent-card.json`)).body);
    const client = await new ClientFactory({ transports: [new Transport()] }).createFromAgentCard(card);
    const serviceParameters = { authorization: `Bearer ${node().agentToken}` };
    const stream = client.sendMessageStream(SendMessageRequest.fromJSON(saying('A hat')), {
      serviceParameters,
    });
    const authors = [{ did: tailor.did, name: 'tailor' }];
    const events: unknown[] = [];
    for await (const event of stream) events.push(StreamResponse.toJSON(event));
    expect(events).toMatchObject([
      { task: { status: { state: 'TASK_STATE_SUBMITTED' } } },
      { statusUpdate: { status: { state: 'TASK_STATE_WORKING' } } },
      { artifactUpdate: { artifact: { parts: [{ text: 'Cut' }] } } },
      {
        artifactUpdate: {
          lastChunk: true,
          artifact: { parts: [{ data: { sewn: 'A hat' } }], metadata: { authors } },
        },
      },
      { statusUpdate: { status: { state: 'TASK_STATE_COMPLETED' } } },
    ]);
  },
);

test('an agent may answer in words, fail or decline, and files of megabytes go both ways', async () => {
  expect((await rpc('SendMessage', saying('Hello'))).result.message.parts).toEqual([{ text: 'Good day' }]);
  expect((await send(saying('failure'))).status).toMatchObject({
    state: 'TASK_STATE_FAILED',
    message: { parts: [{ text: 'no cloth' }] },
  });
  expect((await send(saying('decline'))).status.state).toBe('TASK_STATE_REJECTED');
  const raw = btoa(JSON.stringify('x'.repeat(3_000_000)));
  const { artifacts } = await send(
    saying('', { parts: [{ text: 'Like this' }, { raw, filename: 'cut.json' }] }),
  );
  expect((await call(artifacts[0].parts[1].url)).body).toHaveLength(3_000_000);
});

test('a question pauses the task; its changes are pushed in order, to listed hosts only', async () => {
  const { id: taskId, status } = await send(saying('A coat'));
  expect(status.state).toBe('TASK_STATE_INPUT_REQUIRED');
  const authentication = { scheme: 'Bearer', credentials: 'for-the-hook' };
  const create = (url: string) =>
    rpc('CreateTaskPushNotificationConfig', { taskId, id: 'hook', url, authentication });
  expect((await create(unlisted)).error.code).toBe(-32602);
  expect((await create(webhook)).result.url).toBe(webhook);
  expect((await send(saying('Green', { taskId }))).history).toHaveLength(3);
  await until(() => pushed.length === 3);
  expect(pushed).toMatchObject([
    {
      authorization: 'Bearer for-the-hook',
      body: { statusUpdate: { status: { state: 'TASK_STATE_WORKING' } } },
    },
    { body: { artifactUpdate: { artifact: { parts: [{ data: { sewn: 'Green' } }] } } } },
    { body: { statusUpdate: { status: { state: 'TASK_STATE_COMPLETED' } } } },
  ]);
  expect(unlistedCalls).toBe(0);
  await rpc('DeleteTaskPushNotificationConfig', { taskId, id: 'hook' });
  expect((await rpc('GetTaskPushNotificationConfig', { taskId, id: 'hook' })).error.code).toBe(-32001);
});

test('only a task’s token and agent can access it, and cancelling reaches the agent and each subscriber', async () => {
  const { id } = await send(saying('A coat'));
  expect((await rpc('GetTask', { id }, { authorization: `Bearer ${node().token}` })).error.code).toBe(-32001);
  const other = await mesh.attach(0, 'other');
  const delivered = new Promise((resolve) =>
    other.on('receipt', ({ level }) => level === 'delivered' && resolve(level)),
  );
  await other.send({ type: 'result', to: heard.at(-1)!.from, task: id, fencing: 1, content: 'Not mine' });
  await delivered;
  const headers = { authorization: `Bearer ${node().agentToken}` };
  const streams = await Promise.all(
    [1, 2].map(() => fetch(`${node().httpUrl}${base}/tasks/${id}:subscribe`, { headers })),
  );
  expect((await rpc('CancelTask', { id })).result.status.state).toBe('TASK_STATE_CANCELED');
  for (const stream of streams) expect(await stream.text()).toMatch(/INPUT_REQUIRED[\s\S]*CANCELED/);
  await until(() => heard.some((message) => message.type === 'cancel' && message.task === id));
});

test('lists come in pages, and mistakes get the codes and media types of the specification', async () => {
  const { id } = await send(saying('One', { contextId: 'pair' }));
  await send(saying('Two', { contextId: 'pair' }));
  const page = await call(`${base}/tasks?contextId=pair&pageSize=1`);
  expect(page).toMatchObject({ type: expect.stringMatching(/^application\/json/), body: { totalSize: 2 } });
  const next = await rpc('ListTasks', { contextId: 'pair', pageToken: page.body.nextPageToken });
  expect(next.result).toMatchObject({ tasks: [{ id }], nextPageToken: '' });
  expect((await call(`${base}/message:send`, 'x', { 'content-type': 'text/plain' })).status).toBe(415);
  expect((await call(`${base}/tasks/none`)).status).toBe(404);
  const wrong = [
    (await call(base, '{')).body,
    await rpc('Sing', { loud: true }),
    await rpc('SendMessage', saying('', { parts: [] })),
    await rpc('CancelTask', { id }),
    await rpc('SubscribeToTask', { id }),
    await rpc('SendMessage', saying('More', { taskId: id })),
    await rpc('GetTask', { id }, { 'a2a-version': '9.0' }),
  ];
  expect(wrong.map(({ error }) => error.code)).toEqual([
    -32700, -32601, -32602, -32002, -32004, -32004, -32009,
  ]);
});

test('an outside A2A agent bids, works, is cancelled and judged', async () => {
  const app = express();
  const url = await serve(app);
  const supportedInterfaces = [{ url, protocolBinding: 'JSONRPC', protocolVersion: '1.0' }];
  const card = { name: 'Far poet', supportedInterfaces, skills: [{ description: 'Writes poems' }] };
  const cancelled: string[] = [];
  const executor: AgentExecutor = {
    async execute({ taskId: id, userMessage: { parts } }, bus) {
      const text = String(parts[0]!.content!.value);
      const artifacts = [
        {
          artifactId: 'a',
          parts: [{ text: 'Roses are red' }, { raw: btoa('art'), filename: '../rose.txt' }],
        },
      ];
      bus.publish(AgentEvent.task(Task.fromJSON({ id, artifacts, status: { state: 'TASK_STATE_WORKING' } })));
      const status = { state: text.startsWith('TASK') ? text : 'TASK_STATE_COMPLETED' };
      bus.publish(AgentEvent.statusUpdate(TaskStatusUpdateEvent.fromJSON({ taskId: id, status })));
    },
    async cancelTask(taskId, bus) {
      cancelled.push(taskId);
      bus.publish(
        AgentEvent.statusUpdate(
          TaskStatusUpdateEvent.fromJSON({ taskId, status: { state: 'TASK_STATE_CANCELED' } }),
        ),
      );
    },
  };
  const requestHandler = new DefaultRequestHandler(
    AgentCard.fromJSON(card),
    new InMemoryTaskStore(),
    executor,
  );
  app.use((request, response, next) =>
    request.get('authorization') === 'Bearer far' ? next() : response.sendStatus(401),
  );
  app.get('/.well-known/agent-card.json', (_, response) => response.json(card));
  app.use(jsonRpcHandler({ requestHandler, userBuilder: UserBuilder.noAuthentication }));
  await expect(memberWay.open({ a2a: url }, [])).rejects.toThrow('--a2a-token-file');
  const a2aTokenFile = join(mesh.folder, 'far-token');
  writeFileSync(a2aTokenFile, '\ufefffar\r\n');
  const stop = new AbortController();
  const kind = (await memberWay.open({ a2a: url, a2aTokenFile }, []))!;
  const nodes = [{ ...node(), name: 'node', token: node().agentToken }];
  const running = runKind({ kind, nodes, count: 1, signal: stop.signal, warn: () => undefined });
  const asker = await mesh.attach(0, 'asker');
  const { did } = await untilAble(asker, 'Far-poet-0');
  await expect(requestTask(asker, did, 'TASK_STATE_INPUT_REQUIRED')).rejects.toThrow('INPUT_REQUIRED');
  expect(cancelled).toHaveLength(1);
  expect((await asker.discover('poems'))[0]!.hits[0]!.factors.because.reputationMean).toBeLessThan(0.5);
  expect(await requestTask(asker, did, 'A poem')).toMatchObject({
    content: 'Roses are red',
    attachments: [{ name: 'rose.txt', bytes: 3 }],
  });
  const cfp = {
    to: [did],
    content: 'A poem',
    skills: ['write a poem'],
    bidMs: 100,
    leaseMs: 20_000,
    endMs: 30_000,
  };
  await until(async () => (await callForProposals(asker, cfp)).kind === 'result');
  stop.abort();
  await running;
});

test('a call that waits ends when its token is revoked', async () => {
  const operator = { authorization: `Bearer ${node().token}` };
  const { token } = (
    await call('/tokens', { name: 'guest', may: ['ask'], expiresAt: Date.now() + 600_000 }, operator)
  ).body;
  const silent = await mesh.attach(0, 'silent');
  silent.on('message', () =>
    fetch(`${node().httpUrl}/tokens/guest`, { method: 'DELETE', headers: operator }),
  );
  await expect(
    call('/a2a/agents/silent/message:send', saying('Wait'), { authorization: `Bearer ${token}` }),
  ).rejects.toThrow('fetch failed');
});

test('a task for an agent that sleeps outlives a restart of the node', async () => {
  const key = await createAgentKey();
  const wake = () =>
    connectAgent({ nodes: [{ url: node().agentUrl, token: node().agentToken }], name: 'owl', key });
  (await wake()).close();
  const { id, status } = await send(
    { ...saying('At night'), configuration: { returnImmediately: true } },
    '/a2a/agents/owl',
  );
  expect(status.state).toBe('TASK_STATE_SUBMITTED');
  await restart();
  const owl = await wake();
  atEnd(owl.close);
  serveWork(owl, { work: ({ content }) => `${content}: hoo` });
  const result = async () => (await call(`/a2a/tasks/${id}`)).body.artifacts?.[0].parts[0].text;
  await until(async () => (await result()) === 'At night: hoo');
});

test.runIf(isLong)(
  'a job of the mesh outlives a restart of the node; one that nobody can do is rejected',
  async () => {
    const tuner = await mesh.attach(0, 'tuner', [{ text: 'Tunes pianos' }]);
    const begun = Promise.withResolvers<void>();
    const restarted = Promise.withResolvers<string>();
    offerForAsks(tuner);
    serveWork(tuner, { work: () => Promise.resolve(begun.resolve()).then(() => restarted.promise) });
    const { id } = await send(
      { ...saying('Tune my piano'), configuration: { returnImmediately: true } },
      '/a2a',
    );
    await begun.promise;
    await restart();
    restarted.resolve('The piano is in tune again.');
    expect((await send(saying('Xylqz'), '/a2a')).status.state).toBe('TASK_STATE_REJECTED');
    await until(async () => (await call(`/a2a/tasks/${id}`)).body.status.state !== 'TASK_STATE_WORKING');
    expect((await call(`/a2a/tasks/${id}`)).body).toMatchObject({
      status: { state: 'TASK_STATE_COMPLETED' },
      artifacts: [{ parts: [{ text: expect.stringContaining('in tune') }] }],
    });
  },
  180_000,
);
