/** A worker of a few lines that knows nothing but the fields of messages is of use to every asker. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { WebSocket } from 'ws';
import {
  type Agent,
  callForProposals,
  createMemoryStore,
  formCoalition,
  requestTask,
  resumeCoalitions,
  serveWork,
} from '../../../client.ts';
import type { Did } from '../../../protocol/brand.ts';
import { type NodesInProcess, nodesInProcess, until } from '../../harness/nodes.ts';

let world: NodesInProcess;
let asker: Agent;
const sockets: WebSocket[] = [];

beforeAll(async () => {
  world = nodesInProcess();
  await world.startSome(2);
  asker = await world.attach(world.nodes[0]!, 'asker');
});
afterAll(() => {
  for (const socket of sockets) socket.close();
  return world?.stop();
});

interface Heard {
  readonly [field: string]: unknown;
  readonly type: string;
}

const times = { bidMs: 6_000, leaseMs: 5_000, endMs: 90_000 };
/** Takes longer than a lease. */
const slow = 'two';

/** All that it takes. */
async function startPlainWorker(name: string, answer: (content: unknown) => unknown) {
  const { agentUrl, token } = world.nodes[1]!;
  const socket = new WebSocket(agentUrl, 'amp.v1.json');
  sockets.push(socket);
  const heard: Heard[] = [];
  const joined = Promise.withResolvers<Did>();
  const say = (message: object) => socket.send(JSON.stringify(message));
  const work = ({ from: to, task, fencing = 1, content }: Heard) =>
    setTimeout(
      () => say({ type: 'result', to, task, fencing, content: answer(content) }),
      content === slow ? 1.7 * times.leaseMs : 0,
    );
  socket.on('open', () => say({ type: 'join', name, token }));
  socket.on('message', (data) => {
    const message = JSON.parse(String(data)) as Heard;
    const { type, from: to, task } = message;
    heard.push(message);
    if (type === 'welcome') joined.resolve(message.did as Did);
    if (type === 'cfp') say({ type: 'bid', to, task, confidence: 0.8 });
    if (type === 'award') work(message);
    if (type === 'handoff') {
      say({ type: 'handoff_response', to, task, accepted: true });
      work(message);
    }
  });
  const did = await joined.promise;
  await until(() => world.nodes[0]!.peer.nodeOf(did) !== undefined);
  return { did, heard, say, socket };
}

test('it handles an award, a call for proposals, a team and a handoff without heartbeats for longer than a lease', async () => {
  const worker = await startPlainWorker('plain', (content) => ({ done: content }));
  const result = (content: string) => ({ content: { done: content } });
  const call = { to: [worker.did], content: slow, skills: ['count'], ...times };
  const skills = [
    { skill: 'count', content: 'three' },
    { skill: 'sort', content: 'four' },
  ];
  const wanted = { goal: 'a list', skills, to: [worker.did], ...times, bidMs: 10_000 };
  const service = serveWork(asker, { work: ({ handOn }) => handOn(worker.did) });
  const other = await world.attach(world.nodes[1]!, 'other');
  const [task, contract, { outcome, results }, handed] = await Promise.all([
    requestTask(asker, worker.did, 'one'),
    callForProposals(asker, call),
    formCoalition(asker, wanted).then((team) => team.ended),
    requestTask(other, asker.did, 'five'),
  ]);
  service.stop();
  expect([task, handed]).toMatchObject([result('one'), result('five')]);
  expect(contract).toMatchObject({
    kind: 'result',
    winner: worker.did,
    fencing: 1,
    result: { ...result(slow), complete: true, spent: { tokens: 0 } },
  });
  expect(outcome).toMatchObject({ kind: 'result', reason: 'done' });
  expect(results.get('count')).toMatchObject({ from: worker.did, ...result('three') });
  expect(results.get('sort')).toMatchObject({ from: worker.did, ...result('four') });
  const errors = worker.heard.filter(({ type }) => type === 'error');
  expect(errors).toEqual([]);
});

