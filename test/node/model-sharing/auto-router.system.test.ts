/** `ampmesh:auto` on real nodes: what it forwards, to whom, and what it learns. */
import OpenAI from 'openai';
import { afterEach, beforeAll, expect, test } from 'vitest';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { until } from '../../harness/nodes.ts';
import { type HeldCall, type HeldServer, useScene } from './scene.ts';

const routerModels = ['wise', 'loud', 'noisy'];
const scene = useScene({ routerModels, routerExplore: 1 });
const servers: Record<string, HeldServer> = {};
let impostor: HeldServer;
let client: OpenAI;
const reset = () => {
  for (const [name, server] of Object.entries(servers)) {
    server.calls.length = 0;
    server.onCall = (call) => call.finish(name === 'wise' ? 'It is 1,200.' : '41');
  }
};

beforeAll(async () => {
  await scene.start(2, ['ann', 'bo']);
  for (const name of [...routerModels, 'unlisted']) {
    servers[name] = await scene.serve(name);
    const price = name === 'wise' ? 10 : 1;
    scene.share(0, name, {
      url: servers[name].url,
      price: { in: price, out: price },
      window: name === 'noisy' ? 30_000 : 2_000,
    });
    await scene.untilListed(name, 1);
  }
  impostor = await scene.serve('wise');
  scene.share(1, 'impostor', { url: impostor.url });
  await scene.untilListed('wise', 2);
  client = new OpenAI({
    baseURL: `${scene.mesh.nodes[0]!.httpUrl}/v1`,
    apiKey: scene.tokens.ann,
    maxRetries: 0,
  });
  reset();
});
afterEach(() => {
  expect([impostor.calls, servers.unlisted!.calls]).toEqual([[], []]);
  reset();
});

const user = (content: string) => ({ role: 'user', content }) as const;
async function chat(model: string, task: string, messages: object[], more = {}) {
  const body = {
    model: `ampmesh:${model}`,
    messages: [{ role: 'system', content: task }, ...messages],
    ...more,
  };
  return (
    await scene.call(0, 'POST /v1/chat/completions', body, { token: scene.tokens.ann! })
  ).json() as ReturnType<typeof JSON.parse>;
}
const rate = (feedback: object, token = scene.tokens.ann!) =>
  scene.call(0, 'POST /v1/feedback', feedback, { token });
const allCalls = () => Object.values(servers).flatMap(({ calls }) => calls);
const answerWith = ({ response }: HeldCall, status: number, body: object) =>
  response.writeHead(status, { 'content-type': 'application/json' }).end(JSON.stringify(body));

test('the request and the reply pass unchanged, with the choice in an added field', async () => {
  const request = {
    messages: [
      { role: 'system', content: 'Be brief.' },
      { role: 'user', content: [{ type: 'image_url', image_url: { url: 'data:image/png;base64,AAAA' } }] },
      {
        role: 'assistant',
        tool_calls: [{ id: 'c1', type: 'function', function: { name: 'f', arguments: '{}' } }],
      },
      { role: 'tool', tool_call_id: 'c1', content: 'é' },
    ],
    tools: [{ type: 'function', function: { name: 'f' } }],
    response_format: { type: 'json_schema', json_schema: { name: 'a', schema: {} } },
    top_k: 3,
  };
  const response = await scene.call(0, 'POST /v1/chat/completions', { model: 'ampmesh:auto', ...request });
  const { ampmesh, id: _, ...reply } = (await response.json()) as ReturnType<typeof JSON.parse>;
  expect(allCalls().map(({ body }) => body)).toEqual([{ model: ampmesh.model, ...request }]);
  expect([ampmesh.confidence, response.headers.get('x-ampmesh-completion')]).toEqual([null, ampmesh.id]);
  const direct = await scene.call(0, 'POST /v1/chat/completions', { model: ampmesh.model, ...request });
  expect(await direct.json()).toEqual({ ...reply, id: expect.any(String) });
  expect((await client.models.list()).data.map(({ id }) => id)).toContain('ampmesh:auto-vote');
});

