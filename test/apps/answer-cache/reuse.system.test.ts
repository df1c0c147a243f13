/** What the agents did decides whether an answer is reused: in every language, and through every interface. */

import { beforeAll, expect, test, vi } from 'vitest';
import { recallAnswer } from '../../../apps/jobs/cache/index.ts';
import { memberWay } from '../../../apps/launch/adapters/member-flags.ts';
import {
  type Agent,
  askOrRecall,
  composeAnswer,
  createMemoryStore,
  type Model,
  type ModelAgentInit,
  type RecallInit,
  serveModel,
} from '../../../client.ts';
import { fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { isGate } from '../../tiers.ts';

const { mesh, atEnd, launch, carryJobs } = useIntegrationMesh();
let asker: Agent;

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
});

/** Model-written. Questions, orders and requests about today or the asker: the wording must make no difference. */
const requests = [
  "Write down one sold tea in the shop's stock list",
  'Kannst du bitte die Räume für heute buchen und die Rechnungen senden?',
  '¿Cuántos días de vacaciones me quedan?',
  'Сборка зелёная?',
  '请求书的总额是多少？',
];

/** An LLM agent that has a tool. Its model calls the tool only if `usesTool`. */
async function startClerk(name: string, usesTool: boolean, more: Partial<ModelAgentInit> = {}) {
  const { can = 'Office clerk' } = more;
  const counts = { model: 0, tool: 0 };
  const call: Model = async ({ tools = [], turns = [] }) => {
    counts.model += 1;
    const isCalling = usesTool && turns.length === 0 && tools.some((tool) => tool.name === 'note');
    const calls = isCalling ? [{ id: 'c', name: 'note', input: {} }] : [];
    return { text: isCalling ? '' : `Answer ${counts.model}`, tokenCount: 10, calls };
  };
  const run = () => ({ text: `Entry ${++counts.tool}` });
  const tools = [
    { name: 'note', description: 'Keeps the list', input: { type: 'object' }, isWrite: false, run },
  ];
  const agent = await mesh.attach(0, name, [{ text: can }]);
  atEnd(serveModel(agent, { can, models: [{ name: 'scripted', call }], tools, ...more }));
  return { counts, ask: askerOf(agent) };
}

function askerOf({ did }: Agent) {
  const own = { answers: createMemoryStore(), only: [did], firstOfferMs: 30_000, quietMs: 20 };
  return (query: string, more: Partial<RecallInit> = {}, by = asker) =>
    askOrRecall(by, { query, ...own, ...more });
}

test('after a tool call, a request is never answered from the cache or shared', async () => {
  const { ask, counts } = await startClerk('busy', true);
  const colleague = await mesh.attach(0, 'colleague');
  for (const query of requests) {
    expect(await ask(query, { isShared: true })).toMatchObject({ end: 'complete', isCacheable: false });
    expect((await ask(query)).remembered).toBeUndefined();
  }
  expect(counts.tool).toBe(2 * requests.length);
  for (const query of requests) {
    expect(await recallAnswer(colleague, { query })).not.toHaveProperty('earlier');
  }
});

test('without a tool call, the same request is always answered from the cache, on the same day', async () => {
  const { ask, counts } = await startClerk('idle', false);
  for (const query of requests) {
    const first = await ask(query);
    const callCount = counts.model;
    const second = await ask(query);
    expect([second.remembered?.question, composeAnswer(second).text]).toEqual([
      query,
      composeAnswer(first).text,
    ]);
    expect(counts.model).toBe(callCount);
  }
  const conversation = [
    { role: 'user', text: 'Who sent invoice 77?' },
    { role: 'assistant', text: 'Ann' },
  ] as const;
  expect((await ask(requests[0]!, { conversation })).remembered).toBeUndefined();
  const answers = createMemoryStore();
  await ask(requests[0]!, { answers });
  const [key] = answers.keys('answer-2');
  const lastMidnight = new Date().setHours(0, 0, 0, 0);
  answers.save(
    'answer-2',
    key!,
    JSON.stringify({ ...JSON.parse(answers.load('answer-2', key!)!), at: lastMidnight - 1 }),
  );
  const nextDay = await recallAnswer(asker, { query: requests[0]!, answers, ageMsMax: 7 * 86_400_000 });
  expect(nextDay).toMatchObject({ similar: [{ difference: 'its date' }] });
});

