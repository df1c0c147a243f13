/** Each official client, directly and through two nodes, with each kind of content and each fault. */
import { afterEach, beforeAll, describe, expect, test, vi } from 'vitest';
import type { ModelShareSettings } from '../../../../apps/llm/sharing/share-settings.ts';
import type { UsageReport } from '../../../../protocol/models/usage-report.ts';
import { until } from '../../../harness/nodes.ts';
import { useScene } from '../scene.ts';
import { anthropicOf, type Client, clients, observe, openAiOf, type Target, user } from './clients.ts';
import {
  callCost,
  type MockProvider,
  price,
  type Step,
  startMockProvider,
  streamPoints,
} from './mock-provider.ts';
import type { Json } from './replies.ts';

const routerModels: string[] = [];
/** Tests set the date to end a model's rest. The nodes' own clocks run on. */
const time = { wallMs: () => performance.timeOrigin + performance.now(), steadyMs: () => performance.now() };
const scene = useScene({ time, routerModels, routerSilenceMs: 2_000 });
/** The router remembers failures, so each test takes models that no other has used. */
const unused = Array.from({ length: 300 }, (_, at) => `m${at}`);
const pairs = Array.from({ length: 16 }, (_, at) => `pair${at}`);
const text = 'Grüner Tee';
const tool = { name: 'brew', input: { cups: 2 } };
let provider: MockProvider;
let accounts: MockProvider[];
let mesh: Target;

async function share(name: string, models: readonly string[], settings: Partial<ModelShareSettings> = {}) {
  const started = await startMockProvider([...models]);
  scene.atEnd(started.stop);
  scene.share(1, name, { url: started.url, price, key: 'env:PROVIDER_KEY', hosted: false, ...settings });
  return started;
}

beforeAll(async () => {
  vi.stubEnv('PROVIDER_KEY', 'the-owners-key');
  await scene.start(2, []);
  mesh = { url: `${scene.mesh.nodes[0]!.httpUrl}/v1`, key: scene.mesh.nodes[0]!.agentToken };
  provider = await share('main', ['wren', ...unused]);
  accounts = [await share('first', pairs), await share('second', pairs)];
  await share('capped', ['capped'], { budget: { cost: 0.5 } });
  await until(async () => (await scene.modelsAt(0)).length === 2 + unused.length + 2 * pairs.length);
});
afterEach(() => void vi.useRealTimers());

function allow(models = unused.splice(0, 2)): void {
  routerModels.splice(0, Infinity, ...models.map((name) => `${name}@${scene.mesh.nodes[1]!.did}`));
}

/** The next calls to any server take these steps, and the last is repeated. Returns who took them. */
function script(...steps: Step[]): string[] {
  const takers: string[] = [];
  for (const server of [provider, ...accounts]) {
    server.decide = ({ body }) => steps[takers.push(`${server.url} ${body.model}`) - 1] ?? steps.at(-1)!;
  }
  return takers;
}

async function readLedger(): Promise<number> {
  const { usage }: UsageReport = await scene.operate(1, 'GET /shared-models/usage');
  return usage.find(({ server }) => server === 'main')?.cost ?? 0;
}

/** The ledger must grow as the provider's bill does. Text without a stated usage adds a few tokens. */
async function callMesh(client: Client, fields: object, unstatedTokens = 0) {
  const before = (await readLedger()) - provider.bill;
  const result = await observe(client.send(mesh, [user('Drink?')], fields));
  const readGap = async () => Math.abs((await readLedger()) - provider.bill - before);
  await expect.poll(readGap).toBeLessThan(1e-8 + (unstatedTokens * price.out) / 1e6);
  return result;
}

function callDirectly(client: Client, stream: boolean, step: Step) {
  script(step);
  return observe(
    client.send({ url: provider.url, key: 'direct' }, [user('Drink?')], { model: 'wren', stream }),
  );
}

/** Returns a function that takes the next turn, with a new time in the system prompt. */
function converse(client: Client, model: string, target = () => mesh) {
  const turns: object[] = [user(crypto.randomUUID())];
  return async () => {
    const reply = await client.send(target(), turns, { model, system: `It is ${performance.now()}.` });
    turns.push(...client.continueAfter(reply));
  };
}

const outputs: Step[] = [
  { text },
  { refusal: 'No, thanks' },
  { tool },
  { tool: { name: 'exec', input: 'ls -l' } },
  { isReasoning: true, text, tool },
];
/** A rate limit is not passed on, but pauses the server. */
const refusals: Step[] = [{}, { status: 400 }, { status: 529 }];
const inBothForms = (steps: Step[]) =>
  [true, false].flatMap((stream) => steps.map((step) => [step, stream] as const));
