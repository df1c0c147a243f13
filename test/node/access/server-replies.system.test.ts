/** Real nodes: `web1` and `web2` share real folders, and the test writes the replies of `bad`. All three are serve-only. */
import { expect, onTestFinished, test, vi } from 'vitest';
import { searchDocuments, serveDocuments } from '../../../apps/documents/client/index.ts';
import { describeOwner } from '../../../apps/documents/host/announce-summary.ts';
import { createShareKind } from '../../../apps/launch/folder/share-kind.ts';
import { connectSources, listSources } from '../../../apps/sources/client/index.ts';
import { connectAgent } from '../../../client.ts';
import {
  type QueryResult,
  queryLimits,
  type Rows,
  type SourceQuery,
  toCoverage,
} from '../../../protocol/sources/index.ts';
import { openIntegrations } from '../../../server/integrations.ts';
import { writeFiles } from '../../apps/documents/owners.ts';
import { startSourceMesh } from '../../apps/sources/source-mesh.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';

async function startServers(names: readonly string[], gates: string[] = []) {
  const nodes = nodesInProcess({ openIntegrations });
  const office = await nodes.start({ name: 'office', gates });
  for (const name of names) await nodes.start({ name, operators: [office.did] });
  const world = await startSourceMesh(nodes);
  const { tokens } = office.peer;
  const limit = () =>
    tokens.changeNames(
      names.map((name, at) => tokens.people.planServer(nodes.nodes[at + 1]!.did, { name, labels: [] })),
    );
  return { ...world, office, limit };
}

const toRows = (types: Record<string, string>, ...rows: string[][]): Rows => ({
  columns: Object.entries(types).map(([name, type]) => ({ name, type })),
  rows,
});

const plain = { sql: 'SELECT count(*) AS n FROM lines' };
const merged = { ...plain, merge: 'SELECT sum(n) FROM parts' };
const whole = { ...plain, whole: true };
const expanded = { sql: 'SELECT text FROM lines', whole: true };
const table = { sql: 'SELECT machine, sum(eur) FROM sales GROUP BY ALL ORDER BY 1', whole: true };
const withCount = (count: number) => toRows({ text: 'VARCHAR', n: 'BIGINT' }, ['x', String(count)]);

const cases: Record<string, [SourceQuery, Rows]> = {
  'a false machine': [plain, toRows({ Machine: 'VARCHAR', n: 'BIGINT' }, ['web1', '7'])],
  'a false machine in a merge': [merged, toRows({ machine: 'VARCHAR', n: 'BIGINT' }, ['web1', '7'])],
  'a text as an integer': [plain, toRows({ n: 'BIGINT' }, ['seven'])],
  'a short row': [plain, toRows({ n: 'BIGINT' }, [])],
  'an unknown type': [merged, toRows({ n: 'NO SUCH TYPE' }, ['7'])],
  'another type': [merged, toRows({ n: 'VARCHAR' }, ['7'])],
  'a value beyond its type': [merged, toRows({ n: 'BIGINT' }, ['9'.repeat(30)])],
  'a bad value in a whole statement': [whole, toRows({ a: 'BIGINT', n: 'BIGINT' }, ['seven', '1'])],
  'a cut part': [whole, { ...toRows({ n: 'BIGINT' }), isCut: true }],
  'a count too large to expand': [expanded, withCount(1e12)],
  'a count that leaves no room for others': [expanded, withCount(queryLimits.expandedRowsMax)],
  'a table with its own machine': [table, toRows({ eur: 'BIGINT', machine: 'VARCHAR' })],
  'a table with another type': [table, toRows({ eur: 'DATE' })],
  'a table with an unknown type': [table, toRows({ eur: 'NO SUCH TYPE' })],
};

test('a malformed reply is a gap under its machine’s name, and the others still count', async () => {
  const { mesh, asker, host, folderOf, limit } = await startServers(['web1', 'web2', 'bad']);
  limit();
  for (const place of [1, 2]) {
    const files = {
      'app.log': `2026-03-09T08:00:0${place}Z INFO up\n`,
      'sales.csv': `item,eur\ntea,${place}0\n`,
    };
    const folder = writeFiles(folderOf(`log${place}`), files);
    await host(createShareKind('log', { folder, share: 'passages', include: ['logs', 'queries'] }), place);
  }

  let result: Rows;
  const { agentUrl: url, agentToken: token } = mesh.nodes[3]!;
  const capabilities = [describeOwner({ hasRecords: true, audience: undefined }, '1', false)];
  const bad = await connectAgent({ nodes: [{ url, token }], name: 'log', capabilities });
  onTestFinished(() => void bad.close());
  serveDocuments(bad, {
    share: 'passages',
    version: () => '1',
    search: async () => [],
    operate: async () => ({ result, coverage: toCoverage([{ name: 'app.log' }], []) }),
  });
  await until(async () => (await listSources(asker, {})).sources.length === 3);

  const sources = connectSources(asker);
  const withoutBad = new Map<SourceQuery, QueryResult>();
  for (const [name, [query, sent]] of Object.entries(cases)) {
    result = sent;
    const expected = withoutBad.get(query) ?? (await sources.query({ ...query, on: 'web*' }));
    withoutBad.set(query, expected);
    const { rows, coverage } = await sources.query(query);

    expect(expected.rows, name).not.toEqual([]);
    expect.soft(rows.toSorted(), name).toEqual(expected.rows.toSorted());
    expect.soft(coverage, name).toMatchObject({ isComplete: false, gaps: [{ machine: 'bad' }] });
  }

  result = toRows({ n: 'BIGINT' }, ['7']);
  await expect(sources.query({ ...plain, merge: 'SELECT nope FROM parts' })).rejects.toMatchObject({
    code: 'AMP-1502',
  });
});

