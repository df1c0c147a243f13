/** A query of PostgreSQL gives what psql gives, or has a notice that names the column. */
import { afterAll, beforeAll, describe, expect, onTestFinished, test, vi } from 'vitest';
import { openPostgresShare } from '../../../apps/sources/kinds/postgres/postgres-share.ts';
import { openSession } from '../../../apps/sources/kinds/postgres/session.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { quoteText } from '../../../protocol/sources/index.ts';
import { until } from '../../harness/nodes.ts';
import { askExit } from './local-share.ts';
import { hasPgBouncer, hasPostgres, startPostgres } from './postgres-server.ts';

/** The types that must be right. A constant of each is compared too. */
const samples: Readonly<Record<string, readonly string[]>> = {
  int2: ['900', '10000', '-25'],
  int4: ['900', '2147483647', '-25'],
  int8: ['9007199254740993', '9007199254740992', '-9223372036854775808'],
  float4: ['0.1', 'NaN', '-Infinity', '1e20'],
  float8: ['0.30000000000000004', '0.3', 'NaN', 'Infinity', '-0', '0'],
  'numeric(20,4)': ['1234567890123456.7891', '1234567890123456.7892', '-0.0001', '9'],
  bool: ['true', 'false'],
  text: ['ab', 'ab ', 'Ab', '', 'é', 'z'],
  varchar: ['ab', 'ab ', 'Ab', ''],
  name: ['ab', 'Ab'],
  bpchar: ['ab', 'ab ', 'b'],
  'char(5)': ['ab', 'ab ', 'abc', ''],
  uuid: ['a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11', '0AEEBC99-9C0B-4EF8-BB6D-6BB9BD380A11'],
  date: ['2026-03-09', '0999-12-31', '1970-01-01'],
  timestamp: ['2026-03-09 08:00:00.000001', '2026-03-09 08:00', 'infinity', '1900-01-01'],
  timestamptz: ['2026-03-09 08:00:00+00', '2026-03-09 17:00+09', '2026-03-09 07:00-05', '-infinity'],
  cents: ['900', '10000', '25'],
  price: ['9.10', '100.05'],
};

