/** Shared models on real nodes, through `/v1`. */
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import OpenAI from 'openai';
import { beforeAll, expect, test, vi } from 'vitest';
import { openSecrets } from '../../../apps/llm/agent-file/read-agent-file.ts';
import { createModelShareKind } from '../../../apps/llm/sharing/model-share.ts';
import type { ModelShareSettings } from '../../../apps/llm/sharing/share-settings.ts';
import type { SharedModel } from '../../../protocol/models/shared-models.ts';
import type { UsageReport } from '../../../protocol/models/usage-report.ts';
import { until } from '../../harness/nodes.ts';
import { recordTraffic } from './node-traffic.ts';
import { type HeldServer, useScene } from './scene.ts';

const scene = useScene();
const { mesh, tokens, call } = scene;
const route = 'POST /v1/chat/completions';
const chat = (model: string, content = 'Hello', more = {}) => ({
  model,
  messages: [{ role: 'user' as const, content }],
  ...more,
});
const client = (apiKey = mesh.nodes[2]!.agentToken) =>
  new OpenAI({ baseURL: `${mesh.nodes[2]!.httpUrl}/v1`, apiKey, maxRetries: 0 });
const waitingAt = async (model: string) =>
  (await scene.modelsAt(2)).filter(({ name }) => name === model).map(({ waiting }) => waiting);
const hold = (...servers: HeldServer[]) => {
  for (const server of servers) server.onCall = () => undefined;
};

/** Shares one server of the model at each of these nodes. */
async function share(model: string, nodes: readonly number[], settings: Partial<ModelShareSettings> = {}) {
  const servers = await Promise.all(nodes.map(() => scene.serve(model)));
  for (const [at, { url }] of servers.entries()) {
    scene.share(nodes[at]!, `${model}-${at}`, { url, ...settings });
  }
  await scene.untilListed(model, nodes.length);
  return servers as [HeldServer, HeldServer];
}

beforeAll(() => scene.start(3, ['dana', 'erik']));

test('every node lists a shared model and forwards the four inference routes, with unknown fields', async () => {
  const [server] = await share('plain', [0]);
  expect((await client().models.list()).data).toContainEqual(
    expect.objectContaining({ id: 'plain', context_length: 32_768 }),
  );
  expect((await client().models.list()).data.map(({ id }) => id)).toContain('ampmesh');
  for (const [at, path] of ['/chat/completions', '/completions', '/embeddings', '/responses'].entries()) {
    const response = await call(at % 3, `POST /v1${path}`, '{"model":"mesh/plain","top_k":3,"input":"é"}');
    expect([response.status, response.headers.get('x-ampmesh-machine')]).toEqual([200, 'n0']);
    expect(server.calls.at(-1)).toMatchObject({
      path: `/v1${path}`,
      body: { model: 'plain', top_k: 3, input: 'é' },
      authorization: undefined,
    });
  }
  const chunks = await Array.fromAsync(
    await client().chat.completions.create({ ...chat('plain'), stream: true }),
  );
  expect(chunks.map(({ choices }) => choices[0]!.delta.content)).toEqual(['Tea.', undefined]);
  for (const path of ['/api/pull', '/v1/files', '/v1/models/load']) {
    expect((await call(2, `POST ${path}`, chat('plain'))).status).toBe(404);
  }
  expect((await call(2, 'POST /v1/responses', { model: 'plain', background: true })).status).toBe(400);
  expect((await call(2, route, '[')).status).toBe(400);
  await expect(client().embeddings.create({ model: 'plan', input: 'x' })).rejects.toMatchObject({
    status: 404,
    code: 'AMP-2701',
  });
  expect(server.calls).toHaveLength(5);
  expect((await (await scene.connect(2)).listAgents()).flatMap(({ capabilities }) => capabilities)).toEqual(
    [],
  );
});

test('an image of 10 MB arrives whole', async () => {
  const [server] = await share('vision', [1]);
  const content = [{ type: 'image_url', image_url: { url: `data:image/png;base64,${'A'.repeat(1e7)}` } }];
  expect((await call(2, route, { model: 'vision', messages: [{ role: 'user', content }] })).status).toBe(200);
  expect(server.calls[0]!.body.messages[0].content[0].image_url.url).toHaveLength(1e7 + 22);
});