test('a server that claims the table of another machine is a gap, and the table counts once', async () => {
  const { mesh, asker, limit } = await startServers(['bad', 'web1']);
  limit();
  for (const [at, { agentUrl: url, agentToken: token }] of mesh.nodes.entries()) {
    const capabilities = [describeOwner({ hasRecords: true, audience: undefined }, '1', false)];
    const owner = await connectAgent({ nodes: [{ url, token }], name: 'log', capabilities });
    onTestFinished(() => void owner.close());
    serveDocuments(owner, {
      share: 'passages',
      version: () => '1',
      search: async () => [],
      operate: async () => ({
        result: toRows({ text: 'VARCHAR', n: 'BIGINT' }, [`row ${at}`, '1']),
        identities: [{ table: 'lines', id: 'same' }],
        coverage: toCoverage([{ name: 'app.log' }], []),
      }),
    });
  }
  await until(async () => (await listSources(asker, {})).sources.length === 3);

  async function query(on: string) {
    const { rows, coverage } = await connectSources(asker).query({ ...expanded, on });
    return [rows.flat(), coverage.isComplete, coverage.gaps.map(({ machine }) => machine).sort()];
  }
  expect(await query('*')).toEqual([['row 0'], false, ['bad', 'web1']]);
  expect(await query('!office')).toEqual([['row 1'], false, ['web1']]);
  expect(await query('web1')).toEqual([['row 2'], true, []]);
});

test('the topics of open folders leave the index once there is a server, and searches still find them', async () => {
  const { mesh, asker, host, folderOf, limit } = await startServers(['web1']);
  const share = (name: string, text: string) =>
    host(
      createShareKind(name, { folder: writeFiles(folderOf(name), { 'note.md': text }), share: 'passages' }),
      0,
    );
  const readIndex = () =>
    JSON.stringify(
      mesh.nodes[1]!.peer.capabilities.index.recordsOfNode(mesh.nodes[0]!.did).map(
        ({ sealed }) => sealed.body,
      ),
    );

  await share('early', 'The osprey nests on the tower. An osprey eats fish.');
  await until(() => readIndex().includes('osprey'));
  limit();
  await share('late', 'The heron stands in the pond. A heron eats frogs.');
  await until(() => !readIndex().includes('osprey'));

  for (const word of ['osprey', 'heron']) {
    await until(async () =>
      (await searchDocuments(asker, word)).passages.some(({ text }) => text.includes(word)),
    );
  }
  expect(readIndex()).not.toMatch(/osprey|heron/);
});

test('a server that ignores its limits gets no broadcast, file or stream over libp2p', async () => {
  const { mesh, office, asker, limit } = await startServers(['web1']);
  const server = mesh.nodes[1]!;
  vi.spyOn(server.peer.servers, 'set').mockReturnValue();
  const onServer = await mesh.attach(1, 'listener');
  const gossiped: string[] = [];
  server.transport.libp2p.services.pubsub.addEventListener('message', ({ detail }) =>
    gossiped.push(Buffer.from(detail.data).toString()),
  );

  async function reach(word: string) {
    await asker.send({ type: 'broadcast', query: word });
    // Its attachment follows the broadcast on the same stream.
    const { did } = await mesh.attach(0, 'later');
    await until(() => gossiped.join().includes(did));

    const fetching = onServer.blobs.get(
      await asker.blobs.put('note.txt', 'text/plain', Buffer.from(word)),
      asker.did,
    );
    const opening = office.transport.openStream(server.did, `/amp/${asker.mesh}/channel/1`);
    const settled = await Promise.allSettled([fetching, opening]);
    return [gossiped.join().includes(word), ...settled.map(({ status }) => status === 'fulfilled')];
  }

  expect(await reach('HERON')).toEqual([true, true, true]);
  limit();
  expect(await reach('OSPREY')).toEqual([false, false, false]);
});

test('a node with a gate, which has no calls, searches a server by mail', async () => {
  const { mesh, asker, kinds, limit } = await startServers(['web1'], ['award']);
  limit();
  await until(() => mesh.nodes[1]!.peer.servers.hasSelf);
  await kinds.log!(['order ord-4711 failed']);

  const { records } = await connectSources(asker).lookup({ identifiers: ['ord-4711'] });
  expect(records).toHaveLength(1);
});

test('a source in code on a server answers', async () => {
  const { asker, kinds, limit } = await startServers(['web1']);
  limit();
  await kinds.code!(['order ord-4711 failed']);
  await until(async () => (await listSources(asker, {})).sources.length === 1);

  const { records } = await connectSources(asker).lookup({ identifiers: ['ord-4711'] });
  expect(records).toHaveLength(1);
});
