import { mkdirSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeAll, expect, onTestFinished, test, vi } from 'vitest';
import { findFalseQuotations, findOwners } from '../../../apps/documents/client/index.ts';
import type { Knowledge } from '../../../apps/sources/folder/serve-folder.ts';
import { type Agent, searchDocuments } from '../../../client.ts';
import { ampmesh, fromRoot, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { startOwner, untilRankedFirst, writeFiles } from './owners.ts';
import { writePdf } from './sample-files.ts';

const { mesh, launch, atEnd } = useIntegrationMesh({ index: 'both' });
const notice = 'Acme may cancel the supply contract with ninety days of written notice.';
const question = 'When may Acme cancel the supply contract?';
let asker: Agent;
let legal: Awaited<ReturnType<typeof share>>;

async function share(
  name: string,
  files: Record<string, string | Buffer>,
  knowledge: Partial<Knowledge> = {},
) {
  const folder = writeFiles(join(mesh.folder, name), files);
  const owner = await startOwner(await mesh.attach(1, name), join(mesh.folder, `${name}-home`), {
    folder,
    ...knowledge,
  });
  let stopping: Promise<void> | undefined;
  const stop = () => (stopping ??= owner.stop());
  atEnd(stop);
  return { ...owner, stop };
}

/** For one test only. */
async function shareBriefly(...args: Parameters<typeof share>) {
  const owner = await share(...args);
  const isKnown = async () => (await findOwners(asker, 'any')).some(({ agent }) => agent === owner.agent.did);
  if (args[2]?.with === undefined) await until(isKnown);
  onTestFinished(async () => {
    await owner.stop();
    owner.agent.close();
    await until(async () => !(await isKnown()));
  });
  return owner;
}

const best = async (text: string) => (await searchDocuments(asker, text)).passages[0];

beforeAll(async () => {
  await mesh.startSome(2);
  asker = await mesh.attach(0, 'asker');
  legal = await share('legal', {
    'deals/acme.pdf': writePdf(['This page lists the parties of the agreement.', notice]),
  });
  const kitchen = await share('kitchen', {
    'bread.md': '# Bread\n\nBake the sourdough loaf for forty minutes.',
    'tea.txt': '绿茶要用八十度的水冲泡。',
  });
  await untilRankedFirst(asker, question, legal.agent);
  await untilRankedFirst(asker, 'bake sourdough loaf', kitchen.agent);
});

test('a question reaches only the owner who can answer it, and cites file and page', async () => {
  expect(await searchDocuments(asker, question, { limit: 1 })).toMatchObject({
    passages: [{ agent: legal.agent.did, name: 'legal', file: 'deals/acme.pdf', page: 2, text: notice }],
    asked: 1,
    owners: 2,
  });
});

test('a passage that has only the name in the question does not end the search', async () => {
  const asked = 'Who does Tobin Wrayford report to?';
  const safety = await shareBriefly('safety', {
    'accident.md': '# Accident report\n\n## Events\n\nSteam scalded Tobin Wrayford.',
  });
  const staff =
    'Bakers Cooks Drivers Fitters Joiners Masons Packers Painters Plumbers Porters Tailors Welders';
  const people = await shareBriefly('people', {
    'directory.md': `${staff.replaceAll(' ', ' work upstairs. ')}. Tobin Wrayford reports to Garrick Hulme.`,
  });
  await untilRankedFirst(asker, asked, safety.agent);
  await untilRankedFirst(asker, staff, people.agent);
  const { passages } = await searchDocuments(asker, asked);
  expect(passages.slice(0, 2).map(({ file }) => file)).toContain('directory.md');
  expect((await searchDocuments(asker, 'What scalded Tobin Wrayford?')).asked).toBe(1);
});

test('summaries are in the DHT too, and never appear as skills', async () => {
  const owners = () => asker.discover(question, { via: 'dht', needs: { tags: ['amp/documents'] } });
  await expect.poll(async () => (await owners())[0]!.hits[0]?.agent).toBe(legal.agent.did);
  expect((await asker.discover(question))[0]!.hits).toEqual([]);
  expect((await asker.listAgents([legal.agent.did]))[0]!.capabilities).toHaveLength(1);
});

test('a weak result widens the search; query syntax and Chinese are plain text', async () => {
  expect(await searchDocuments(asker, 'Who won the "regatta" NEAR(x*) OR -')).toMatchObject({
    passages: [],
    asked: 2,
  });
  expect(await best('绿茶用多少度的水')).toMatchObject({ file: 'tea.txt' });
  await expect(searchDocuments(asker, ' ')).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('edits, new folders and deletions are noticed, and a restart reads only what changed', async () => {
  const owner = await shareBriefly('fleet', {
    'a.txt': 'The van needs diesel.',
    'b.txt': 'The forklift needs propane.',
  });
  const version = owner.source.version();
  writeFiles(owner.folder, { 'a.txt': 'The van needs hydrogen.', 'new/c.txt': 'The barge needs methanol.' });
  rmSync(join(owner.folder, 'b.txt'));
  const texts = async () => (await owner.source.search('needs')).map(({ text }) => text).sort();
  await expect.poll(texts).toEqual(['The barge needs methanol.', 'The van needs hydrogen.']);
  await untilRankedFirst(asker, 'barge methanol', owner.agent);
  expect(owner.source.version()).not.toBe(version);

  await owner.stop();
  writeFiles(owner.folder, { 'a.txt': 'The van needs petrol.' });
  const again = await startOwner(
    owner.agent,
    join(mesh.folder, 'fleet-home'),
    { folder: owner.folder, summary: 'none' },
    owner.store,
  );
  onTestFinished(again.stop);
  expect(again.read).toEqual([1]);
  // The earlier summary is withdrawn, and the owner is asked in any case.
  await expect
    .poll(() => findOwners(asker, 'barge methanol'))
    .toContainEqual(expect.objectContaining({ agent: owner.agent.did, similarity: 0, hasSummary: false }));
  expect(await best('van petrol')).toMatchObject({ text: 'The van needs petrol.' });
});

test('hidden, ignored and linked files stay out, and unreadable ones are named', async () => {
  const repository = writeFiles(join(mesh.folder, 'repository'), {
    '.git/HEAD': '',
    '.gitignore': '*.key\n',
    'outside.txt': 'marker',
  });
  const folder = join(repository, 'docs');
  mkdirSync(folder);
  symlinkSync(join(repository, 'outside.txt'), join(folder, 'link.txt'));
  symlinkSync(repository, join(folder, 'up'));
  const names = ['open.txt', '.env', 'id.key', 'drafts/a.txt', 'sub/a.log', 'sub/keep.log'];
  writeFiles(folder, {
    ...Object.fromEntries(names.map((name) => [name, 'marker'])),
    '.gitignore': 'drafts/\n*.log\n',
    'sub/.gitignore': '!keep.log\n',
    'scan.pdf': writePdf([undefined]),
  });
  const owner = await shareBriefly('code', {}, { folder });
  const found = await owner.source.search('marker');
  expect(
    found
      .flatMap((excerpt) => [excerpt, ...(excerpt.copies ?? [])])
      .map(({ file }) => file)
      .sort(),
  ).toEqual(['open.txt', 'sub/keep.log']);
  expect(owner.warnings.map((line) => line.split(' ')[0]).sort()).toEqual(['link.txt', 'scan.pdf', 'up']);
});

test('an owner that shares answers only sends no word of a passage', async () => {
  const sent = vi.spyOn(WebSocket.prototype, 'send');
  onTestFinished(() => sent.mockRestore());
  const owner = await shareBriefly(
    'payroll',
    { 'pay.txt': 'The salary of the director is confidential: zanzibar marmalade.' },
    { share: 'answers' },
  );
  await expect
    .poll(() => searchDocuments(asker, 'salary of the director'))
    .toMatchObject({ passages: [], answersOnly: [{ agent: owner.agent.did, score: 0.9 }] });
  const traffic = sent.mock.calls.join('\n');
  expect(traffic).toContain('isWithheld');
  expect(traffic).not.toMatch(/zanzibar|marmalade|confidential|pay\.txt/i);
});

test('an owner with an audience is hidden from others, and refuses them', async () => {
  const friend = await mesh.attach(0, 'friend');
  const owner = await shareBriefly(
    'board',
    { 'plan.txt': 'The merger with Globex closes in June.' },
    { with: [friend.did] },
  );
  await expect
    .poll(async () => (await searchDocuments(friend, 'Globex merger')).passages[0]?.file)
    .toBe('plan.txt');
  expect(await searchDocuments(asker, 'Globex merger', { all: true })).toMatchObject({
    passages: [],
    owners: 2,
  });
  const answered = new Promise((resolve) =>
    asker.on('message', ({ from, ...rest }) => from === owner.agent.did && resolve(rest)),
  );
  await asker.send({
    type: 'question',
    to: owner.agent.did,
    content: { 'amp/1/search': { text: 'Globex', limit: 5 } },
  });
  expect(await answered).toMatchObject({
    content: { 'amp/1/search': { passages: [], isRefused: true } },
  });
  owner.agent.close();
  const listMissing = async (by: Agent) =>
    (await searchDocuments(by, 'Globex merger', { timeoutMs: 300 })).unanswered.map(({ name }) => name);
  await expect.poll(() => listMissing(friend)).toContain('board');
  expect(await listMissing(asker)).not.toContain('board');
});

test('an owner that does not reply is named', async () => {
  const owner = await shareBriefly('archive', { 'a.txt': 'The lighthouse keeper retired in autumn.' });
  await untilRankedFirst(asker, 'lighthouse keeper', owner.agent);
  await owner.stop();
  const { unanswered } = await searchDocuments(asker, 'lighthouse keeper', { timeoutMs: 300 });
  expect(unanswered).toContainEqual({ agent: owner.agent.did, name: 'archive', reason: expect.any(String) });
  owner.agent.close();
  await expect
    .poll(async () => (await searchDocuments(asker, 'lighthouse keeper', { timeoutMs: 300 })).unanswered)
    .toContainEqual({ agent: owner.agent.did, name: 'archive', reason: 'it is offline' });
});

test('`ampmesh share` serves until Ctrl-C, and the command, MCP and Python find its passage', async () => {
  const folder = writeFiles(join(mesh.folder, 'Team notes'), {
    'wifi.md': 'The guest wifi is called Walrus.',
  });
  // A damaged index is built again.
  writeFiles(join(mesh.folder, 'home/agents/Team notes-0'), {
    'documents-1.db': 'not a database '.repeat(99),
  });
  const owner = launch([...ampmesh, 'share', folder, '--open']);
  await until(async () => (await best('guest wifi'))?.file === 'wifi.md');

  const searched = await launch([...ampmesh, 'search', '--json', 'guest', 'wifi']).ended;
  expect(JSON.parse(searched.stdout)).toMatchObject({
    passages: [{ name: 'Team notes-0', file: 'wifi.md', line: 1 }],
  });
  const { httpUrl, agentToken } = mesh.nodes[0]!;
  const params = { name: 'search_documents', arguments: { query: 'guest wifi' } };
  const response = await fetch(`${httpUrl}/mcp`, {
    method: 'POST',
    headers: {
      'content-type': 'application/json',
      accept: 'application/json, text/event-stream',
      authorization: `Bearer ${agentToken}`,
    },
    body: JSON.stringify({ jsonrpc: '2.0', id: 1, method: 'tools/call', params }),
  });
  expect(await response.text()).toMatch(/``` Team notes-0: wifi.md, line 1.*Walrus/);
  const script = join(mesh.folder, 'search.py');
  writeFileSync(
    script,
    'import asyncio, ampmesh\nprint(asyncio.run(ampmesh.Agent("py").search("guest wifi")).passages[0].text)',
  );
  expect(
    (await launch([(await openSharedVenv()).python, '-B', script], { PYTHONPATH: fromRoot('python') }).ended)
      .stdout,
  ).toContain('Walrus');
  owner.child.kill('SIGINT');
  expect((await owner.ended).code).toBe(130);
});

test('a quotation must occur in a source', () => {
  const answer =
    'It says “may cancel the supply … ninety days”, "Acme", `"let total = price * 2"` and "with thirty days of notice".';
  expect(findFalseQuotations(answer, [{ text: notice }])).toEqual(['with thirty days of notice']);
});