test('only the audience may call, and only the machine itself may share a server', async () => {
  const [server] = await share('private', [0], { with: ['dana'] });
  const statuses = [tokens.dana!, tokens.erik!, mesh.nodes[2]!.token].map(
    async (token) => (await call(2, route, chat('private'), { token })).status,
  );
  expect(await Promise.all(statuses)).toEqual([200, 403, 403]);
  // So long an audience is not announced, which leaves the check to the serving node.
  const [unlisted] = await share('unlisted', [0], {
    with: ['dana', ...Array.from({ length: 40 }, (_, at) => `p${at}`)],
  });
  expect((await call(2, route, chat('unlisted'), { token: tokens.erik! })).status).toBe(403);
  expect([server.calls.length, unlisted.calls.length]).toEqual([1, 0]);
  const kind = createModelShareKind('eriks', { url: server.url }, openSecrets('test'));
  await expect(scene.run(0, kind, tokens.erik).ended).rejects.toMatchObject({ code: 'AMP-1212' });
});

test('calls spread over idle servers, and a conversation returns to its server', async () => {
  const servers = await share('spread', [0, 1]);
  hold(...servers);
  const first = ['a', 'b'].map((text) => call(2, route, chat('spread', text)));
  await until(() => servers.flatMap(({ calls }) => calls).length === 2);
  expect(servers.map(({ calls }) => calls.length)).toEqual([1, 1]);
  for (const server of servers) {
    server.calls[0]!.finish();
    server.onCall = (heldCall) => heldCall.finish();
  }
  await Promise.all(first);
  for (const server of [servers[1], servers[0], servers[1]]) {
    const { messages } = server.calls.at(-1)!.body;
    await call(2, route, {
      model: 'spread',
      messages: [...messages, { role: 'assistant', content: 'Tea.' }, ...messages],
    });
  }
  expect(servers.map(({ calls }) => calls.length)).toEqual([2, 3]);
});

test('a flood delays another person by one call, and background calls go last', async () => {
  const [server] = await share('flooded', [0], { concurrency: 1 });
  hold(server);
  const stopped = new AbortController();
  const send = (name: string, headers = {}) =>
    call(2, route, chat('flooded', `${name}${Object.values(headers)}`), {
      token: tokens[name]!,
      headers,
      signal: stopped.signal,
    }).catch(() => undefined);
  // A thousand connections at once would exceed the server's listen backlog.
  for (let count = 1; count <= 1_000; count += 1) {
    void send('dana');
    if (count % 200 === 0) await until(async () => (await waitingAt('flooded'))[0] === count - 1);
  }
  void send('erik', { 'x-ampmesh-priority': 'background' });
  await until(async () => (await waitingAt('flooded'))[0] === 1_000);
  void send('erik');
  await until(async () => (await waitingAt('flooded'))[0] === 1_001);
  for (let count = 1; count <= 4; count += 1) {
    server.calls.at(-1)!.finish();
    await until(() => server.calls.length > count);
  }
  expect(server.calls.map(({ body }) => body.messages[0].content)).toEqual([
    'dana',
    'erik',
    'dana',
    'dana',
    'dana',
  ]);
  stopped.abort();
  await until(async () => (await waitingAt('flooded'))[0] === 0 && server.calls.at(-1)!.response.closed);
});

test('when a server dies, its silent and its waiting calls move, and a begun answer ends with an error', async () => {
  const [dying, other] = await share('moving', [0, 1], { concurrency: 2 });
  hold(dying, other);
  let chunkCount = 0;
  const read = async () =>
    Array.fromAsync(
      await client().chat.completions.create({ ...chat('moving'), stream: true }),
      () => chunkCount++,
    );
  const results = Promise.allSettled(Array.from({ length: 20 }, read));
  await until(async () => String(await waitingAt('moving')) === '16,16');
  await until(() => dying.calls.length === 2 && other.calls.length === 2);
  dying.calls[0]!.write('Half');
  await until(() => chunkCount > 0);
  dying.kill();
  other.onCall = (heldCall) => heldCall.finish();
  for (const heldCall of other.calls) heldCall.finish();
  const failed = (await results).filter((result) => result.status === 'rejected');
  expect(failed).toMatchObject([{ reason: { code: 'AMP-2704' } }]);
  expect(other.calls).toHaveLength(19);
});

