/**
 * An agent is notified when a message had no recipient or a task or result is malformed, and recovers its state after a
 * restart.
 */

import { afterAll, beforeAll, expect, test } from 'vitest';
import { followSpace } from '../../../client/space/index.ts';
import { type Agent, connectSpace, requestTask, type Saying, serveWork } from '../../../client.ts';
import { shown } from '../../../protocol/message-types/define.ts';
import { topicMark } from '../../../protocol/own-marks.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

const mesh = nodesInProcess();
const pages = { type: 'object', properties: { pages: { type: 'integer' } }, required: ['pages'] };
const unheard = new Set<unknown>();
let asker: Agent;
let clerk: Agent;

beforeAll(async () => {
  await mesh.startSome(2);
  asker = await mesh.attach(0, 'asker');
  clerk = await mesh.attach(1, 'clerk', [
    { text: 'Counts the pages of documents', input: pages, output: pages },
  ]);
  asker.on('event', (_, { kind, about }) => kind === 'unheard' && unheard.add(about));
  await until(async () => (await asker.discover('count pages'))[0]?.hits.length === 1);
});
afterAll(() => mesh.stop());

async function isUnheard(saying: Saying): Promise<boolean> {
  const id = await asker.send(saying);
  await asker.query('peers');
  return unheard.has(id);
}

test.each<Saying>([
  { type: 'broadcast', query: 'Who tunes my piano?' },
  { type: 'cfp', task: shown.task, content: 'count', deadlineAt: Date.now() + 600_000 },
  { type: 'bid', task: shown.task, confidence: 0.5 },
  { type: 'answer', content: 'Euro' },
  { type: 'build_on', parent: shown.heard, content: 'more' },
  { type: 'capability_match', parent: shown.heard, confidence: 0.5 },
])('a $type that reaches nobody is told to its author', async (saying) => {
  expect(await isUnheard(saying)).toBe(true);
});

test('a message of a topic is not, because its node does not know the subscribers', async () => {
  expect(await isUnheard({ type: 'proposal', content: 'news', ext: { [topicMark]: 'news' } })).toBe(false);
});

test('a broadcast that fits an agent of another node is not, nor what follows in its thread', async () => {
  const thread = await asker.broadcast('Who counts the pages of my documents?');
  expect(await isUnheard({ type: 'question', thread, content: 'By when?' })).toBe(false);
  expect(unheard).not.toContain(thread);
});

test('a task that does not fit `input` is never begun, and a result that breaks `output` is told', async () => {
  const begun: unknown[] = [];
  const codes: string[] = [];
  asker.on('error', ({ code }) => codes.push(code));
  serveWork(clerk, { work: ({ content }) => ({ pages: begun.push(content) === 1 ? 7 : 'many' }) });
  await expect(requestTask(asker, clerk.did, { pages: 'some' })).rejects.toThrow(
    /"pages":\{"type":"integer"/,
  );
  await requestTask(asker, clerk.did, { pages: 1 });
  expect(codes).toEqual(['AMP-1609']);
  expect((await requestTask(asker, clerk.did, { pages: 2 })).content).toEqual({ pages: 'many' });
  expect(codes).toEqual(['AMP-1609', 'AMP-1610']);
  expect(begun).toEqual([{ pages: 1 }, { pages: 2 }]);
});

test('`followSpace` brings a member that restarted the history, and a stranger nothing', async () => {
  const first = await mesh.host(0, 'keeper', []);
  asker.on('message', ({ type, space, id, from }) => {
    if (type === 'invite') void asker.send({ type: 'accept', space, invitation: id, to: from });
  });
  const { space } = await connectSpace(first, [asker.did], { goal: 'remember' });
  const said = await space.post({ type: 'proposal', content: 'Friday' });
  first.close();
  const again = followSpace(await mesh.host(0, 'keeper', [], first.resume), space.id);
  await until(() => again.entries().some(({ id }) => id === said));
  expect(again.members()).toContain(asker.did);
  expect((await (await mesh.attach(0, 'stranger')).query('spaces')).items).toEqual([]);
});
