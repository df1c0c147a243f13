/** Whether a question reaches the script that knows its answer. */
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { recallAnswer } from '../../../apps/jobs/cache/index.ts';
import { memberWay } from '../../../apps/launch/adapters/member-flags.ts';
import { makeId } from '../../../client/connection/index.ts';
import { offerForAsks } from '../../../client/work/index.ts';
import {
  type Agent,
  askOrRecall,
  composeAnswer,
  createMemoryStore,
  openMemory,
  type RecallInit,
} from '../../../client.ts';
import { createTableSimilarity } from '../../../node/adapters/embedders/open-words.ts';
import { nodesInProcess } from '../../harness/nodes.ts';

const mesh = nodesInProcess();
const stops: (() => void)[] = [];
let asker: Agent;
let farrier: Agent;

async function startScript(name: string, can: string, script: string): Promise<Agent> {
  const kind = (await memberWay.open({ can: [can], pure: true }, ['sh', '-c', script]))!;
  const agent = await mesh.attach(0, name, kind.capabilities);
  const folder = join(mesh.folder, name);
  stops.push(
    kind.serve({ agent, store: createMemoryStore(), folder, note: vi.fn(), warn: vi.fn(), onDrain: vi.fn() }),
  );
  return agent;
}

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
  farrier = await startScript('farrier', 'Shoes horses', 'echo Tuesday');
  await startScript('shy', 'Prunes apple trees', 'exit 77');
  await startScript('gardener', 'Garden work: lawns, hedges, weeds and fruit', 'echo winter');
});
afterAll(async () => {
  for (const stop of stops) stop();
  await mesh.stop();
});

const ask = (query: string, more: Partial<RecallInit> = {}) =>
  askOrRecall(asker, { query, firstOfferMs: 30_000, quietMs: 20, ...more });

test.concurrent.for([
  'When do I prune apple trees?',
  'When do I prune fruit trees and hedges in the garden?',
])('a script that declines leaves the answer to another: %s', async (query) => {
  const result = await ask(query);
  expect(result.end).toBe('complete');
  expect(composeAnswer(result)).toMatchObject({ text: 'winter', open: [] });
});

test.concurrent('a script is asked by name, then for a similar question; its answer ages, and newer claims are named', async () => {
  const own = { answers: createMemoryStore(), similarity: createTableSimilarity() };
  const query = 'When is the invoice audit?';
  await ask(query, { ...own, only: [farrier.did] });
  const next = await ask('When is the second invoice audit?', { ...own, firstOfferMs: 4_000 });
  expect(composeAnswer(next).text).toBe('Tuesday');
  const recall = (more = {}) => recallAnswer(asker, { query, ...own, ...more });
  expect((await recall({ query: 'Where is the invoice audit?' })).similar).toHaveLength(2);
  expect((await recall({ ageMsMax: 1 })).similar?.[0]).toMatchObject({ question: query });
  const id = await openMemory(asker, 'commons').claim({ type: 'fact', text: 'We are shut each Tuesday' });
  expect((await recall()).earlier?.remembered?.claimedSince).toMatchObject([{ id }]);
});

test.concurrent('below its threshold the nearest agent takes a question but not a command', async () => {
  const cooper = await mesh.attach(0, 'cooper', [{ text: 'Repairs oak barrels and casks' }]);
  const [found] = await asker.discover(['Who can repair a barrel?'], {});
  stops.push(offerForAsks(cooper, found!.hits[0]!.factors.similarity * 1.2));
  const offeredFor: unknown[] = [];
  stops.push(
    asker.on('message', (message) => message.from === cooper.did && offeredFor.push(message.parent)),
  );
  const ids = [makeId(), makeId()] as const;
  await asker.broadcast('Repair a barrel', { id: ids[0] });
  await asker.broadcast('Who can repair a barrel?', { id: ids[1] });
  await expect.poll(() => offeredFor).toEqual([ids[1]]);
});

test('a different fresh answer invalidates the answers to similar questions', async () => {
  const only = [(await startScript('cook', 'Serves breakfast', 'echo $$')).did];
  const own = { answers: createMemoryStore(), similarity: createTableSimilarity() };
  const first = 'When is breakfast served on Sunday?';
  const query = 'Sunday breakfast hours?';
  await Promise.all([first, query].map((question) => ask(question, { ...own, only })));
  await ask(first, { ...own, only, isFresh: true });
  expect(await recallAnswer(asker, { query, ...own })).toMatchObject({ similar: [{ question: first }] });
});