describe.skipIf(!hasPostgres && !process.env.CI)('PostgreSQL', () => {
  let postgres: Awaited<ReturnType<typeof startPostgres>>;
  const hour = { since: Date.now() - 3_600_000 };
  const notice = (part: string) => ({ severity: 'assumed', text: expect.stringContaining(part) });
  const serverOf = (user: string) => ({
    url: postgres.server.url.replace('app@', `${user}@`),
    password: 'x',
  });
  const open = (tables: string[], server = serverOf('reader')) =>
    askExit(
      openExit(
        openPostgresShare({ server, tables, allowsQueries: true }, () => undefined),
        { cursorKey: Buffer.alloc(32) },
      ),
    );

  beforeAll(async () => {
    postgres = await startPostgres();
    postgres.psql(`CREATE USER reader PASSWORD 'x' IN ROLE pg_read_all_data; ALTER ROLE reader SET timezone = 'UTC';
      CREATE USER tokyo PASSWORD 'x' IN ROLE pg_read_all_data; CREATE EXTENSION citext; CREATE DOMAIN cents AS integer;
      CREATE DOMAIN amount AS numeric(8,2); CREATE DOMAIN price AS amount; CREATE TYPE prio AS ENUM ('low', 'high')`);
  });
  afterAll(() => postgres.stop());

  test.each(Object.entries(samples))('%s is equal, ordered and grouped as in psql', async (type, values) => {
    const rows = [...values.map(quoteText), quoteText(values[0]!), 'NULL'].map(
      (value, id) => `(${id}, ${value})`,
    );
    postgres.psql(`DROP TABLE IF EXISTS t; CREATE TABLE t (id int, v ${type}); INSERT INTO t VALUES ${rows}`);
    const sql = `SELECT id, (v = ${quoteText(values[0]!)})::int, rank() OVER (ORDER BY v NULLS LAST), count(*) OVER (PARTITION BY v) FROM t ORDER BY id`;
    expect(await open(['t']).query(sql)).toEqual({ rows: postgres.psql(sql), gaps: [] });
  });

  test('every other type has a notice when its column is used', async () => {
    const builtIn = postgres.psql(`SELECT typname FROM pg_type WHERE typnamespace = 'pg_catalog'::regnamespace
      AND typtype IN ('b', 'r', 'm') AND typname !~ '^_'`);
    // A column of bytea is not shared, so a query that names it fails.
    const types = [...builtIn, '_int4', '_text', 'citext', 'prio'].filter(
      (type) => !(type in samples) && type !== 'bytea',
    );
    postgres.psql(
      `CREATE TABLE others (${types.map((type) => `c_${type} "${type}"`)}, c_german text COLLATE "de-x-icu")`,
    );
    const columns = [...types, 'german'].map((type) => `c_${type}`);
    const { query } = open(['others']);
    console.log(
      `Of ${builtIn.length} built-in types, ${builtIn.filter((type) => type in samples).length} are exact.`,
    );

    expect((await query('SELECT count(*) FROM others')).gaps).toEqual([]);
    while (columns.length > 0) {
      const some = columns.splice(0, 8);
      expect((await query(`SELECT ${some} FROM others`)).gaps).toEqual(some.map(notice));
    }
  });

  test.each([
    ['interval', ['1 mon 2 days', '9 hours', '10 days']],
    ['money', ['9', '1000', '-20']],
    ['inet', ['10.0.0.9', '10.0.0.100', '10.0.0.10']],
    ['citext', ['b', 'C', 'a']],
    ['int[]', ['{9,1}', '{10}', '{}']],
  ])('the cast that the notice of %s advises orders as psql does', async (type, values) => {
    postgres.psql(
      `DROP TABLE IF EXISTS t; CREATE TABLE t (id serial, v ${type}); INSERT INTO t (v) VALUES ${values.map((value) => `('${value}')`)}`,
    );
    const { query } = open(['t']);
    const [, cast] = /Use (.*?)(?: for \w+)?\.$/.exec((await query('SELECT max(v) FROM t')).gaps[0]!.text)!;
    expect((await query(`SELECT id FROM t ORDER BY ${cast}`)).rows).toEqual(
      postgres.psql('SELECT id FROM t ORDER BY v'),
    );
  });

  test('views have the zone of psql, and times leave in UTC', async () => {
    postgres.psql(`CREATE TABLE sale AS SELECT '2026-12-01 00:00+09'::timestamptz + g * interval '1 hour' AS sold FROM generate_series(0, 23) g;
      CREATE VIEW sale_days AS SELECT sold::date AS day, count(*) FROM sale GROUP BY 1;
      CREATE TABLE visits AS SELECT now()::timestamp AS seen;
      CREATE VIEW recent AS SELECT * FROM visits WHERE seen BETWEEN now() - interval '1 hour' AND now()`);
    const { query } = open(['sale', 'sale_days', 'recent'], serverOf('tokyo'));
    for (const sql of ['SELECT * FROM sale_days', 'SELECT count(*) FROM recent']) {
      expect(await query(sql)).toEqual({ rows: postgres.psql(sql), gaps: [] });
    }
    expect(await query('SELECT min(sold) FROM sale')).toEqual({
      rows: ['2026-11-30 15:00:00'],
      gaps: [notice('Asia/Tokyo')],
    });
  });

  test('what narrows the rows is reported, and a window applies to dates', async () => {
    postgres.psql(`CREATE TABLE tickets AS SELECT generate_series(1, 40) id; ALTER TABLE tickets ENABLE ROW LEVEL SECURITY;
      CREATE TABLE invoices AS SELECT NULL::timestamptz deleted_at, now() created_at FROM generate_series(1, 10);
      CREATE TABLE daily AS SELECT date '2026-03-09' - g AS day FROM generate_series(0, 99) g`);
    const { query } = open(['tickets', 'invoices', 'daily']);
    expect(await query('SELECT count(*) FROM tickets')).toEqual({
      rows: ['0'],
      gaps: [notice('row-level security')],
    });
    expect((await query('SELECT count(*) FROM invoices', hour)).gaps).toContainEqual(
      notice('10 rows without a time'),
    );
    expect((await query('SELECT count(day) FROM daily', { since: Date.UTC(2026, 2, 8, 23) })).rows).toEqual([
      '2',
    ]);
  });

  test('a row names its foreign keys to shared tables', async () => {
    postgres.psql(`CREATE TABLE companies (id int PRIMARY KEY); CREATE TABLE contracts (holder int REFERENCES companies, code text);
      INSERT INTO contracts VALUES (NULL, 'ord-101')`);
    expect((await open(['companies', 'contracts']).lookUp('ord-101'))[0]!.foreignKeys).toEqual({
      holder: 'companies',
    });
    expect((await open(['contracts']).lookUp('ord-101'))[0]!.foreignKeys).toEqual({});
  });

  test.skipIf(!hasPgBouncer)('PgBouncer keeps its server connection, also after a failed query', async () => {
    postgres.psql(
      'CREATE VIEW backend AS SELECT pg_backend_pid() pid; CREATE VIEW broken AS SELECT 1 / (pid - pid) n FROM backend',
    );
    const { server, stop } = await postgres.startPooler();
    onTestFinished(stop);
    await vi.waitFor(async () => (await openSession(server, Date.now() + 60_000)).close(), 60_000);
    const { query } = open(['backend', 'broken'], server);

    const first = await query('FROM backend');
    expect(first).toEqual({ rows: [expect.stringMatching(/^\d+$/)], gaps: [] });
    expect((await query('FROM broken')).gaps).toMatchObject([{ text: expect.stringContaining('22012') }]);
    expect(await query('FROM backend')).toEqual(first);
  });

  test('a standby is named, TLS is tried first, and a session ends its transaction', async () => {
    const standby = await postgres.startStandby();
    onTestFinished(standby.stop);
    postgres.psql('CREATE TABLE late (id int)');
    const { query } = open(['late'], standby.server);
    await until(() =>
      query('FROM late').then(
        () => true,
        () => false,
      ),
    );
    expect((await query('FROM late')).gaps).toEqual([notice('last replayed transaction')]);

    async function isEncrypted(url: string) {
      const { select, close } = await openSession({ ...postgres.server, url }, Date.now() + 60_000);
      return String(await select('SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()').finally(close));
    }
    expect(await isEncrypted(postgres.server.url)).toBe('t');
    expect(postgres.readLog()).toMatch(/pg_stat_ssl.*statement: ROLLBACK\n/s);
    expect(await isEncrypted(`${standby.server.url}?sslmode=prefer`)).toBe('f');
    await expect(isEncrypted(`${standby.server.url}?sslmode=require`)).rejects.toThrow();
  });
});
