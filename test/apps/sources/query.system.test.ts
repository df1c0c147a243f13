/** Queries, grep and citations, through tools and HTTP. All data is invented and model-written. */
import { globSync, mkdirSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import { expect, test } from 'vitest';
import {
  type DocumentTool,
  describeToolResult,
  serveDocuments,
} from '../../../apps/documents/client/index.ts';
import { searchSources, sourceTools } from '../../../apps/sources/client/index.ts';
import { postToSources } from '../../../client/connection/index.ts';
import { connectSources, defineAgent, defineSource, type QueryResult } from '../../../client.ts';
import { documentsCapability } from '../../../protocol/own-marks.ts';
import { until } from '../../harness/nodes.ts';
import { type SourceMesh, startSourceMesh, time } from './source-mesh.ts';

const secret = 'MadeUp7Value';
const tables = ['invoices', 'carriers', 'coupons', 'regions', 'shelves', 'stores'];
const appLog = [
  `${time(0)} INFO using password=${secret}`,
  ...Array.from(
    { length: 60 },
    (_, at) => `${time(at + 1)} ERROR pool exhausted rt=1.${at % 10}s user="Ann Lee"`,
  ),
  `${time(70)} FATAL worker crashed`,
  '    at main.js:7',
  `${time(71)} {"level":"info","error":null,"http":{"status":500}}`,
].join('\n');

function writeShop({ folderOf }: SourceMesh, name: string): void {
  mkdirSync(folderOf(name));
  const db = new DatabaseSync(join(folderOf(name), 'shop.db'));
  for (const table of tables.slice(1)) db.exec(`CREATE TABLE ${table} AS SELECT 'standard' AS name`);
  db.exec(`CREATE TABLE invoices (id INT, customer_id INT, cents INT, paid DATETIME, note TEXT);
    INSERT INTO invoices VALUES (9007199254740993, 7, 100, '2026-03-09T10:00:00+02:00', ''),
      (2, 70, 0.5, NULL, 'a "b",\nc')`);
  db.close();
}

async function callTool(
  { asker }: SourceMesh,
  name: keyof typeof sourceTools,
  input: Record<string, unknown>,
) {
  return describeToolResult(
    await (sourceTools[name] as DocumentTool).run(input, { agent: asker, passagesMax: 30 }),
  );
}

test('values, fields and samples are exact, and every citation can be opened', async () => {
  const world = await startSourceMesh();
  const sources = connectSources(world.asker);
  writeShop(world, 'shop');
  await Promise.all([
    world.share('shop', {}),
    ...['web1', 'web2'].map((name) => world.share(name, { 'app.log': appLog })),
  ]);

  const { entries } = await sources.catalogue();
  expect(entries.map((entry) => entry.sources.map(({ source }) => source))).toEqual([
    ['shop'],
    ['web1', 'web2'],
  ]);
  expect(entries[0]!.tables.map(({ name }) => name).sort()).toEqual(tables.toSorted());

  const invoices = await sources.query({
    sql: 'FROM invoices',
    merge: 'SELECT id, cents, paid, note FROM parts',
  });
  expect(invoices.rows).toEqual([
    ['9007199254740993', 100, '2026-03-09T08:00:00Z', ''],
    [2, 0.5, null, 'a "b",\nc'],
  ]);
  const fields = await sources.query({
    sql: `SELECT count_if(num(text, 'rt') > 1.5), max(field(text, 'user')), count(field(text, 'error')),
      max(num(text, 'http.status')), max(time) FILTER (text LIKE ' %') FROM lines`,
    owner: 'web1',
  });
  expect(fields.rows[0]!.slice(2)).toEqual([24, 'Ann Lee', 0, 500, '2026-03-09T08:01:10Z']);

  expect((await sources.match({ text: 'invoices' })).records).toHaveLength(2);
  expect((await sources.lookup({ identifiers: ['customer_id=7'] })).records).toMatchObject([
    { place: 'table invoices, row 1' },
  ]);
  expect((await sources.match({ text: '', owner: 'shop' })).coverage.gaps).toMatchObject([
    { severity: 'cut' },
  ]);
  const sample = await sources.match({ text: 'pool exhausted', owner: 'web1' });
  expect(sample.records[0]).toMatchObject({
    count: 60,
    firstAt: Date.parse(time(1)),
    lastAt: Date.parse(time(60)),
  });
  expect(sample.coverage.sources[0]!.read).toEqual([
    { name: 'app.log', since: Date.parse(time(0)), until: Date.parse(time(71)) },
  ]);
  expect(await callTool(world, 'search_records', { words: 'pool exhausted' })).toMatch(
    /08:00:01Z.*query compares/s,
  );
  expect(await callTool(world, 'search_records', { identifiers: ['rt=1\\.[5-9]'] })).toContain(
    'regexp_matches',
  );

  expect(await sources.grep({ pattern: 'RT=1\\.[5-9]', ignoreCase: true, limit: 2 })).toMatchObject({
    total: 60,
    firstAt: Date.parse(time(6)),
    records: [
      { source: 'web1', line: 61 },
      { source: 'web2', line: 61 },
    ],
  });
  const around = await sources.grep({ text: 'crashed', context: 1, owner: 'web2' });
  expect(around.records.map(({ line, isContext }) => [line, isContext])).toEqual([
    [61, true],
    [62, undefined],
    [63, true],
  ]);
  expect((await sources.grep({ text: "rt=1..' OR true --" })).total).toBe(0);
  await expect(sources.grep({ pattern: '(' })).rejects.toMatchObject({ code: 'AMP-1502' });

  const place = `byte ${appLog.indexOf('FATAL')}`;
  expect(await callTool(world, 'read_document', { file: 'app.log', owner: 'web1', place })).toMatch(
    /62: \S+ FATAL/,
  );
  const timed = await searchSources(world.asker, 'pool exhausted', { since: time(60), owners: ['web1'] });
  expect(timed.passages).toMatchObject([{ line: 61 }]);
});

test('SQL reaches no credential, file or setting, and a runaway query leaves the source working', async () => {
  const { share, asker, mesh, folderOf } = await startSourceMesh();
  await share('web', {
    'app.log': appLog,
    'accounts.csv': `login,password\nann,${secret}\n`,
    'page.html': `<p>Hello</p><p hidden>${secret}</p>`,
  });
  const query = (sql: string, more = {}) => postToSources<QueryResult>(asker, 'query', { sql, ...more });
  const raw = join(folderOf('web'), 'app.log');

  const shown = await Promise.all([
    query('FROM lines'),
    query('FROM accounts'),
    query('SELECT password::INT FROM accounts').catch(String),
  ]);
  expect(JSON.stringify(shown)).not.toContain(secret);
  expect((await query('FROM lines', { contains: secret })).rows).toEqual([]);

  for (const sql of [
    `FROM read_text('${raw}')`,
    `FROM '${raw}'`,
    `COPY (SELECT 1) TO '${raw}'`,
    "SELECT current_setting('allowed_paths')",
    'FROM information_schema.views',
    'SELECT 1; SELECT 2',
  ]) {
    await expect(query(sql), sql).rejects.toMatchObject({ code: 'AMP-1502' });
    await expect(query('SELECT 1', { merge: sql }), sql).rejects.toMatchObject({ code: 'AMP-1502' });
  }
  await expect(query('SELECT name FROM accounts')).rejects.toThrow(
    'accounts(login VARCHAR, password VARCHAR)',
  );

  for (const sql of [
    'SELECT sum(hash(range)) FROM range(1e14::BIGINT)',
    'SELECT list(range) FROM range(1e10::BIGINT)',
  ]) {
    expect(await query(sql, { timeoutMs: 1_000 })).toMatchObject({
      rows: [],
      coverage: { isComplete: false },
    });
  }
  expect((await query('SELECT login FROM accounts')).rows[0]).toContain('ann');

  const listCached = () => globSync(join(mesh.folder, 'web-home/query-cache/*'));
  expect(listCached()).not.toEqual([]);
  expect(listCached().filter((path) => readFileSync(path).includes(secret))).toEqual([]);
  for (const file of ['app.log', 'accounts.csv']) rmSync(join(folderOf('web'), file));
  await until(() => listCached().length === 0);
});

test('audiences, budgets, consent and the access log apply, and an older source is named', async () => {
  const world = await startSourceMesh();
  const { share, asker, mesh, run } = world;
  const sources = connectSources(asker);
  const sql = 'SELECT count(*) FROM lines';

  const member = await mesh.attach(0, 'member');
  const owner = await share('private', { 'app.log': appLog }, { with: [member.did], daily: 1 });
  await share('open', { 'app.log': appLog });
  expect(JSON.stringify(await sources.query({ sql }))).not.toContain('private');
  const admitted = await connectSources(member).query({ sql });
  expect(admitted).toMatchObject({ rows: { length: 2 }, coverage: { label: [{ agent: owner.did }] } });
  expect(await connectSources(member).query({ sql })).toMatchObject({
    rows: { length: 1 },
    coverage: { isComplete: false },
  });
  const [log] = globSync(join(mesh.folder, 'private-home/access-*.jsonl'));
  expect(readFileSync(log!, 'utf8')).toMatch(/"action":"query".*"file":"app.log"/);

  writeShop(world, 'shop');
  await share('shop', {}, { include: ['databases'] });
  const refused = await sources.query({ sql: 'FROM invoices' });
  expect(refused.rows).toEqual([]);
  expect(refused.coverage.gaps).toContainEqual(
    expect.objectContaining({ source: 'shop', severity: 'unread' }),
  );

  const lookup = () => [`acct-5521 has password=${secret}`];
  await run(defineAgent({ name: 'code', skills: [defineSource({ name: 'code', lookup, mask: true })] }));
  asker.directory.clear();
  expect((await sources.lookup({ identifiers: ['acct-5521'] })).records[0]!.text).toBe(
    'acct-5521 has password=[credential]',
  );
  expect((await sources.query({ sql })).coverage.isComplete).toBe(true);

  const older = await mesh.attach(0, 'older', [documentsCapability]);
  serveDocuments(older, { share: 'passages', version: () => '1', search: expect.unreachable });
  expect(await callTool(world, 'query', { sql, merge: 'SELECT sum(#3) FROM parts' })).toMatch(
    /\n64\nINCOMPLETE.*older/,
  );
});

test('a lead has the catalogue in its first prompt, and its citation can be run again', async () => {
  const { share, ask, asker, startLlm, prompts } = await startSourceMesh();
  await share('web', { 'app.log': appLog });
  const request = {
    sql: "SELECT count(*) n FROM lines WHERE text LIKE '%pool%'",
    merge: 'SELECT sum(n) FROM parts',
  };
  await startLlm('clerk', { can: 'answers questions' }, (results) =>
    results.length === 0 ? ['query', request] : `It happened 60 times ${/\[\d+\]/.exec(results[0]!)![0]}.`,
  );

  const { text, team } = await ask('How often was the pool exhausted?');
  expect(prompts[0]!.prompt).toContain('lines of app.log');
  expect(text).toContain(`ampmesh query "${request.sql}" --merge "${request.merge}"`);
  const cited = JSON.parse(team!.sources.find(({ sourceQuery }) => sourceQuery)!.sourceQuery!);
  expect((await connectSources(asker).query(cited)).rows).toEqual([[60]]);
});