test('it works in a team with members that use the library', async () => {
  const worker = await startPlainWorker('beside', () => 'plain');
  const member = await world.attach(world.nodes[1]!, 'member', [{ text: 'Draws charts' }]);
  await until(() => world.nodes[0]!.peer.nodeOf(member.did) !== undefined);
  const service = serveWork(member, { work: () => 'full' });
  const skills = ['draw charts', 'count words'];
  const wanted = { goal: 'a report', skills, ...times, bidMs: 10_000 };
  const team = await formCoalition(asker, { ...wanted, to: [worker.did, member.did] });
  const { outcome, results } = await team.ended;
  expect(outcome.kind).toBe('result');
  expect(results.get('count words')).toMatchObject({ from: worker.did, content: 'plain' });
  expect(results.get('draw charts')?.content).toMatch(/full|plain/);
  service.stop();
});

test('it is given its part again by an asker that restarts', async () => {
  const worker = await startPlainWorker('patient', (content) => content);
  const awards = () => worker.heard.filter(({ type }) => type === 'award').length;
  const store = createMemoryStore();
  const skills = [{ skill: 'count', content: slow }];
  const wanted = { goal: 'a list', skills, to: [worker.did], ...times, bidMs: 10_000, store };
  const first = await formCoalition(asker, wanted);
  await until(() => awards() === 1);
  first.stop();
  const [second] = await resumeCoalitions(asker, { store });
  const { outcome, results } = await second!.ended;
  expect(outcome.kind).toBe('result');
  expect(results.get('count')).toMatchObject({ from: worker.did, content: slow });
  expect(awards()).toBe(2);
  for (const bucket of ['coalition-call', 'coalition-asker', 'coalition-member']) {
    expect(store.keys(bucket), bucket).toEqual([]);
  }
});

test('a losing bidder is told that the call is over, and does no work', async () => {
  const [one, other] = await Promise.all(['one', 'other'].map((name) => startPlainWorker(name, () => name)));
  const call = { to: [one!.did, other!.did], content: 'x', skills: ['count'], ...times };
  const end = await callForProposals(asker, call);
  const loser = end.kind === 'result' && end.winner === one!.did ? other! : one!;
  await until(() => loser.heard.some(({ type }) => type === 'cancel'));
  expect(loser.heard.filter(({ type }) => type === 'award')).toEqual([]);
});

test('it gives work too: a call, an award and a handoff in plain messages', async () => {
  const boss = await startPlainWorker('boss', () => undefined);
  const worker = await world.attach(world.nodes[0]!, 'worker', [{ text: 'Counts words' }]);
  await until(() => world.nodes[1]!.peer.nodeOf(worker.did) !== undefined);
  let workCount = 0;
  const service = serveWork(worker, { work: ({ content }) => `did ${content} (${++workCount})` });
  const next = async (type: string, task: string) => {
    await until(() => boss.heard.some((message) => message.type === type && message.task === task));
    return boss.heard.find((message) => message.type === type && message.task === task)!;
  };
  const [called, handed] = [crypto.randomUUID(), crypto.randomUUID()].map((id) =>
    id.replace(/^.{14}./, '0190d3c0-0000-7'),
  ) as [string, string];
  const deadlineAt = Date.now() + 20_000;
  const to = worker.did;
  boss.say({ type: 'cfp', to, task: called, content: 'count', skills: ['count words'], deadlineAt });
  await next('bid', called);
  boss.say({ type: 'award', to, task: called, fencing: 1 });
  expect(await next('result', called)).toMatchObject({ content: 'did count (1)' });
  boss.say({ type: 'handoff', to, task: handed, content: 'count words' });
  expect(await next('handoff_response', handed)).toMatchObject({ accepted: true });
  expect(await next('result', handed)).toMatchObject({ content: 'did count words (2)' });
  service.stop();
});
