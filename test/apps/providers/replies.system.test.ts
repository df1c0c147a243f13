/** One table of providers' replies runs against a TypeScript, a Python and a YAML agent, on a real node. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, beforeEach, describe, expect, onTestFinished, test } from 'vitest';
import { requestTask } from '../../../client.ts';
import { bin } from '../../harness/command.ts';
import { type HeldCall, type HeldServer, useScene } from '../../node/model-sharing/scene.ts';
import { type Askers, startAskers } from './askers.ts';
import { replyCases, sendReply } from './replies.ts';

const scene = useScene();
/** Its name has a tag, as all of Ollama's do. */
const model = 'chat:latest';
const price = { in: 1.25, out: 10, cacheRead: 0.125 };
const coded = ['ts', 'py'];
let server: HeldServer;
let askers: Askers;

beforeAll(async () => {
  await scene.start(1, []);
  const embedder = await scene.serve('all-minilm-embed');
  server = await scene.serve(model);
  scene.share(0, 'a-embedder', { url: embedder.url });
  await scene.untilListed('all-minilm-embed', 1);
  scene.share(0, 'server', { url: server.url, price });
  await scene.untilListed(model, 1);

  askers = await startAskers(scene);
  const file = join(scene.mesh.folder, 'yaml.yaml');
  writeFileSync(file, `can: Answers questions\nmodel: mesh/${model}\n`);
  askers.run(process.execPath, bin, 'agent', 'run', file);
  await askers.untilAble('yaml-0');
}, 300_000);

beforeEach(() => {
  server.calls.length = 0;
});

async function ask(name: string, prompt: string): Promise<string> {
  if (coded.includes(name)) return askers.ask(name, 'text', prompt);

  const { agent } = askers.user;
  const { did } = (await agent.listAgents()).find((attachedAgent) => attachedAgent.name === name)!;
  return String((await requestTask(agent, did, prompt)).content);
}

/** Adds the test that the earlier tests of this suite have cost the agent as much as the ledger says. */
function testBill(name: string): void {
  let before: number[];
  beforeAll(async () => {
    before = await askers.readBills(name);
  });

  test('its bill equals the ledger', async () => {
    const [tokens, cost, bookedTokens, bookedCost] = (await askers.readBills(name)).map(
      (sum, at) => sum - before[at]!,
    );
    expect([tokens, cost]).toEqual([bookedTokens, expect.closeTo(bookedCost!, 9)]);
    expect(cost).toBeGreaterThan(0);
  });
}

test.for(coded)('%s waits for a reply for longer than its HTTP library would', async (name) => {
  // Node's limits of 300 s are shortened here, and Python's in `python_asker.py`.
  const key = Symbol.for('undici.globalDispatcher.2');
  const usual = Reflect.get(globalThis, key);
  const dispatch = (options: { path: string }, handler: object) => {
    const limits = options.path.endsWith('/chat/completions') && { headersTimeout: 1, bodyTimeout: 1 };
    return usual.dispatch({ ...limits, ...options }, handler);
  };
  Reflect.set(globalThis, key, { dispatch });
  onTestFinished(() => void Reflect.set(globalThis, key, usual));

  const { replies, result } = Object.values(replyCases)[0]!;
  server.onCall = (call) => void setTimeout(() => sendReply(call, replies[0]!), 4_000);
  expect(await ask(name, 'slow')).toBe(result);
});

describe.for([...coded, 'yaml-0'])('%s', (name) => {
  test.for(Object.entries(replyCases))('%s', async ([title, { replies, result, requestCount = 1 }]) => {
    const times: number[] = [];
    server.onCall = (call) => sendReply(call, replies[times.push(Date.now()) - 1] ?? replies.at(-1)!);

    const asking = ask(name, title);
    await (typeof result === 'string'
      ? expect(asking).resolves.toBe(result)
      : expect(asking).rejects.toThrow(result));
    expect(times).toHaveLength(requestCount);
    if (replies[0]!.headers) expect(times[1]! - times[0]!).toBeGreaterThanOrEqual(2_000);
  });

  testBill(name);
});

