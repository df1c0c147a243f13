/** Retries, breakers, trees of tasks, needs and topics over two real nodes. */
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { parseNeeds } from '../../../cli/ask/needs.ts';
import {
  type Agent,
  ask,
  divideWork,
  type Expert,
  fanOut,
  getDone,
  needing,
  openTopic,
  runExpert,
  serveTasks,
  type TreeResults,
} from '../../../client.ts';
import { Breakers } from '../../../protocol/work/index.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { stepCapability, stepExpert } from './step-expert.ts';

const mesh = nodesInProcess();
const capability = stepCapability[0]!.text;
const begun: string[] = [];
let asker: Agent;
let broken: Agent;
let strong: Agent;
let failureCount = 0;

beforeAll(async () => {
  await mesh.startSome(2);
  await until(() => mesh.nodes.every((node) => node.peer.peers().length === 1));
  asker = await mesh.attach(0, 'asker');
  broken = await mesh.attach(1, 'broken', stepCapability);
  strong = await mesh.attach(1, 'strong', [{ text: capability, resources: { gpuMemoryMiB: 24_576 } }]);
  serveTasks(broken, () => Promise.reject(new Error(`no ${++failureCount}`)));
  serveTasks(strong, async ({ content }) => {
    begun.push(String(typeof content === 'string' ? content : content.task));
    // Ends only if the other branch runs at the same time.
    if (content === 'a') await until(() => begun.includes('b'));
    return typeof content === 'string' ? content : `${content.task}(${Object.values(content.given!)})`;
  });
  await until(async () => (await asker.discover(capability))[0]!.hits.length === 2);
}, 120_000);
afterAll(() => mesh.stop());

test('asks, fan-outs and addresses reach only agents that have what is needed', async () => {
  const needs = parseNeeds('gpu-memory=16GB')!;
  expect((await fanOut(asker, 'x', { capability, needs })).asked).toEqual([strong.did]);
  const heard: string[] = [];
  for (const agent of [broken, strong]) {
    runExpert(agent, stepExpert(agent.name, 1, String));
    agent.on('message', ({ type }) => type === 'question' && heard.push(agent.name));
  }
  await asker.send({ type: 'question', to: { capability, count: 'all' }, content: '?', ...needing(needs) });
  expect((await ask(asker, { query: 'Count sheep', needs, quietMs: 50 })).offers).toMatchObject([
    { name: 'strong' },
  ]);
  expect(heard).toEqual(['strong']);
  await expect(asker.broadcast('x', { ext: { 'amp/needs': { gpu: 1 } } })).rejects.toMatchObject({
    code: 'AMP-1009',
  });
});

test('a task goes on to the next agent, then to the fallback; five failures open the breaker, which the ranking sees', async () => {
  expect(await getDone(asker, [broken.did, strong.did], 'x', { pauseMs: 1 })).toMatchObject({
    from: strong.did,
    isDegraded: false,
  });
  const init = { pauseMs: 1, fallback: [strong.did] };
  for (let round = 0; round < 3; round++) {
    expect((await getDone(asker, [broken.did], 'x', init)).isDegraded).toBe(true);
  }
  expect(failureCount).toBe(5);
  await expect(getDone(asker, [broken.did], 'x')).rejects.toMatchObject({ code: 'AMP-2009' });
  expect((await asker.discover(capability))[0]!.hits[1]).toMatchObject({
    agent: broken.did,
    factors: { availability: 0.1 },
  });
});

test('a breaker is open for a minute, to its own asker only', () => {
  const breakers = new Breakers();
  for (let count = 0; count < 5; count++) breakers.note('a', 'b', true, 0);
  expect([
    breakers.isOpen('a', 'b', 59_999),
    breakers.isOpen('a', 'b', 60_000),
    breakers.isOpen('c', 'b', 0),
  ]).toEqual([true, false, false]);
});

test('a task tree is assembled bottom-up, skips a failed optional part, and does not repeat saved work', async () => {
  const node = (id: string, rest = {}) => ({ id, by: [strong.did], task: id, ...rest });
  const parts = [
    node('c', { after: ['a'], parts: [node('b')] }),
    node('a'),
    node('d', { by: [broken.did], isOptional: true }),
  ];
  const saved: TreeResults[] = [];
  const kept = { state: undefined, checkpoint: async (state: TreeResults) => void saved.push(state) };
  const whole = { content: 'all(a,c(a,b))', isDegraded: true, missing: [{ id: 'd' }] };
  expect(await divideWork(asker, node('all', { parts }), { kept, tries: 1 })).toMatchObject(whole);
  begun.length = 0;
  expect(
    await divideWork(asker, node('all', { parts }), { kept: { ...kept, state: saved[1] }, tries: 1 }),
  ).toMatchObject(whole);
  expect(begun).toEqual(['c', 'all']);
  await expect(divideWork(asker, node('x', { parts: [node('y', { after: ['x'] })] }))).rejects.toThrow(
    'in a cycle: x, y',
  );
  await expect(
    divideWork(asker, node('x', { parts: [node('y', { by: [broken.did] })] }), { tries: 1 }),
  ).rejects.toThrow('x: y:');
});

test('a task whose worker has gone moves on long before its deadline', async () => {
  const dying = await mesh.attach(0, 'dying');
  serveTasks(dying, () => new Promise(() => dying.close()));
  expect(await getDone(asker, [dying.did, strong.did], 'x', { awayMs: 1_000, pauseMs: 1 })).toMatchObject({
    from: strong.did,
    errors: [expect.stringContaining('went away')],
  });
});

test('an expert stops its work when the asker has gone, and not while messages still reach it', async () => {
  const dying = await mesh.attach(0, 'dying');
  const slow = await mesh.attach(0, 'slow');
  // Simulates a mesh so large that a node does not know distant agents.
  const subscribe = slow.subscribe.bind(slow);
  vi.spyOn(slow, 'subscribe').mockImplementation((filter, listener) =>
    subscribe(filter, (event) => listener(filter.liveness ? { ...event, isOnline: false } : event)),
  );
  const sent = vi.spyOn(slow, 'send');
  const countProbes = () =>
    sent.mock.calls.filter(([message]) => message.type === 'progress' && message.task === message.id).length;
  let work: AbortSignal | undefined;
  const contribute: Expert['contribute'] = ({ signal }) => new Promise(() => (work = signal));
  runExpert(slow, { ...stepExpert('sheep', 1, String), contribute }, { askerAwayMs: 2_000 });
  const asking = ask(dying, { query: 'Count for ever', only: [slow.did], firstOfferMs: 20_000 });
  await until(() => countProbes() > 2 || work?.aborted === true);
  expect(work!.aborted).toBe(false);
  dying.close();
  await expect(asking).rejects.toThrow();
  await until(() => work!.aborted);
});

test('a topic is heard on another node by those who named it', async () => {
  const heard: unknown[] = [];
  openTopic(strong, 'builds/*').subscribe(({ topic, content }) => heard.push([topic, content]));
  await strong.listPeers();
  for (const topic of ['other', 'builds/web']) await openTopic(asker, topic).publish('ok');
  await until(() => heard.length > 0);
  expect(heard).toEqual([['builds/web', 'ok']]);
});