test('a vote compares tool calls by their arguments, and delivers one reply as it is', async () => {
  const inputs = {
    wise: '{"city": "Oslo", "days": 3}',
    loud: '{"days":3.0,"city":"Oslo"}',
    noisy: '{"city":"Rome","days":3}',
  };
  for (const [name, input] of Object.entries(inputs)) {
    servers[name]!.onCall = (call) =>
      answerWith(call, 200, {
        choices: [
          { message: { tool_calls: [{ id: name, function: { name: 'weather', arguments: input } }] } },
        ],
      });
  }
  const { ampmesh, choices } = await chat('auto-vote', 'Weather', [user('Oslo?')]);
  expect(ampmesh).toMatchObject({ vote: 'decided', calls: 3 });
  expect([inputs.wise, inputs.loud]).toContain(choices[0].message.tool_calls[0].function.arguments);
});

test('a stream arrives while the model still writes, and can be rated', async () => {
  for (const server of Object.values(servers)) server.onCall = (call) => call.write('Te');
  const stream = await client.chat.completions.create({
    model: 'ampmesh:auto',
    messages: [user('Drink?')],
    stream: true,
  });
  let text = '';
  let id = '';
  for await (const chunk of stream) {
    if (text === '') allCalls()[0]!.finish('a');
    id ||= (fieldsOf(chunk).ampmesh as { id: string }).id;
    text += chunk.choices[0]?.delta.content ?? '';
  }
  reset();
  expect([
    text,
    Object.values(fieldsOf(await (await rate({ id, answer: 'tea' })).json()).scores as object),
  ]).toEqual(['Tea', [1]]);
  await until(() => allCalls().length === 2);
});

test('feedback changes the choice in its task, but not within a conversation, and gives a confidence', async () => {
  const cheap = await chat('auto-cheap', 'Sums', [user('First')]);
  expect(cheap.ampmesh.model).not.toBe('wise');
  for (let at = 0; at < 32; at++) {
    const { id } = await chat('auto', 'Sums', [user(`Sum ${at}`)]);
    expect((await rate({ id, answer: 1200 })).status).toBe(200);
  }
  await until(async () => (await chat('auto-cheap', 'Sums', [user('Next')])).ampmesh.confidence > 0.85);
  const next = await chat('auto-cheap', 'Sums', [user('First')]);
  const continued = await chat('auto-cheap', 'Sums', [user('First'), cheap.choices[0].message, user('Why?')]);
  expect([next.ampmesh.model, continued.ampmesh.model]).toEqual(['wise', cheap.ampmesh.model]);
  expect((await chat('auto-vote', 'Sums', [user('Last')])).ampmesh).toMatchObject({
    model: 'wise',
    calls: 1,
  });
  expect((await chat('auto', 'Poems', [user('First')])).ampmesh.confidence).toBeNull();
  for (let at = 0; at < 10; at++) {
    await rate({ id: (await chat('auto', 'Sums', [user(`More ${at}`)])).id, answer: 1200 });
  }
  await until(async () => (await scene.operate(0, 'GET /page/proof')).verdicts.length > 0);
  expect(await scene.operate(0, 'GET /page/proof')).toMatchObject({
    verdicts: [{ best: 'wise', bestRight: 1, advice: 'alone' }],
    savings: { cost: expect.toSatisfy((cost: number) => cost > 0) },
  });
});

test('the evidence reaches other nodes without the request or its embedding', async () => {
  const { ampmesh } = await chat('auto', 'Secret plans', [user('Secret')]);
  await rate({ id: ampmesh.id, score: 1 });
  const [own, other] = scene.mesh.nodes;
  const find = () => other!.peer.learning.book.playOf(own!.peer.self, ampmesh.id);
  await until(() => find()?.members.length === 3);
  expect([find()!.topic, JSON.stringify(find())]).toEqual([undefined, expect.not.stringContaining('Secret')]);
});