test('cancelling stops the generation, and a reader that stops holds the server back', async () => {
  const [server] = await share('endless', [0]);
  let bytes = 0;
  let isBlocked = false;
  server.onCall = ({ write, response }) => {
    const fill = () => {
      for (isBlocked = false; !response.writableNeedDrain; bytes += 10_000) write('x'.repeat(10_000));
      isBlocked = true;
    };
    response.on('drain', fill);
    fill();
  };
  const stopped = new AbortController();
  const response = await call(2, route, chat('endless', 'Go', { stream: true }), { signal: stopped.signal });
  let seen = 0;
  let stillCount = 0;
  await until(() => {
    stillCount = isBlocked && bytes === seen ? stillCount + 1 : 0;
    seen = bytes;
    return stillCount > 50 || bytes > 1e8;
  });
  // The kernel's buffers of two sockets hold most of it.
  expect(bytes).toBeLessThan(4e7);
  const reader = response.body!.getReader();
  while (bytes === seen) await reader.read();
  stopped.abort();
  await until(() => server.calls[0]!.response.closed);
});

test('short answers to many simultaneous calls arrive whole', async () => {
  const [server] = await share('quick', [1], { concurrency: 16 });
  server.onCall = (heldCall) => setTimeout(() => heldCall.finish('zq-whole'), 20);
  const ask = async (at: number) =>
    (await call(at % 3, route, chat('quick', 'Hi', { stream: at % 2 === 0 }))).text();
  for (let round = 0; round < 12; round++) {
    const texts = await Promise.all(Array.from({ length: 60 }, (_, at) => ask(at)));
    expect(texts.filter((text) => !text.includes('zq-whole') || text.includes('AMP-'))).toEqual([]);
  }
});

test('budgets hold under concurrency and across a restart, and the key stays on its machine', async () => {
  const key = 'sk-zq7-provider-key';
  vi.stubEnv('PROVIDER_KEY', key);
  const readTraffic = recordTraffic(mesh.nodes[0]!);
  const limits = { personBudget: { tokens: 3_000 }, budget: { cost: 0.004 }, price: { in: 1, out: 1 } };
  const [server] = await share('paid', [1], { key: 'env:PROVIDER_KEY', concurrency: 16, ...limits });
  server.onCall = (heldCall) => setTimeout(() => heldCall.finish(`zq-answer ${heldCall.authorization}`), 20);
  const spend = (name: string) =>
    Promise.all(
      Array.from({ length: 60 }, async (_, at) => {
        const response = await call(
          at % 3,
          route,
          chat('paid', 'zq-prompt', { max_tokens: 90, stream: at % 2 === 0 }),
          { token: tokens[name]! },
        );
        expect(await response.text()).not.toContain(key);
        return response.status;
      }),
    );
  const used = () => server.calls.reduce((sum, { body }) => sum + 10 + body.max_tokens, 0);
  expect(new Set(await spend('dana'))).toEqual(new Set([200, 429]));
  const danas = used();
  expect([danas > 2_800, danas <= 3_000, server.calls[0]!.authorization]).toEqual([
    true,
    true,
    `Bearer ${key}`,
  ]);

  const port = Number(new URL(mesh.nodes[1]!.httpUrl).port);
  await mesh.nodes[1]!.stop();
  await mesh.restart(1, { port });
  for (const at of [0, 1, 2]) {
    await until(async () => (await call(at, route, chat('paid'), { token: tokens.dana! })).status === 429);
  }
  await spend('erik');
  expect([used() > 3_800, used() <= 4_000]).toEqual([true, true]);
  const { usage: all }: UsageReport = await scene.operate(1, 'GET /shared-models/usage');
  const usage = all.filter((row) => row.server === 'paid-0');
  expect(usage.map((row) => [row.caller, row.inputTokens + row.outputTokens])).toEqual([
    ['dana', danas],
    ['erik', used() - danas],
  ]);

  const traffic = readTraffic();
  const sent = ['zq-prompt', 'zq-answer', '":path"', '":status"', 'Serves models', key];
  expect(sent.map((text) => traffic.includes(text))).toEqual([true, true, true, true, true, false]);
  const files = globSync(join(mesh.folder, '**'), { withFileTypes: true }).filter((entry) => entry.isFile());
  const stored = files.map((file) => readFileSync(join(file.parentPath, file.name), 'latin1'));
  const logged = JSON.stringify([
    scene.warnings,
    mesh.nodes.map(({ peer }) => peer.events.since(-1, 20_000)),
  ]);
  for (const secret of [key, 'zq-prompt', 'zq-answer']) {
    expect(
      [...stored, logged].some((text) => text.includes(secret)),
      secret,
    ).toBe(false);
  }
});