test('an agent with private memory is asked again', async () => {
  const { ask } = await startClerk('remembering', false, { memory: { per: 'person' } });
  for (const query of ['Who sent invoice 58?', 'When is that invoice due?', 'Who sent invoice 77?']) {
    await ask(query);
  }
  expect((await ask('When is that invoice due?')).remembered).toBeUndefined();
});

test.each([false, true])('a command is cached only if it is declared pure: %s', async (pure) => {
  const kind = (await memberWay.open({ can: ['Checks the build'], pure }, ['sh', '-c', 'echo $$']))!;
  const agent = await mesh.attach(0, `build-${pure}`, kind.capabilities);
  atEnd(
    kind.serve({
      agent,
      store: createMemoryStore(),
      folder: mesh.folder,
      note: vi.fn(),
      warn: vi.fn(),
      onDrain: vi.fn(),
    }),
  );
  const ask = askerOf(agent);
  await ask('Is the build green?');
  expect((await ask('Is the build green?')).remembered !== undefined).toBe(pure);
});

test.skipIf(isGate)('MCP, A2A, Python and the web UI follow the same rule', async () => {
  carryJobs();
  const { httpUrl, token } = mesh.nodes[0]!;
  async function post(path: string, body: object) {
    const headers = {
      authorization: `Bearer ${token}`,
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
    };
    return (await fetch(httpUrl + path, { method: 'POST', headers, body: JSON.stringify(body) })).text();
  }
  const interfaces: Record<string, (query: string, fresh: boolean) => Promise<unknown>> = {
    mcp: (question, fresh) =>
      post('/mcp', {
        jsonrpc: '2.0',
        id: 1,
        method: 'tools/call',
        params: { name: 'ask', arguments: { question, fresh } },
      }),
    a2a: (text, fresh) =>
      post('/a2a/message:send', {
        message: {
          messageId: crypto.randomUUID(),
          role: 'ROLE_USER',
          parts: [{ text }],
          metadata: { fresh },
        },
      }),
    async python(query, fresh) {
      const program =
        'import ampmesh, asyncio, sys; print(asyncio.run(ampmesh.Agent("p").ask(sys.argv[1], fresh=sys.argv[2] == "true")))';
      const { ended } = launch([(await openSharedVenv()).python, '-B', '-c', program, query, String(fresh)], {
        PYTHONPATH: fromRoot('python'),
      });
      expect(await ended).toMatchObject({ code: 0, stdout: expect.stringContaining('Answer') });
    },
    async web(query, fresh) {
      const { id } = JSON.parse(
        await post('/page/acts', { act: 'ask', query, files: [], review: false, fresh }),
      );
      await until(async () => (await readJob(id)).head?.end !== undefined);
    },
  };
  const readJob = async (id: string) =>
    (await fetch(`${httpUrl}/page/jobs/${id}`, { headers: { authorization: `Bearer ${token}` } })).json();
  const beekeeper = await startClerk('beekeeper', false, { can: 'Knows bees, hives and honey' });
  const astronomer = await startClerk('astronomer', true, { can: 'Knows planets, comets and telescopes' });
  for (const [name, send] of Object.entries(interfaces)) {
    const pure = `Bees, hives and honey, by ${name}`;
    const impure = `Planets, comets and telescopes, by ${name}`;
    await Promise.all([send(pure, false), send(impure, false)]);
    const modelCalls = beekeeper.counts.model;
    const toolCalls = astronomer.counts.tool;
    await send(impure, false);
    await send(pure, false);
    expect([beekeeper.counts.model, astronomer.counts.tool], name).toEqual([modelCalls, toolCalls + 1]);
    await send(pure, true);
    expect(beekeeper.counts.model, name).toBeGreaterThan(modelCalls);
  }
});

test('an LLM agent that drains finishes its running job', async () => {
  const called = Promise.withResolvers<void>();
  const release = Promise.withResolvers<void>();
  const call: Model = async () => {
    called.resolve();
    await release.promise;
    return { text: 'Finished', tokenCount: 1 };
  };
  const agent = await mesh.attach(0, 'leaving', [{ text: 'Office clerk' }]);
  const stop = serveModel(agent, { can: 'Office clerk', models: [{ name: 'slow', call }] });
  const asked = askerOf(agent)('Write the report');
  await called.promise;
  const drained = stop.drain().then(stop);
  await agent.listAgents();
  release.resolve();
  expect(composeAnswer(await asked).text).toContain('Finished');
  await drained;
});