const faults = [
  ...inBothForms(refusals),
  ...(['error', 'reset', 'end'] as const).flatMap((fault): (readonly [Step, boolean])[] => [
    [{ text, fault }, false],
    ...streamPoints.map((after) => [{ text, fault, after }, true] as const),
  ]),
];

describe.each(clients)('$name', (client) => {
  test.each(inBothForms(outputs))(
    'the reply %j (stream: %s) and its cost are as directly',
    async (step, stream) => {
      const direct = await callDirectly(client, stream, step);
      expect(direct.thrown).toBeUndefined();

      allow();
      const takers = script(step);
      for (const model of ['wren', 'ampmesh:auto']) {
        expect(await callMesh(client, { model, stream })).toEqual(direct);
      }
      expect(takers).toHaveLength(2);
    },
  );

  test.each(faults)(
    'the fault %j (stream: %s) is as directly, or another model answers',
    async (step, stream) => {
      const healthy = await callDirectly(client, stream, { text });
      const direct = await callDirectly(client, stream, step);
      const hasContent = step.after?.endsWith('content') === true;
      const unstatedTokens = hasContent ? 4 : 0;
      // A lost connection and a stream without any byte become the mesh's own error.
      const isLost = step.fault === 'reset' || (step.fault === 'end' && step.after === 'headers');
      const failed = isLost
        ? { ...direct, thrown: expect.objectContaining({ message: expect.stringContaining('AMP-2704') }) }
        : direct;
      expect(await callMesh(client, { model: 'wren', stream }, unstatedTokens)).toEqual(failed);

      allow();
      const takers = script(step, { text }, { text });
      const fields = { model: 'ampmesh:auto', stream };
      // The model's rest must not end before the next request.
      vi.setSystemTime(Date.now());
      expect(await callMesh(client, fields, unstatedTokens)).toEqual(hasContent ? failed : healthy);
      expect(await callMesh(client, fields)).toEqual(healthy);
      if (step.status !== 400) expect(takers.lastIndexOf(takers[0]!)).toBe(0);
    },
  );

  test('another model answers for one that stays silent after its opening', async () => {
    const healthy = await callDirectly(client, true, { text });
    allow();
    const takers = script({ text, fault: 'silence' }, { text });
    for (let count = 0; count < 3; count++) {
      expect(
        await observe(client.send(mesh, [user('Drink?')], { model: 'ampmesh:auto', stream: true })),
      ).toEqual(healthy);
    }
    expect(takers.lastIndexOf(takers[0]!)).toBe(0);
  });

  test.each(Object.entries(client.media))(
    '%s arrives unchanged, and fits a small budget',
    async (_, turn) => {
      script({ text });
      for (const target of [{ url: provider.url, key: 'direct' }, mesh]) {
        await client.send(target, [turn], { model: 'wren' });
      }
      expect(provider.calls.at(-1)!.body).toEqual(provider.calls.at(-2)!.body);
      expect((await observe(client.send(mesh, [turn], { model: 'capped' }))).thrown).toBeUndefined();
    },
  );

  test('the server gets its owner’s key and never the caller’s token, which must be valid', async () => {
    script({ text });
    await client.send(mesh, [user('Hi')], { model: 'wren' });
    expect(provider.calls.at(-1)!.headers.authorization).toBe('Bearer the-owners-key');
    expect(JSON.stringify(provider.calls.at(-1))).not.toContain(mesh.key);
    await expect(
      client.send({ ...mesh, key: 'wrong' }, [user('Hi')], { model: 'wren' }),
    ).rejects.toMatchObject({ status: 401 });
  });

  test('a conversation keeps its model with a clock in the prompt, and waits for a short limit', async () => {
    allow(unused.splice(0, 6));
    for (const output of [{ text }, { tool }, { text }, { tool: { name: 'exec', input: 'ls' } }]) {
      const takers = script(output, output, { status: 429, retryAfter: 0.05 }, output);
      const takeTurn = converse(client, 'ampmesh:auto');
      for (let count = 0; count < 5; count++) await takeTurn();
      expect(takers).toEqual(Array(6).fill(takers[0]));
    }
  });

  test.each(['model', 'server'])(
    'a conversation leaves its %s for a long limit, and then returns',
    async (place) => {
      allow();
      const takers = script({ tool }, { status: 429, retryAfter: 11 }, { tool });
      const takeTurn = converse(client, place === 'model' ? 'ampmesh:auto' : pairs.pop()!);
      for (let count = 0; count < 3; count++) await takeTurn();

      vi.setSystemTime(Date.now() + 11_001);
      await takeTurn();
      expect(takers.map((taker) => taker === takers[0])).toEqual([true, true, false, false, true]);
    },
  );

  test('another server of a named model answers for one that fails after its opening', async () => {
    const healthy = await callDirectly(client, true, { text });
    script({ text, fault: 'error' }, { text });
    expect(await observe(client.send(mesh, [user('Drink?')], { model: pairs.pop(), stream: true }))).toEqual(
      healthy,
    );
  });
});

