/** Differing types, copies, masks, limits and malformed replies. All data is invented. */

import { execFileSync } from 'node:child_process';
import { expect, test } from 'vitest';
import { connectSources } from '../../../../client.ts';
import type { QueryResult, Rows } from '../../../../protocol/sources/index.ts';
import { isGate } from '../../../tiers.ts';
import { toAccessLine } from '../central-copy.ts';
import { openOracle, startOwners } from './one-database.ts';

const listGaps = ({ coverage }: QueryResult) =>
  coverage.gaps.map(({ severity, source = '' }) => `${severity} ${source}`.trim());
const complete = (...rows: unknown[][]) => ({ rows, coverage: { isComplete: true } });

test.skipIf(isGate)('files with other types, names and columns form one table', async () => {
  const { share, whole, sources } = await startOwners();
  const log = toAccessLine({ second: 1, customer: 1, path: '/', status: 200, ms: 5 });
  await share('web1', {
    'quota.csv': 'Who,gb,ver,load\nc1,900,1.9,0.5\nb,85,1.10,0.5\n',
    'access.log': log.repeat(3),
  });
  await share('web2', { 'quota.csv': 'who,GB,ver,load,rack\nc,1000,1.10.2,0.125,r1\nd,70,1.9,0.125,r1\n' });
  await share('web3', { 'quota.csv': 'who,gb\n' });
  const merged = (sql: string, merge: string) => sources.query({ sql, merge });

  expect(await whole('SELECT max(gb), sum(load), count(rack) FROM quota')).toMatchObject(
    complete([1000, 1.25, 2]),
  );
  expect(await merged('SELECT max(gb) m FROM quota', 'SELECT max(m) FROM parts')).toMatchObject(
    complete([1000]),
  );
  expect(await merged('SELECT sum(gb) s FROM quota', 'SELECT sum(s) FROM parts')).toMatchObject(
    complete([2055]),
  );
  expect((await sources.query({ sql: 'FROM quota' })).columns).toHaveLength(7);
  expect(listGaps(await whole('SELECT DISTINCT ver FROM quota'))).toContain('assumed');
  expect(listGaps(await merged('FROM quota', 'SELECT DISTINCT ver FROM parts'))).toContain('assumed');
  expect(listGaps(await whole('SELECT list(who) FROM quota'))).toContain('assumed');

  expect(await whole("SELECT source, count(*) FROM quota WHERE source > 'web1' GROUP BY ALL")).toMatchObject(
    complete(['web2', 2]),
  );
  expect(
    await whole('SELECT source, gb, sum(bytes) FROM requests JOIN quota ON username = who GROUP BY ALL'),
  ).toMatchObject(complete(['web1', 900, 1536]));
  for (const sql of ['SELECT *, duration FROM requests LIMIT 1', 'FROM lines ORDER BY line']) {
    const { columns, rows } = await sources.query({ sql });
    expect(await whole(sql)).toMatchObject({ columns, rows });
  }
  expect(
    await whole(`WITH a(k, v) AS (VALUES (1, NULL), (1, 4), (1, 6))
      SELECT v, EXISTS (SELECT 1 FROM a y WHERE y.k = x.k AND y.v <> x.v) FROM a x ORDER BY v`),
  ).toMatchObject(complete([4, true], [6, true], [null, false]));

  for (const sql of [
    'FROM nothing',
    'SELECT nothing FROM quota',
    'SELECT who::INT FROM quota',
    "FROM read_text('quota.csv')",
    'SELECT 1; SELECT 2',
  ]) {
    await expect(whole(sql), sql).rejects.toMatchObject({ code: 'AMP-1502' });
  }
  await expect(whole('FROM quota', { merge: 'FROM parts' })).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('clones are not counted twice, also if one is ahead', async () => {
  const { kinds, share, folderOf, whole, sources, mesh } = await startOwners();
  const git = (...words: string[]) =>
    execFileSync('git', ['-c', 'user.name=A', '-c', 'user.email=a@example.com', ...words], {
      cwd: mesh.folder,
      stdio: 'pipe',
    });
  await kinds.git!(['first', 'second']);
  git('clone', 'git', 'clone');
  git('init', 'other');
  for (const name of ['clone', 'other']) {
    git('-C', folderOf(name), 'commit', '--allow-empty', '-m', name);
    await share(name, {}, { include: ['history', 'queries'] });
  }

  const sql = 'SELECT count(*) n FROM commits';
  await expect(whole(sql)).rejects.toThrow(/clone on .*git on .*--on/);
  expect(await whole(sql, { owner: 'clone,other' })).toMatchObject({ rows: [[4]], coverage: { gaps: [] } });
  expect(listGaps(await sources.query({ sql, merge: 'SELECT sum(n) FROM parts' }))).toEqual(['assumed']);
});

test('a filter, a join or a distinct count on masked values is incomplete, and a private source keeps its columns', async () => {
  const { share, sources, whole, mesh, addOwner, exchanges } = await startOwners();
  const deals = 'email,eur\na@example.com,30\nb@example.com,40\n';
  const clients = 'email,city\na@example.com,Oslo\nb@example.com,Riga\n';
  await share('crm', { 'clients.csv': clients, 'deals.csv': deals }, { unmask: ['!email'] });
  await share('web', {
    'leads.csv': deals,
    'app.log': '2026-03-09T08:00:00Z user=ann password=MadeUp7Value\n',
  });

  const join = 'SELECT city, sum(eur) FROM clients JOIN deals USING (email) GROUP BY ALL';
  for (const [query, isComplete] of [
    [{ sql: join }, false],
    [{ sql: "SELECT count(*) FROM clients WHERE email LIKE '%.com'" }, false],
    [{ sql: "SELECT count_if(e LIKE 'a%') FROM (SELECT email e FROM clients)", whole: true }, false],
    [{ sql: "SELECT count(*) FROM clients c, leads WHERE c.email = 'a' OR eur = 1", whole: true }, false],
    [{ sql: 'FROM clients', merge: "SELECT count(*) FROM parts WHERE email IN ('a')" }, false],
    [{ sql: "FROM clients WHERE city = 'Oslo' AND email IS NOT NULL" }, true],
    [{ sql: "SELECT count(*) FROM lines WHERE text LIKE '%ann%'", whole: true }, true],
    [{ sql: 'SELECT count(DISTINCT e) FROM (SELECT lower(email) e FROM clients)' }, false],
    [{ sql: 'SELECT email FROM clients', merge: 'SELECT count(DISTINCT email) FROM parts' }, false],
    [{ sql: 'SELECT count(email), count(DISTINCT city) FROM clients' }, true],
    [{ sql: 'SELECT city FROM clients c, leads l WHERE md5(c.email) = md5(l.email)', whole: true }, false],
    [{ sql: "SELECT count(DISTINCT field(text, 'password')) FROM lines", whole: true }, false],
    [{ sql: "SELECT count(DISTINCT field(text, 'user')) FROM lines", whole: true }, true],
  ] as const) {
    expect.soft((await sources.query(query)).coverage.isComplete, query.sql).toBe(isComplete);
  }

  const member = await mesh.attach(0, 'member');
  const owner = await share('hr', { 'staff.csv': 'name,severance\nann,7\n' }, { with: [member.did] });
  await addOwner('open', 2, [await (await openOracle()).toTable('staff', "SELECT 'bob' AS name")]);
  expect(await whole('FROM staff')).toMatchObject({ rows: [['bob']], coverage: { label: [] } });
  expect(await connectSources(member).query({ sql: 'FROM staff', whole: true })).toMatchObject({
    rows: { length: 2 },
    coverage: { label: [{ agent: owner.did }] },
  });
  expect(exchanges.map(({ sql }) => sql).join()).not.toMatch(/severance|ann/);
});

test('a malformed part is a gap of its source, and a large one is computed or refused', async () => {
  const { addOwner, whole } = await startOwners();
  const { toTable } = await openOracle();
  const good = await toTable('t', 'SELECT 1::BIGINT v');
  await addOwner('good', 1, [good]);
  const odd = await addOwner('odd', 2, [good]);
  function send(change: Partial<Rows>, sql = 'SELECT sum(v + n) FROM t, (SELECT 0 n)') {
    // The first round asks only for the columns.
    odd.alter = (reply) =>
      change.columns || reply.result!.rows.length > 0
        ? { ...reply, result: { ...reply.result!, ...change } }
        : reply;
    return whole(sql);
  }

  for (const change of [
    { rows: [['x', '1']] },
    { rows: [['5', '-1']] },
    { rows: [['5', '9000000000']] },
    { columns: [{ name: 'v', type: 'INTEGER) AS v, (1' }] },
  ]) {
    const result = await send(change);
    expect.soft([result.rows, listGaps(result)], JSON.stringify(change)).toEqual([[[1]], ['failed odd']]);
  }

  const many = {
    rows: [
      ['5', '30000000'],
      ['9', '20000000'],
    ],
  };
  expect(await send(many, 'SELECT median(v), quantile_cont(v, 0.95) FROM t')).toMatchObject(complete([5, 9]));
  expect(await send(many)).toMatchObject(complete([330_000_001]));
  expect(await send(many, 'SELECT mad(v) FROM t')).toMatchObject({
    rows: [],
    coverage: { isComplete: false },
  });
  const cut = await send({ isCut: true });
  expect([cut.rows, listGaps(cut)]).toEqual([[], ['cut', 'cut odd']]);
  expect(cut.coverage.gaps[1]!.text).toContain('shorter time window');

  const changed = await toTable('t', 'SELECT 1.5::DOUBLE v');
  odd.alter = (reply) => {
    odd.inputs = [changed];
    return reply;
  };
  expect(listGaps(await whole('SELECT sum(v) FROM t'))).toEqual(['failed odd']);
});

test.skipIf(isGate)(
  'one source may use the bytes that others leave, and a long query does not fail a short one',
  async () => {
    const { share, sources, asker } = await startOwners();
    await share('large', { 'big.csv': 'n\n3000\n', 'app.log': '2026-03-09T08:00:00Z started\n' });
    await share('small', { 'tiny.csv': 'n\n1\n' });
    const others = Array.from({ length: 7 }, (_, at) => [`other${at}`, 'FROM tiny']);
    const sql = {
      wide: "SELECT unnest(range(n)), repeat('x', 1000) FROM big",
      ...Object.fromEntries(others),
    };
    expect(await sources.query({ sql, merge: 'SELECT count(*) FROM wide' })).toMatchObject(complete([3000]));

    const stop = new AbortController();
    const endless = {
      sql: 'SELECT sum(hash(range, text)) FROM lines, range(1e14::BIGINT)',
      timeoutMs: 240_000,
    };
    const long = connectSources(asker, { signal: stop.signal }).query(endless);
    for (let count = 0; count < 2; count += 1) {
      expect(await sources.query({ sql: 'SELECT count(*) FROM lines', whole: true })).toMatchObject(
        complete([1]),
      );
    }
    stop.abort();
    await Promise.allSettled([long]);
  },
);
