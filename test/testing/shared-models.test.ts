/** The test mesh runs stored batches and shared models with the code of real nodes. The servers' logs are the oracle. */
import OpenAI from 'openai';
import { expect, test } from 'vitest';
import * as z from 'zod';
import { fetchModels, openAiAccessOf } from '../../client/models/index.ts';
import { defineAgent, defineSkill, listModels, openRuns } from '../../index.ts';
import { type SimulatedModel, type TestMesh, testMesh } from '../../testing/index.ts';

const summarize = defineSkill({
  name: 'summarize',
  description: 'Summarizes a text',
  idempotent: true,
});
const summarizer = defineAgent({
  name: 'summarizer',
  skills: [summarize.handle((text, self) => self.llm(text))],
});
const price = { in: 2, out: 10 };
const texts = (count: number) => Array.from({ length: count }, (_, at) => `Text ${at}`);

async function startBatch(mesh: TestMesh, count: number, init = {}) {
  const runs = openRuns(mesh.user.agent);
  const id = await runs.startBatch(summarize, texts(count), init);

  return async () => {
    const { state } = await runs.follow(id);
    const results = await Array.fromAsync(runs.results(id));
    const doneCount = results.filter((result) => result.state === 'done').length;
    return { state, doneCount, results, bill: await runs.bill(id) };
  };
}

async function readLedger(mesh: TestMesh) {
  const { baseURL } = openAiAccessOf(mesh.user.agent);
  const headers = { authorization: 'Bearer simulated-operator' };
  const response = await fetch(baseURL.replace(/v1$/, 'shared-models/usage?by=model'), { headers });
  return (await response.json()).usage[0];
}

const countEnds = ({ log }: SimulatedModel, end: string) => log.filter((entry) => entry.end === end).length;

test('a batch runs on a scripted LLM, and pauses at its budget', () =>
  testMesh({ llm: () => ({ text: 'Short.', tokens: 10 }) }, async (mesh) => {
    await mesh.start(summarizer);
    const finish = await startBatch(mesh, 30, { budget: { calls: 12 } });

    expect(await finish()).toMatchObject({ state: 'paused', doneCount: 12, bill: { calls: 12 } });
  }));

test('the bill of a batch and the ledger equal the log of the provider', () =>
  testMesh(async (mesh) => {
    const server = await mesh.shareModel({ node: 2, price, reply: ({ prompt }) => `About ${prompt}` });
    await mesh.startOn(1, summarizer);
    const { state, results, bill } = await (await startBatch(mesh, 40))();

    const { inputTokens, outputTokens, cost } = server.bill();
    expect(state).toBe('done');
    expect(results.map(({ output }) => output)).toEqual(texts(40).map((text) => `About ${text}`));
    expect(bill).toMatchObject({
      calls: 40,
      tokens: inputTokens + outputTokens,
      cost: expect.closeTo(cost, 8),
    });
    expect(await readLedger(mesh)).toMatchObject({ calls: 40, inputTokens, outputTokens });
  }));

test('a batch stays within a budget in money', () =>
  testMesh(async (mesh) => {
    const server = await mesh.shareModel({ price, reply: 1_000 });
    await mesh.start(summarizer);
    const { state, doneCount } = await (await startBatch(mesh, 100, { budget: { cost: 0.3 } }))();

    expect(state).toBe('paused');
    expect(doneCount).toBeGreaterThan(10);
    expect(server.bill().cost).toBeLessThanOrEqual(0.3);
  }));

test('the pacer follows a rate limit, and no input fails', () =>
  testMesh(async (mesh) => {
    const server = await mesh.shareModel({ price, callsPerMinute: 120 });
    await mesh.start(summarizer);

    expect(await (await startBatch(mesh, 100))()).toMatchObject({ state: 'done', doneCount: 100 });
    expect(countEnds(server, 'refused')).toBeGreaterThan(0);
    expect(countEnds(server, 'refused')).toBeLessThan(50);
  }));

test.each(['stop', 'kill', 'crash', 'freeze'] as const)(
  'a batch ends although each node with a runner and a server meets a %s in turn',
  (fault) =>
    testMesh({ nodes: 4 }, async (mesh) => {
      const servers = await Promise.all([1, 2, 3].map((node) => mesh.shareModel({ node, reply: 500 })));
      await mesh.startOn(0, summarizer);
      const finish = await startBatch(mesh, 250);

      for (const node of [1, 2, 3]) {
        await mesh[fault](node);
        await mesh.sleep(16_000);
        await (fault === 'freeze' ? mesh.thaw(node) : mesh.restart(node));
      }

      expect(await finish()).toMatchObject({ state: 'done', doneCount: 250 });
      expect(await listModels(mesh.user.agent)).toHaveLength(3);
      expect(servers.map((server) => server.load().running)).toEqual([0, 0, 0]);
    }),
);