describe.each(clients.slice(1))('encrypted reasoning in $name', (client) => {
  const step = { isReasoning: true, tool };

  test.each(['by name', 'routed'])(
    'it stays with its account, whose errors the client gets (%s)',
    async (way) => {
      const model = pairs.pop()!;
      allow([model]);
      const takers = script(step, { status: 429, retryAfter: 0.05 }, step, { status: 500 }, step);
      const takeTurn = converse(client, way === 'routed' ? 'ampmesh:auto' : model);
      await takeTurn();

      allow([unused.pop()!, model]);
      await takeTurn();
      await expect(takeTurn()).rejects.toMatchObject({ status: 500 });
      await takeTurn();
      expect(takers).toEqual(Array(5).fill(takers[0]));
    },
  );

  test('a node that has not seen the conversation finds its account', async () => {
    const model = pairs.pop()!;
    for (const { url } of accounts) {
      const takers = script(step);
      const takeTurn = converse(client, model, () => (takers.length === 0 ? { url, key: 'direct' } : mesh));
      await takeTurn();
      await takeTurn();
      expect(takers).toEqual([`${url} ${model}`, `${url} ${model}`]);
    }
  });
});

test('a caller who leaves before the usage arrives still pays for the prompt', async () => {
  script({ text, fault: 'silence', after: 'first content' });
  const before = await readLedger();
  const stream = await clients[0]!.send(mesh, [user('tea'.repeat(10_000))], { model: 'wren', stream: true });
  stream.controller.abort();
  await expect.poll(async () => (await readLedger()) - before).toBeCloseTo((10_000 * price.in) / 1e6, 2);
});

test('a vote goes on without a silent model', async () => {
  allow(unused.splice(0, 3));
  script({ text, fault: 'silence' }, { text });
  const stream = await clients[0]!.send(mesh, [user('Drink?')], { model: 'ampmesh:auto-vote', stream: true });
  expect((await Array.fromAsync<Json>(stream))[0].ampmesh.calls).toBe(2);
});

test('Anthropic’s version and betas reach the server, but no list of other models does', async () => {
  script({ text });
  const { messages } = anthropicOf(mesh).beta;
  const request = {
    model: 'wren',
    max_tokens: 9,
    messages: [user('Hi')],
    betas: ['context-management-2025-06-27'],
  };
  const headers = { 'anthropic-version': '2023-06-01' };
  await messages.create({ ...request, context_management: { edits: [] } }, { headers });
  expect(provider.calls.at(-1)!.headers).toMatchObject({
    'anthropic-beta': request.betas[0],
    'anthropic-version': '2023-06-01',
  });
  await expect(messages.create({ ...request, fallbacks: 'default' })).rejects.toMatchObject({
    status: 400,
    error: { type: 'error' },
  });
});

test.each(['wren', 'ampmesh:auto-vote'])(
  '%s counts tokens for free, and compacts for the price of a call',
  async (model) => {
    allow();
    script({ isReasoning: true });
    const before = await readLedger();
    const { responses } = openAiOf(mesh);
    expect(await anthropicOf(mesh).messages.countTokens({ model, messages: [user('Hi')] })).toEqual({
      input_tokens: 7,
    });
    expect(await responses.inputTokens.count({ model, input: 'Hi' })).toEqual({ input_tokens: 7 });
    expect((await responses.compact({ model, input: 'Hi' })).output).toHaveLength(1);
    expect((await readLedger()) - before).toBeCloseTo(callCost, 8);
  },
);

test('the id of a developer message is no part of the task', async () => {
  allow([unused.pop()!]);
  script({ text });
  const ask = async (id: string) =>
    (
      await clients[1]!.send(mesh, [{ id, role: 'developer', content: 'Sort.' }, user('Hi')], {
        model: 'ampmesh:auto',
      })
    ).ampmesh;
  for (let count = 0; count < 35; count++) {
    await scene.operate(0, 'POST /v1/feedback', { id: (await ask('a')).id, score: 1 });
  }
  expect((await ask('b')).confidence).toBeGreaterThan(0.8);
});