test('feedback needs a known id of the same token, and either a score or an answer', async () => {
  const { id } = await chat('auto', 'Other', [user('Hi')]);
  const replies = [
    rate({ id, score: 1 }, scene.tokens.bo),
    rate({ id: 'x', score: 1 }),
    rate({ id }),
    rate({ id, score: 2 }),
  ];
  expect((await Promise.all(replies)).map(({ status }) => status)).toEqual([404, 404, 400, 400]);
});

test('a long prompt goes only to the model whose window holds it', async () => {
  expect((await chat('auto', 'Sums', [user('word '.repeat(4_000))])).ampmesh.model).toBe('noisy');
});

test('a node whose operator has allowed nothing that is online forwards nothing', async () => {
  const { httpUrl, agentToken } = await scene.mesh.start({ routerModels: [] });
  const body = JSON.stringify({ model: 'ampmesh:auto', messages: [user('Hi')] });
  const headers = { authorization: `Bearer ${agentToken}` };
  await scene.untilListed('wise', 2);
  const reply = await fetch(`${httpUrl}/v1/chat/completions`, { method: 'POST', headers, body });
  expect([reply.status, allCalls()]).toEqual([403, []]);
  expect(await reply.text()).toMatch(
    new RegExp(`ampmesh up --set 'routerModels=[^']*\\*@${scene.mesh.nodes[0]!.did}`),
  );
});

test('a reasoning model behind a gateway refuses max_tokens only once', async () => {
  const message =
    "Unsupported parameter: 'max_tokens' is not supported with this model. Use 'max_completion_tokens' instead.";
  servers.loud!.onCall = (call) =>
    'max_tokens' in call.body ? answerWith(call, 400, { error: { message } }) : call.finish();
  for (const stream of [true, false]) {
    const response = await scene.call(0, 'POST /v1/chat/completions', {
      model: 'loud',
      messages: [],
      max_tokens: 9,
      stream,
    });
    expect(await response.text()).toContain('Tea.');
  }
  expect(servers.loud!.calls.map(({ body }) => body.max_completion_tokens)).toEqual([undefined, 9, 9]);
});

test.each(['auto', 'ampmesh/auto'])('the model name %s gets a hint at the router', async (model) => {
  for (const route of ['chat/completions', 'responses']) {
    const response = await scene.call(0, `POST /v1/${route}`, { model, messages: [user('Hi')] });
    expect([response.status, await response.text()]).toEqual([404, expect.stringContaining('ampmesh:auto')]);
  }
});

test('an error with status 200 goes to the next model and into the log, and the model soon returns', async () => {
  const ask = async () => (await chat('auto', 'Sums', [user('Next')])).ampmesh;
  const before = await ask();
  const events = [] as unknown[];
  scene.mesh.nodes[0]!.peer.events.watch((event) => void events.push(event.reason));
  servers.wise!.onCall = (call) => answerWith(call, 200, { error: { message: 'overloaded' } });
  expect((await ask()).model).not.toBe('wise');
  expect(events).toContainEqual(expect.stringContaining('wise'));
  reset();
  await until(async () => (await ask()).model === 'wise');
  expect((await ask()).confidence).toBeCloseTo(before.confidence);
});

test('the next model answers if the chosen one fails, and the first error arrives if all do', async () => {
  servers.wise!.onCall = (call) => answerWith(call, 500, { error: 'wise is down' });
  expect((await chat('auto', 'Sums', [user('Next')])).choices[0].message.content).toBe('41');
  for (const server of Object.values(servers)) {
    server.onCall = (call) => answerWith(call, 400, { error: 'bad field' });
  }
  expect(await chat('auto', 'Sums', [user('Next')])).toEqual({ error: 'bad field' });
});