test('a call moves to another server from one that is stopped, or whose node is cut off', () =>
  testMesh(async (mesh) => {
    const first = await mesh.shareModel({ node: 1, reply: 1_000 });
    const stopped = mesh.user.llm('Hello');
    const second = await mesh.shareModel({ node: 2, reply: 3_000 });
    first.stop();
    await mesh.until(() => second.load().running);

    first.start();
    await mesh.split([0, 1], [2]);
    await stopped;
    expect([first, second].map(({ log }) => log.map(({ end }) => end))).toEqual([
      ['failed', 'done'],
      ['cancelled'],
    ]);
  }));

test('the bill of a batch has the calls that were running on a machine when it was cut off', () =>
  testMesh({ nodes: 4 }, async (mesh) => {
    const lost = await mesh.shareModel({ node: 3, reply: 3_000 });
    await mesh.startOn(0, summarizer);
    const finish = await startBatch(mesh, 4);
    await mesh.until(() => lost.load().running);

    await mesh.split([0, 1, 2], [3]);
    await mesh.sleep(30_000);
    await mesh.heal();
    const { doneCount, bill } = await finish();

    expect(doneCount).toBe(4);
    expect(lost.log.length).toBeGreaterThan(4);
    expect(bill).toMatchObject({ calls: lost.log.length });
  }));

test('a cancelled call frees its slot at once, and the server bills what it has written', () =>
  testMesh(async (mesh) => {
    const server = await mesh.shareModel({ node: 1, tokensPerSecond: 10, reply: 1_000 });
    await expect(mesh.user.llm('Hello', { signal: AbortSignal.timeout(3_000) })).rejects.toThrow();
    await mesh.sleep(100);

    expect(server.load().running).toBe(0);
    expect(server.log).toMatchObject([{ end: 'cancelled', outputTokens: expect.closeTo(28, -1) }]);
  }));

test.each([undefined, 8])(
  'with the concurrency %s, a cancelled call that the gauges have followed costs about what was written',
  (concurrency) =>
    testMesh(async (mesh) => {
      const streams: boolean[] = [];
      const server = await mesh.shareModel({
        node: 1,
        concurrency,
        tokensPerSecond: 20,
        reply({ body }) {
          streams.push(body.stream === true);
          return streams.length === 1 ? 100 : 1_000;
        },
      });
      await mesh.user.llm('Hello');
      await mesh.sleep(60_000);
      await expect(mesh.user.llm('Hello', { signal: AbortSignal.timeout(10_000) })).rejects.toThrow();
      await mesh.sleep(2_000);

      expect(streams).toEqual([true, false]);
      expect(server.log.map(({ end }) => end)).toEqual(['done', 'cancelled']);
      expect(Math.abs((await readLedger(mesh)).outputTokens - server.bill().outputTokens)).toBeLessThan(20);
    }),
);

test('the filler fits choices and schemas', () =>
  testMesh(async (mesh) => {
    await mesh.shareModel();
    const schema = z.object({ tags: z.array(z.string()).min(1), stars: z.int().min(3) });

    expect(await mesh.user.llm('Which?', { choices: ['billing', 'repairs'] })).toBe('billing');
    expect(await mesh.user.llm('Rate it.', { schema })).toEqual({ tags: ['lorem'], stars: 3 });
  }));

test('an SDK streams through the model client, and its dialogue returns to the cache', () =>
  testMesh(async (mesh) => {
    const servers = await Promise.all([1, 2].map(() => mesh.shareModel({ reply: 200 })));
    const openai = new OpenAI(mesh.user.modelClient());
    const messages: OpenAI.ChatCompletionMessageParam[] = [
      { role: 'system', content: 'Be brief. '.repeat(100) },
    ];

    for (const content of ['One', 'Two', 'Three']) {
      messages.push({ role: 'user', content });
      const chunks = await Array.fromAsync(
        await openai.chat.completions.create({ model: 'simulated', messages, stream: true }),
      );
      expect(chunks.length).toBeGreaterThan(10);
      messages.push({
        role: 'assistant',
        content: chunks.map(({ choices }) => choices[0]?.delta.content).join(''),
      });
    }

    const [home, other] = servers.toSorted((a, b) => b.log.length - a.log.length);
    expect(other!.log).toEqual([]);
    expect(home!.log.map(({ cachedTokens }) => cachedTokens)).toEqual([0, 448, 640]);
  }));

test('the list of models has the load of each server', () =>
  testMesh(async (mesh) => {
    await mesh.shareModel({ node: 1, concurrency: 2, reply: 500, window: 8_000 });
    const calls = texts(5).map((text) => mesh.user.llm(text));
    await mesh.sleep(1_000);

    expect(await fetchModels(openAiAccessOf(mesh.user.agent), { wantsLoad: true })).toMatchObject([
      { name: 'simulated', machine: 'n1', window: 8_000, slots: 2, running: 2, waiting: 3 },
    ]);
    await Promise.all(calls);
  }));

test('a seed repeats every call to the millisecond', async () => {
  const play = () =>
    testMesh({ seed: 7 }, async (mesh) => {
      const reply = () => 1 + Math.floor(300 * Math.random());
      const servers = await Promise.all([0, 1].map(() => mesh.shareModel({ reply })));
      await mesh.start(summarizer);
      await (await startBatch(mesh, 30))();
      return servers.map(({ log }) => log);
    });

  expect(await play()).toEqual(await play());
});