describe.for(coded)('%s', (name) => {
  const reply =
    (content: string, more = {}) =>
    (call: HeldCall) =>
      sendReply(call, { message: { content }, ...more });

  test('a cut reply is an error, and plain text keeps its reasoning tags', async () => {
    server.onCall = reply('The three ste', { finish: 'length' });
    await expect(ask(name, 'Steps?')).rejects.toThrow(/cut off/);

    server.onCall = reply('<think>no?</think>\nYes.');
    expect([await ask(name, 'Go?'), await askers.ask(name, 'choice', 'Go?')]).toEqual([
      '<think>no?</think>\nYes.',
      'yes',
    ]);
  });

  test('a reply without usage is an answer, with an estimated bill', async () => {
    server.onCall = reply('Paris', { usage: null });
    expect(await ask(name, 'Capital?')).toBe('Paris');
  });

  test('a refusal of a request with a schema is not asked again', async () => {
    server.onCall = (call) => sendReply(call, replyCases.refusal!.replies[0]!);
    await expect(askers.ask(name, 'order', 'Order?')).rejects.toThrow(/I cannot help/);
    expect(server.calls).toHaveLength(1);
  });

  test('a prompt that the server has cut is an error', async () => {
    server.onCall = reply('no', { usage: { prompt_tokens: 4_096, completion_tokens: 1 } });
    const prompt = `Is there an error?\nERROR disk full\n${'INFO the request was served\n'.repeat(2_000)}`;
    await expect(askers.ask(name, 'choice', prompt)).rejects.toThrow(/prompt is too long/);
    expect(server.calls).toHaveLength(2);
  });

  test('Ollama gets no pattern, and the agent still checks it', async () => {
    server.onCall = (call) =>
      reply(`{"due":"2026-03-01","zip":"${server.calls.length > 1 ? '10115' : 'x'}"}`)(call);
    expect(JSON.parse(await askers.ask(name, 'order', 'Order?'))).toEqual({
      due: '2026-03-01',
      zip: '10115',
    });
    expect(server.calls).toHaveLength(2);
    expect(JSON.stringify(server.calls[0]!.body.response_format)).toMatch(/^(?!.*pattern).*"zip"/);
  });

  testBill(name);
});

test('another client’s request and reply pass unchanged', async () => {
  server.onCall = (call) => sendReply(call, { message: { content: 'Half' }, finish: 'content_filter' });
  const format = {
    type: 'json_schema',
    json_schema: { name: 'a', schema: { type: 'string', pattern: '^a' } },
  };
  const body = { model, messages: [{ role: 'user', content: 'Hi' }], response_format: format };

  const response = await scene.call(0, 'POST /v1/chat/completions', body);
  expect(await response.json()).toMatchObject({ choices: [{ finish_reason: 'content_filter' }] });
  expect(server.calls.map((call) => call.body)).toEqual([body]);
});

describe('with a second server', () => {
  let second: HeldServer;
  const onBoth = (onCall: (call: HeldCall) => unknown) => {
    for (const mock of [server, second]) Object.assign(mock, { onCall }).calls.length = 0;
  };

  beforeAll(async () => {
    second = await scene.serve(model);
    scene.share(0, 'second', { url: second.url, price });
    await scene.untilListed(model, 2);
  });

  test.for([...coded, 'yaml-0'])('the retries of %s and the failover share one limit', async (name) => {
    onBoth((call) =>
      sendReply(call, { status: 500, body: { error: { message: 'The runner has stopped.' } } }),
    );
    await expect(ask(name, `Fail for ${name}`)).rejects.toThrow(/runner has stopped/);
    expect(server.calls.length + second.calls.length).toBe(4);
  });

  test.for([...coded, 'yaml-0'])(
    'a request of %s without a schema goes to the other server after a closed connection',
    async (name) => {
      onBoth(({ response }) => response.destroy());
      await expect(ask(name, `Crash for ${name}`)).rejects.toThrow(/ECONNRESET|stopped while/);
      expect([server, second].filter(({ calls }) => calls.length > 0)).toHaveLength(2);
      expect(server.calls.length + second.calls.length).toBeLessThanOrEqual(4);
    },
  );
});
