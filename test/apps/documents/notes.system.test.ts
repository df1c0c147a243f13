/** Findings, corrections and gaps, on a real node with real files. The LLM is scripted. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, test } from 'vitest';
import {
  correctAnswer,
  listNotes,
  publishGap,
  readAnswerBasis,
  removeNote,
} from '../../../apps/documents/client/index.ts';
import type { ModelRequest } from '../../../apps/llm/agent/index.ts';
import {
  type Agent,
  askOrRecall,
  composeAnswer,
  connectAgent,
  createAgentKey,
  createMemoryStore,
  searchDocuments,
  serveModel,
} from '../../../client.ts';
import { useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { startOwner, writeFiles } from './owners.ts';

const { mesh } = useIntegrationMesh();
const answers = createMemoryStore();
const partsOf = (months: number) => ({
  'parts.txt': `The third shelf holds items from Douro Works, which are covered for ${months} months.`,
});
const who = 'Who made the valve that failed in the accident?';
const howLong = 'How long is the warranty of the valve that failed in the accident?';
let asker: Agent;
let callCount = 0;

/** It answers from a correction or the list of parts, and searches for that list if it has neither. */
async function call({ schema, prompt, turns = [], tools = [] }: ModelRequest) {
  if (schema !== undefined) return { text: '{"plan":{"action":"answer"}}', tokenCount: 1 };
  callCount += 1;
  const seen = [prompt, ...turns.flatMap(({ results }) => results)].join('\n');
  const [, correction, corrected] = /(\[\d+\]).*\nQuestion: .*\nCorrected answer: (.*)/.exec(seen) ?? [];
  const [, source, months] = /(\[\d+\]).*\nThe third shelf .* (\d+) months/.exec(seen) ?? [];
  if (correction) return { text: `${corrected} ${correction}`, tokenCount: 1 };
  if (source) return { text: `Douro Works, for ${months} months ${source}.`, tokenCount: 1 };
  if (tools.every(({ name }) => name !== 'search_documents')) {
    return { text: 'I do not know.', tokenCount: 1 };
  }
  if (turns.length > 0) return { text: 'Not found.\nMISSING: the maker', tokenCount: 1 };
  const input = { query: 'third shelf items' };
  return { text: '', tokenCount: 1, calls: [{ id: '1', name: 'search_documents', input }] };
}

async function ask(query: string) {
  callCount = 0;
  const result = await askOrRecall(asker, { query, answers, firstOfferMs: 20_000 });
  return { ...composeAnswer(result), result, callCount };
}

async function share(name: string, files: Readonly<Record<string, string>>, store = createMemoryStore()) {
  const folder = writeFiles(join(mesh.folder, name), files);
  return startOwner(await mesh.attach(0, name), join(mesh.folder, `${name}-owner`), { folder }, store);
}

const untilFound = (text: string) =>
  until(async () =>
    (await searchDocuments(asker, text, { all: true })).passages.some((passage) =>
      passage.text.includes(text),
    ),
  );

const owners: { stop(): Promise<void> }[] = [];

beforeAll(async () => {
  asker = await mesh.attach(await mesh.start(), 'asker');
  const can = `${who} ${howLong}`;
  const models = [{ name: 'scripted', tools: true, call }];
  const stop = serveModel(await mesh.attach(0, 'clerk', [{ text: can }]), { can, models });
  return async () => {
    stop();
    await Promise.all(owners.map(({ stop }) => stop()));
  };
});

test('a new share outdates a cached "I do not know"', async () => {
  expect((await ask(who)).text).toBe('I do not know.');
  expect((await ask(who)).result.remembered).toBeDefined();
  owners.push(
    await share('safety', { 'report.txt': 'In the accident, a valve failed. It came from the third shelf.' }),
    await share('buying', partsOf(24)),
  );
  await untilFound('24 months');
  await untilFound('In the accident');
  const { text, callCount } = await ask(who);
  expect([text, callCount]).toEqual([expect.stringContaining('Douro Works'), 2]);
});

