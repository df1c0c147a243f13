/** The second search, filters and the link graph across owners on two real nodes, by words. */
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { json } from 'node:stream/consumers';
import { beforeAll, expect, test, vi } from 'vitest';
import { describeSearch, findLinks, findOwners } from '../../../apps/documents/client/index.ts';
import { type Agent, searchDocuments } from '../../../client.ts';
import { fieldsOf } from '../../../protocol/fields-of.ts';
import { documentsCapability, noSummaryTag } from '../../../protocol/own-marks.ts';
import { ampmesh, useIntegrationMesh } from '../../harness/integration-mesh.ts';
import { until } from '../../harness/nodes.ts';
import { startOwner, writeFiles } from './owners.ts';

const { mesh, launch, atEnd } = useIntegrationMesh({});
const parking = 'Visitors park behind the warehouse.';
let asker: Agent;
let stranger: Agent;
let suppliers: Awaited<ReturnType<typeof share>>;
/** What the minimal owner has received. */
const earlierRequests: unknown[] = [];

async function share(name: string, files: Record<string, string>, audience?: readonly string[]) {
  const folder = writeFiles(join(mesh.folder, name), files);
  const owner = await startOwner(await mesh.attach(1, name), `${folder}-home`, { folder, with: audience });
  atEnd(owner.stop);
  return owner;
}

const writeReport = (heading: string, text: string) =>
  `${Array.from({ length: 16 }, (_, at) => `## Note ${at}\n\nRent was paid.\n\n`).join('')}## ${heading}\n\n${text}`;

/** It reads only `text` and `limit`, and its reply has no further fields. */
async function shareAsEarlierRelease(): Promise<void> {
  const agent = await mesh.attach(1, 'archive-0');
  agent.announce({ ...documentsCapability, tags: [...documentsCapability.tags, noSummaryTag] });
  agent.on('message', async (message) => {
    if (message.type !== 'question') return;
    const { text, limit } = fieldsOf(message.content)['amp/1/search'] as { text: string; limit: number };
    earlierRequests.push(message.content);
    const all = ['a/old.txt', 'b/old.txt'].map((file) => ({
      file,
      text: `Ledger of Minho Mills in ${file}`,
      score: 0.8,
    }));
    const passages = text.includes('ledger') ? all.slice(0, limit) : [];
    const content = {
      'amp/1/search': { name: 'archive-0', passages, score: passages[0]?.score ?? 0, unreadCount: 0 },
    };
    await agent.send({ type: 'answer', to: message.from, parent: message.id, content });
  });
}

beforeAll(async () => {
  await mesh.startSome(2);
  asker = await mesh.attach(0, 'asker');
  stranger = await mesh.attach(0, 'stranger');
  await share('safety-0', {
    'accident.txt': 'The flood in the cellar was caused by a failed pump, model KV-2290.',
    'parking.txt': parking,
    'Globex 2023.md': writeReport('Inventories', 'Inventories were higher than in 2022.'),
  });
  await share('parts-0', {
    'list.txt': 'KV-2290 is made by Douro Works.',
    'visit.txt': parking,
    'Globex 2022.md': writeReport(
      'Assets',
      `${'Goods were kept in stock. '.repeat(20)}Inventories were 7 euros.`,
    ),
  });
  suppliers = await share('suppliers-0', {
    'Douro Works.txt': 'The company is based in Porto.',
    'Zanzibar Holding.txt': 'The company is based in Lagos.',
    'Minho Mills.txt': 'The company is based in Braga.',
  });
  const board = {
    'plan.txt': 'The secret merger is with Zanzibar Holding.',
    'guests.txt': parking,
    'due.txt': 'Zanzibar Holding employs ninety people.',
  };
  await share('board-0', board, [asker.did]);
  await shareAsEarlierRelease();
  await until(async () => (await findOwners(asker, 'any')).length === 5);
});

test('names lead across three owners, and each result has its chain', async () => {
  const question = 'Where is the maker of the pump that caused the flood in the cellar based?';
  const result = await searchDocuments(asker, question);
  expect(result.passages.slice(0, 3)).toMatchObject([
    { file: 'accident.txt' },
    { file: 'list.txt', via: [{ name: 'safety-0', file: 'accident.txt', link: 'KV-2290' }] },
    { file: 'Douro Works.txt', via: [{ link: 'KV-2290' }, { name: 'parts-0', link: 'Douro Works' }] },
  ]);
  expect(describeSearch(result)).toContain('“KV-2290” in safety-0: accident.txt');
  const direct = await searchDocuments(asker, question, { followLinks: false });
  expect(direct.passages.map(({ file }) => file)).not.toContain('list.txt');
});

test('names from a restricted passage go only to its own owner', async () => {
  const search = vi.spyOn(suppliers.source, 'search');
  const { passages } = await searchDocuments(asker, 'How large is our partner in the secret merger?', {
    all: true,
  });
  expect(passages.slice(0, 2)).toMatchObject([
    { file: 'plan.txt', isRestricted: true },
    { file: 'due.txt', isRestricted: true, via: [{ link: 'Zanzibar Holding' }] },
  ]);
  expect(search).toHaveBeenCalled();
  expect(JSON.stringify([search.mock.calls, earlierRequests])).not.toContain('Zanzibar');
});

