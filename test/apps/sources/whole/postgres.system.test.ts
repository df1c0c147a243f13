/** PostgreSQL filters, limits and counts for a query, and the result equals psql's. All data is invented. */

import { generateKeyPairSync } from 'node:crypto';
import { expect, onTestFinished, test } from 'vitest';
import { openPostgresShare } from '../../../../apps/sources/kinds/postgres/postgres-share.ts';
import { openExit } from '../../../../apps/sources/serve/open-exit.ts';
import { RandomStream } from '../../../../sim/clock/random.ts';
import { askExit } from '../local-share.ts';
import { hasPostgres, startPostgres } from '../postgres-server.ts';
import { startOwners } from './one-database.ts';

const seed = Number(process.env.AMPMESH_TEST_SEED ?? 1);
const conditions = [
  'id = 77',
  '40 > id',
  'id <= 20.5',
  "id IN (3, '4', 90)",
  'id NOT IN (3, NULL)',
  'n <> 2',
  'n IS NULL',
  'n NOT IN (1, 2)',
  'total BETWEEN 0.1 AND 0.5',
  'total > 0.255',
  "login = 'u1'",
  "login <> 'U1'",
  "login > 'u2'",
  "login = 'x''; --'",
  "seen >= '2026-01-03'",
  "seen < TIMESTAMP '2026-01-04' - INTERVAL '3 hours'",
  "day < TIMESTAMP '2026-01-09 12:00'",
  "day = '2026-01-09'",
  'paid = true',
  '(id < 9 OR n = 1)',
  'id % 2 = 0',
];

test.skipIf(!hasPostgres)(
  'the server does its share, sees no SQL of the asker, and is counted once',
  async () => {
    const { server, psql, readLog, stop } = await startPostgres();
    onTestFinished(stop);
    psql(`CREATE VIEW orders AS SELECT i id, timestamptz '2026-01-01Z' + i * interval '1 s' created_at FROM generate_series(1, 1000100) i;
    CREATE TABLE items AS SELECT i id, nullif(i % 4, 0) n, (i / 100.0)::numeric(8, 2) total, 'u' || i % 5 login, i % 3 = 0 paid,
      timestamptz '2026-01-01Z' + i * interval '1 h' seen, date '2026-01-01' + i AS day, 4700 + i cvv,
      'password=MadeUp7Value' note FROM generate_series(1, 100) i`);
    const { addOwner, share, whole, sources } = await startOwners();
    const { inputs } = await openPostgresShare(
      { server, tables: ['orders', 'items'], allowsQueries: true },
      () => undefined,
    ).listInputs({ kind: 'describe' }, { deadlineAtMs: Date.now() + 60_000 });
    await addOwner('shop', 1, [...inputs]);

    async function compare(sql: string): Promise<void> {
      const { rows, coverage } = await sources.query({ sql });
      const expected = psql(`SET TimeZone = 'UTC'; ${sql}`);
      expect
        .soft([coverage.isComplete, ...rows.map((row) => row.slice(2).join('|'))], sql)
        .toEqual([true, ...expected]);
    }
    for (const sql of [
      'SELECT count(*) FROM orders',
      'SELECT id FROM orders WHERE id = 77',
      'SELECT id FROM orders LIMIT 5',
      "SELECT count(*), min(id) FROM orders WHERE created_at >= '2026-01-12 13:40'",
    ]) {
      await compare(sql);
    }

    const draw = RandomStream.fromSeed(seed);
    for (const condition of conditions) {
      const other = draw.pick(conditions);
      await compare(`SELECT count(*) FROM items WHERE ${condition}`);
      await compare(
        draw.pick([
          `SELECT -id AS id FROM items WHERE ${condition} ORDER BY id LIMIT 3`,
          `SELECT id FROM items WHERE ${condition} AND ${other} ORDER BY n DESC NULLS LAST, id LIMIT 3 OFFSET 1`,
          `SELECT count(*), (SELECT sum(n) FROM items WHERE ${other}) FROM items WHERE ${condition}`,
          `SELECT count(*) FROM generate_series(90, 110) g(k) LEFT JOIN items ON id = k WHERE ${condition}`,
          `SELECT count(*) FROM (SELECT n AS id, id AS n, total, login, paid, seen, day FROM items) i WHERE ${condition}`,
        ]),
      );
    }

    const earlier = readLog().length;
    await share('web', { 'wanted.csv': 'id\n77\n78\n' });
    expect((await whole('SELECT source, count(*) AS own_alias FROM orders GROUP BY ALL')).rows).toEqual([
      ['shop', 1_000_100],
    ]);
    expect((await whole('SELECT o.id FROM orders o, wanted w WHERE o.id = w.id AND o.id < 78')).rows).toEqual(
      [[77]],
    );
    expect((await whole('SELECT DISTINCT cvv FROM items, wanted')).rows).toEqual([['[credential]']]);
    for (const guess of ["cvv = '4701'", "note = 'password=MadeUp7Value'"]) {
      expect((await whole(`SELECT count(*) FROM items WHERE ${guess}`)).rows).toEqual([[0]]);
    }
    expect((await whole("SELECT count(*) FROM items WHERE note = 'password=[credential]'")).rows).toEqual([
      [100],
    ]);
    expect(readLog().slice(earlier)).not.toMatch(/own_alias|< 78|\{"?4701|MadeUp7Value/);

    await addOwner('again', 2, [...inputs]);
    await expect(whole('SELECT count(*) FROM items')).rejects.toThrow('2 copies of items');
    const merged = await sources.query({
      sql: 'SELECT count(*) n FROM items',
      merge: 'SELECT sum(n) FROM parts',
    });
    expect(merged.coverage.gaps).toMatchObject([
      { severity: 'assumed', text: expect.stringMatching(/shop on .*again on /) },
    ]);
  },
);

test.skipIf(!hasPostgres)('a filter does not unmask a private key that has a row for each line', async () => {
  const { server, psql, readLog, stop } = await startPostgres();
  onTestFinished(stop);
  const pem = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({
    type: 'pkcs8',
    format: 'pem',
  });
  psql(`CREATE TABLE output AS SELECT id, line FROM string_to_table('${pem}', E'\\n') WITH ORDINALITY AS t (line, id);
    CREATE VIEW shown AS TABLE output;
    CREATE TABLE wordlike AS SELECT id, CASE id WHEN 4 THEN 'paid' ELSE line END line FROM output;
    INSERT INTO output SELECT i, 'cus_NffrFeUf' FROM generate_series(10, 20000) i;
    ALTER TABLE output ADD PRIMARY KEY (id); ANALYZE output`);
  const tables = ['output', 'shown', 'wordlike'];
  const share = openPostgresShare({ server, tables, allowsQueries: true }, () => undefined);
  const { query } = askExit(openExit(share, { cursorKey: Buffer.alloc(32) }));

  expect((await query('SELECT line FROM output WHERE id = 9000')).rows).toEqual(['cus_NffrFeUf']);
  expect(readLog()).not.toContain('true OR');

  // The fourth line is the short one.
  for (const table of tables) {
    for (const choice of ['id = 3', 'id > 2 ORDER BY id LIMIT 1', 'id = 4', 'id > 3 ORDER BY id LIMIT 1']) {
      const sql = `SELECT line FROM ${table} WHERE ${choice}`;
      expect.soft((await query(sql)).rows, sql).toEqual(['[credential]']);
    }
  }
});