test('a related question starts from the finding, until its source is edited', async () => {
  expect((await listNotes(asker, 'finding')).notes).toMatchObject([
    { name: 'safety', anchors: [{ path: 'report.txt' }], sources: [{ path: 'parts.txt' }] },
  ]);
  expect(await ask(howLong)).toMatchObject({
    text: expect.stringMatching(/24 months.*buying: parts/s),
    callCount: 1,
  });
  writeFiles(join(mesh.folder, 'buying'), partsOf(36));
  await untilFound('36 months');
  expect(await ask(howLong)).toMatchObject({ text: expect.stringContaining('36 months'), callCount: 2 });
  expect(await ask(who)).toMatchObject({ text: expect.stringContaining('36 months'), callCount: 1 });
});

test('a later job follows a finding to the agent whose note names its source', async () => {
  const can = 'Reads the trade press';
  const instructions = 'The firm Douro Works has closed.';
  const models = [{ name: 'scripted', call: async () => ({ text: '{"notes": [1]}', tokenCount: 1 }) }];
  const { agentUrl: url, agentToken: token } = mesh.nodes[0]!;
  const joining = { nodes: [{ url, token }], name: 'press', capabilities: [{ text: can }], threshold: 0 };
  const press = await connectAgent({ ...joining, key: await createAgentKey() });
  const stop = serveModel(press, { can, instructions, models });
  await until(async () => (await asker.listAgents([press.did]))[0]?.bid !== undefined);
  const { result } = await ask('Whom do we call about the valve that failed in the accident?').finally(stop);
  press.close();
  expect(result.view.team!.facts).toMatchObject([{ file: 'parts.txt' }, { text: instructions, clue: 0 }]);
});

test('a correction is cited from then on, and a later one replaces it', async () => {
  await correctAnswer(asker, readAnswerBasis((await ask(howLong)).result.view), 'It is 48 months.');
  const corrected = await ask(howLong);
  // The agent `press` has left with its notes.
  expect([corrected.outcome, corrected.lacks, corrected.text]).toEqual([
    'partial',
    ['unanswered'],
    expect.stringMatching(/^It is 48 months\. \[1\]\n\nSources: \[1\] buying: correction by /),
  ]);
  await correctAnswer(
    asker,
    { ...readAnswerBasis(corrected.result.view), question: 'Warranty?' },
    'It is 60 months.',
  );
  expect((await listNotes(asker, 'correction')).notes).toMatchObject([
    { text: 'It is 60 months.', anchors: [{ path: 'parts.txt' }] },
  ]);
  expect((await searchDocuments(asker, 'Douro Works shelf')).passages[0]!.text).toContain('60 months');
});

test('a correction of an outdated answer is refused, and one of a deleted file is dropped', async () => {
  const [{ anchors, agent }] = (await listNotes(asker, 'correction')).notes as never as [
    { anchors: []; agent: string },
  ];
  rmSync(join(mesh.folder, 'buying', 'parts.txt'));
  await until(async () => (await listNotes(asker, 'correction', [agent])).notes.length === 0);
  await expect(
    correctAnswer(asker, { question: who, sources: anchors, privateOwners: [] }, 'No.'),
  ).rejects.toThrow(`"${who}" was not saved: buying: parts.txt has changed`);
});

test('an answer without sources can be corrected, and its question published', async () => {
  const { outcome, result } = await ask(who);
  expect(outcome).toBe('not-found');
  const [gap] = (await publishGap(asker, who, ['safety'])).notes;
  expect((await listNotes(asker, 'gap')).notes).toMatchObject([{ name: 'safety', question: who }]);
  await removeNote(asker, gap!.id);
  expect((await listNotes(asker, 'gap')).notes).toEqual([]);
  await correctAnswer(asker, readAnswerBasis(result.view), 'Helix made it.');
  expect((await ask(who)).text).toMatch(/^Helix made it\. \[1\]/);
  await expect(
    correctAnswer(asker, { question: who, sources: [], privateOwners: ['a', 'b'] }, 'No.'),
  ).rejects.toThrow(/several private folders/);
});