test('callers see what is left of their own budget, and a refusal says when it starts again', async () => {
  await share('capped', [1], {
    with: ['dana', 'erik'],
    personBudget: { tokens: 1_000 },
    budget: { tokens: 5_000 },
    per: 'month',
  });
  const spend = (max_tokens: number) =>
    call(2, route, chat('capped', 'Hello', { max_tokens }), { token: tokens.dana! });
  async function leftFor(token: string) {
    const all = (await (
      await call(2, 'GET /shared-models?load', undefined, { token })
    ).json()) as SharedModel[];
    return all.find(({ name }) => name === 'capped')!.budgets?.map(({ left }) => left);
  }
  await (await spend(290)).text();
  await until(async () => (await leftFor(tokens.dana!))?.[0] === 700);
  expect([await leftFor(tokens.erik!), await leftFor(mesh.nodes[2]!.agentToken)]).toEqual([
    [1_000, 4_700],
    undefined,
  ]);
  const { usage, servers }: UsageReport = await scene.operate(1, 'GET /shared-models/usage');
  const isCapped = ({ server }: { server?: string | undefined }) => server === 'capped-0';
  expect([usage.find(isCapped), servers.find(isCapped)]).toMatchObject([
    { caller: 'dana', budgets: [{ left: 700 }, { left: 4_700 }] },
    { budgets: [{ left: 1_000 }, { left: 4_700 }] },
  ]);
  let response = await spend(5_000);
  while (response.ok) response = await response.text().then(() => spend(5_000));
  const now = new Date();
  const next = new Date(Date.UTC(now.getUTCFullYear(), now.getUTCMonth() + 1)).toISOString().slice(0, 10);
  expect([response.status, await response.text()]).toEqual([
    429,
    expect.stringContaining(`${next} at 00:00 UTC`),
  ]);
});

test('a server that is down from the start keeps its models’ names, and their calls get 503', async () => {
  const server = await scene.serve('plausible');
  const first = scene.share(1, 'rebooted', { url: server.url });
  await scene.untilListed('plausible', 1);
  await first.stop();
  server.kill();
  const listDown = async () =>
    ((await scene.operate(2, 'GET /shared-models?down')) as SharedModel[])
      .filter(({ isDown }) => isDown)
      .map(({ name }) => name);
  await until(async () => (await call(2, route, chat('plausible'))).status === 404);
  scene.share(1, 'rebooted', { url: server.url });
  scene.share(1, 'never-up', { url: server.url, only: ['named'] });
  for (const model of ['plausible', 'named']) {
    await until(async () => (await listDown()).includes(model));
    expect((await call(2, route, chat(model))).status).toBe(503);
  }
  expect(await listDown()).not.toContain('rebooted');
});

test('a provider’s reply to a wrong key is not passed on', async () => {
  const [server] = await share('refusing', [0]);
  server.onCall = ({ response }) => response.writeHead(401).end('Incorrect API key: sk-zq7***key');
  const response = await call(2, route, chat('refusing'));
  expect([response.status, (await response.text()).includes('sk-')]).toEqual([502, false]);
});

test('when a serving node is lost, no waiting call fails', async () => {
  const [lost, other] = await share('lost', [1, 0], { concurrency: 1 });
  hold(lost, other);
  const statuses = Promise.all(
    Array.from({ length: 10 }, async () => (await call(2, route, chat('lost'))).status),
  );
  await until(async () => String(await waitingAt('lost')) === '8,8');
  await mesh.nodes[1]!.stop();
  other.onCall = (heldCall) => heldCall.finish();
  other.calls[0]!.finish();
  expect(await statuses).toEqual(Array(10).fill(200));
});