test('names from an owner that does not say whether it is restricted go nowhere', async () => {
  const search = vi.spyOn(suppliers.source, 'search');
  expect((await searchDocuments(asker, 'the ledger', { all: true })).passages).toHaveLength(2);
  expect(JSON.stringify(search.mock.calls)).not.toContain('Minho');
});

test('the report that the query names wins over the best report of another owner', async () => {
  const { passages } = await searchDocuments(asker, 'What were the inventories of Globex in 2022?', {
    all: true,
  });
  expect(passages.filter(({ text }) => text.includes('nventories')).map(({ file }) => file)).toEqual([
    'Globex 2022.md',
    'Globex 2023.md',
  ]);
});

test('a passage that two owners have counts once', async () => {
  const [first, ...rest] = (await searchDocuments(stranger, 'Where do visitors park?', { all: true }))
    .passages;
  expect([first!, ...first!.copies!].map(({ name }) => name).sort()).toEqual(['parts-0', 'safety-0']);
  expect(rest).toEqual([]);
});

test('a result never names a restricted file as its copy', async () => {
  const { passages } = await searchDocuments(asker, 'Where do visitors park?', { all: true });
  expect(passages.filter(({ name }) => name === 'board-0')).toMatchObject([{ file: 'guests.txt' }]);
  expect(passages.flatMap(({ copies = [] }) => copies)).toHaveLength(1);
});

test('filters choose the owners and the files', async () => {
  expect(await searchDocuments(asker, 'visitors park', { owners: ['parts'] })).toMatchObject({
    passages: [{ file: 'visit.txt' }],
    asked: 1,
  });
  expect((await searchDocuments(asker, 'visitors park', { path: 'visit.txt' })).passages).toContainEqual(
    expect.objectContaining({ file: 'visit.txt' }),
  );
  expect((await searchDocuments(asker, 'visitors park', { until: '2001' })).passages).toEqual([]);

  const within = async (path: string) =>
    describeSearch(await searchDocuments(asker, 'zebra', { path, owners: ['parts'] }));
  expect(await within('vist.txt')).toBe(
    'No file matches the filter path "vist.txt", so nothing was searched.',
  );
  expect(await within('visit.txt')).not.toContain('No file matches');
  for (const wrong of [{ owners: ['nobody'] }, { since: 'May' }, { path: '' }]) {
    await expect(searchDocuments(asker, 'ledger', wrong)).rejects.toMatchObject({ code: 'AMP-1502' });
  }
});

test('an agent can include its own documents', async () => {
  const { passages } = await searchDocuments(suppliers.agent, 'Porto', { own: suppliers.source });
  expect(passages[0]).toMatchObject({ name: 'suppliers-0', file: 'Douro Works.txt' });
});

test('only its audience sees the link graph of an owner', async () => {
  const linksFor = async (agent: Agent) =>
    (await findLinks(agent, 'zanzibar')).graphs.filter(({ name }) => name === 'board-0');
  expect(await linksFor(asker)).toMatchObject([{ links: [{ name: 'Zanzibar Holding', fileCount: 2 }] }]);
  expect(await linksFor(stranger)).toEqual([]);
});

test('the commands show links and apply filters', async () => {
  const { stdout, stderr } = await launch([...ampmesh, 'graph', 'links', 'KV-2290']).ended;
  expect(stdout).toMatch(/KV-2290\W+safety-0\W+accident.txt/);
  expect(stdout).toMatch(/Douro Works\W+parts-0\W+list.txt/);
  expect(stderr).toContain('archive-0');
  const flags = ['--owner', 'safety,parts', '--path', 'visit*', '--since', '2001', '--json'];
  const found = await launch([...ampmesh, 'search', 'visitors', ...flags]).ended;
  expect(JSON.parse(found.stdout)).toMatchObject({ passages: [{ file: 'visit.txt' }], asked: 2 });
});

test('an owner that names an embeddings server gets its vectors there', async () => {
  const received: string[] = [];
  const server = createServer(async (request, response) => {
    const { model, input } = (await json(request)) as { model: string; input: string[] };
    received.push(...input.map((text) => `${request.url} ${model} ${text}`));
    response.end(JSON.stringify({ data: input.map((_, index) => ({ index, embedding: [1, 0, 0, 0] })) }));
  }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const embeddings = { url: `http://127.0.0.1:${(server.address() as AddressInfo).port}/v1`, model: 'tiny' };
  const folder = writeFiles(join(mesh.folder, 'fleet'), { 'van.txt': 'It needs diesel.' });
  const owner = await startOwner(await mesh.attach(1, 'fleet'), `${folder}-home`, { folder, embeddings });
  atEnd(() => owner.stop().then(() => server.close().closeAllConnections()));
  expect(await owner.source.search('fuel')).toMatchObject([{ file: 'van.txt' }]);
  expect(received).toContain('/v1/embeddings tiny van\nIt needs diesel.');
});
