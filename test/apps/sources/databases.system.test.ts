/** SQLite and PostgreSQL against their own answers. All data is invented. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { openPostgresShare } from '../../../apps/sources/kinds/postgres/postgres-share.ts';
import { openSession } from '../../../apps/sources/kinds/postgres/session.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { ownPortFlags, ServiceMachine } from '../../harness/service-machine.ts';
import { reportMissing } from '../../tiers.ts';
import { askExit, makeFolder, openLocalShare } from './local-share.ts';
import { hasPostgres, startPostgres } from './postgres-server.ts';

const order = fc.tuple(
  fc.integer({ min: 100, max: 130 }),
  fc.constantFrom("'paid'", "'für Öz'", 'NULL', "'see ORD-101'"),
  fc.nat(9_999),
);
const values = (await fc.sample(order, { seed: 1, numRuns: 90 })).map(
  ([ref, note, cents], id) =>
    `(${id}, 'ord-${ref}', ${note}, ${cents}, '2026-03-09 ${10 + (id % 9)}:00:00Z', '2026-03-10 10:00:00Z')`,
);
const shop = `
  CREATE TABLE orders (id integer PRIMARY KEY, ref text, note text, cents integer, created_at timestamptz, updated_at timestamptz DEFAULT CURRENT_TIMESTAMP);
  INSERT INTO orders VALUES ${values.join()};
  UPDATE orders SET note = 'ERROR declined', updated_at = CURRENT_TIMESTAMP WHERE id = 80;
  CREATE TABLE settings (shop text, name text, value text);
  INSERT INTO settings VALUES ('2e8b51c07d9a4f13a6c4e0b7d5f39a21', 'smtp_password', 'open sesame');`;

async function expectEqualAnswers(share: ReturnType<typeof askExit>, native: (sql: string) => string[]) {
  for (const word of ['ord-101', 'ord-130', 'Öz']) {
    const found = await share.lookUp(word);
    const ids = native(`SELECT id FROM orders WHERE ref = '${word}' OR lower(note) LIKE '%${word}'`);
    expect(found.map(({ text }) => /\d+/.exec(text)![0]).sort()).toEqual(ids.sort());
    const { file = '', place, text } = found[0]!;
    expect((await share.operate({ kind: 'open', file, place })).records).toMatchObject([{ text }]);
  }

  const sums = (where: string) =>
    `SELECT ref, count(note), sum(cents) AS zq FROM orders ${where} GROUP BY ref ORDER BY ref`;
  const expected = native(sums("WHERE created_at >= '2026-03-09 15:00:00Z'").replace('zq', 'n'));
  expect((await share.query(sums(''), { since: Date.UTC(2026, 2, 9, 15) })).rows).toEqual(expected);
  expect(JSON.stringify(await share.ask({ kind: 'changes', since: Date.now() - 1_800_000 }))).toContain(
    'declined',
  );
  expect((await share.ask({ kind: 'match', text: 'declined' })).records).toHaveLength(1);

  expect(await share.lookUp('2e8b51c0-7d9a-4f13-a6c4-e0b7d5f39a21')).toHaveLength(1);
  expect((await share.query('SELECT value FROM settings')).rows).toEqual(['[credential]']);
  for (const probe of ['sesame', "') OR true --"]) expect(await share.lookUp(probe)).toEqual([]);
}

async function expectIndexUse(share: ReturnType<typeof askExit>) {
  expect(await share.ask({ kind: 'lookup', identifiers: ['KEY-7'] })).toMatchObject({
    records: [{ text: expect.stringContaining('id=7 ') }],
    coverage: { gaps: [{ severity: 'cut', text: expect.stringContaining('index') }] },
  });
}

test('SQLite gives its own answers, and a large table is looked up in its index first', async () => {
  const { db, share, native } = openSqlite(shop);
  await expectEqualAnswers(share, native);

  db.exec(`CREATE TABLE big (id integer PRIMARY KEY, ref UNIQUE, note); INSERT INTO big VALUES (900000, 'last', 'note-1');
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 40000) INSERT INTO big SELECT i, 'key-' || i, '' FROM n;
    CREATE TABLE Payment (n, ref AS ('pay-' || n), createdAt DATETIME); INSERT INTO Payment VALUES (70021, 1773130447120)`);
  await expectIndexUse(share);
  expect(await share.lookUp('note-1')).toHaveLength(1);
  expect(await share.lookUp('pay-70021')).toMatchObject([{ at: 1773130447120 }]);
});

function openSqlite(schema: string, files: Record<string, string> = {}) {
  const folder = makeFolder(files);
  const db = new DatabaseSync(join(folder, 'shop.db'));
  onTestFinished(() => db.close());
  db.exec(schema);
  const native = (sql: string) =>
    db
      .prepare(sql)
      .all()
      .map((row) => Object.values(row).join('|'));
  return { db, native, share: openLocalShare(folder, ['databases']) };
}

const queryRequest = { kind: 'query', machine: 'm', source: 's', bytesMax: 2 ** 20 } as const;

test("a view gives SQLite's rows, and no credential under another name", async () => {
  const { share, native } = openSqlite(`${shop}
    CREATE TABLE users (ref text COLLATE NOCASE UNIQUE, password UNIQUE);
    INSERT INTO users VALUES ('ORD-101', 'open sesame'), ('ORD-130', 'shut sesame');
    CREATE VIEW sums AS SELECT ref, sum(cents) AS total FROM orders GROUP BY ref;
    CREATE VIEW owed AS SELECT users.rowid AS id, total FROM users JOIN sums ON users.ref = sums.ref;
    CREATE VIEW words AS SELECT password AS word FROM users UNION SELECT value FROM settings;
    CREATE VIEW endless AS WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i FROM n) SELECT max(i) FROM n;
    CREATE VIEW broken AS SELECT * FROM dropped`);

  for (const sql of ['SELECT ref, total + 1 FROM sums ORDER BY 1', 'SELECT * FROM owed ORDER BY 1']) {
    expect(native(sql).length).toBeGreaterThan(1);
    expect((await share.query(sql)).rows).toEqual(native(sql));
  }
  expect((await share.query('FROM words')).rows).toEqual(['[credential]']);
  expect((await share.query('FROM broken')).gaps).toMatchObject([{ severity: 'unread' }]);
  expect((await share.operate({ kind: 'describe' })).tables.map(({ name }) => name)).toContain('endless');
});

test.each([
  ['seconds', 's'],
  ['milliseconds', 's * 1000'],
  ['a text with a zone', "datetime(s, 'unixepoch', '-11 hours') || '-11:00'"],
])('a window of a large SQLite table is read through its index of %s', async (_, time) => {
  const { share, native } = openSqlite(`CREATE TABLE events (id integer PRIMARY KEY, created_at, s, note);
    CREATE INDEX by_time ON events (created_at);
    WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n LIMIT 40000)
    INSERT INTO events SELECT i * 20, ${time}, s, iif(s = 1772400000, 'ERROR declined', 'paid')
    FROM (SELECT i, 1770000000 + i * 7919 % 8000 * 600 AS s FROM n)`);
  const sql = 'SELECT count(*), sum(id) FROM events';

  for (const since of [1_772_400_000_000, 1_774_000_200_000]) {
    const until = since + 2 * 86_400_000;
    const { result, coverage } = await share.operate({ ...queryRequest, sql, since, until });
    expect([result!.rows[0]!.join('|')]).toEqual(
      native(`${sql} WHERE s * 1000 BETWEEN ${since} AND ${until}`),
    );
    expect(coverage.read[0]!.since).toBeGreaterThan(since - 2 * 86_400_000);
  }
  const changes = await share.ask({ kind: 'changes', since: 1_772_400_000_000, until: 1_772_403_600_000 });
  expect(changes.records[0]).toMatchObject({ text: expect.stringContaining('declined'), count: 5 });
  expect(changes.notices!.join()).toContain('recent past');
});

test('a column that fell back to text is explained, in a result and in an error', async () => {
  const { share } = openSqlite(
    "CREATE TABLE paid (id integer, cents integer); INSERT INTO paid VALUES (1, 9), (2, 10), (3, 'ask Bo')",
    { 'due.csv': 'id,cents\n1,9\n2,10\n3,ask Bo\n4,11\n' },
  );
  for (const table of ['paid', 'due']) {
    expect((await share.query(`SELECT max(cents) FROM ${table}`)).gaps).toMatchObject([
      { text: expect.stringContaining('is text') },
    ]);
    expect(
      (await share.operate({ ...queryRequest, sql: `SELECT sum(cents) FROM ${table}` })).error,
    ).toContain('is text');
    expect((await share.query(`SELECT sum(id) FROM ${table}`)).gaps).toEqual([]);
  }
});

if (!hasPostgres) reportMissing('databases: PostgreSQL is not installed');

describe.runIf(hasPostgres)('PostgreSQL', () => {
  let postgres: Awaited<ReturnType<typeof startPostgres>>;
  beforeAll(async () => {
    postgres = await startPostgres();
    postgres.psql(shop);
  }, 120_000);
  afterAll(() => postgres.stop());

  const open = (...tables: string[]) =>
    askExit(
      openExit(
        openPostgresShare({ server: postgres.server, tables, allowsQueries: true }, () => undefined),
        { cursorKey: Buffer.alloc(32) },
      ),
    );

  test("gives what psql gives, from the chosen tables, and never gets the asker's SQL", async () => {
    await expectEqualAnswers(open('orders', 'settings'), postgres.psql);
    expect(postgres.readLog()).toContain('DECLARE');
    expect(postgres.readLog()).not.toContain(' zq ');

    const other = open('settings');
    expect([await other.lookUp('ord-101'), (await other.query('FROM orders')).rows]).toEqual([[], undefined]);
  });

  test('is never written, and names what is too large or fails, without its values', async () => {
    postgres.psql(`CREATE SEQUENCE counter; CREATE VIEW counting AS SELECT nextval('counter');
      CREATE VIEW broken AS SELECT value::int AS n FROM settings; CREATE VIEW many AS SELECT generate_series(0, 1000000) AS n;
      CREATE UNLOGGED TABLE big WITH (fillfactor = 10) AS SELECT id, 'key-' || id AS ref, repeat('x', 500) FROM generate_series(1, 9000) AS id;
      CREATE INDEX ON big (ref)`);
    await expectIndexUse(open('big'));

    const share = open('counting', 'broken', 'many');
    for (const table of ['counting', 'broken', 'many']) {
      expect(await share.query(`FROM ${table}`)).toEqual({
        gaps: [{ severity: 'unread', text: expect.not.stringContaining('sesame') }],
      });
    }
    expect(
      (await open('broken', 'counting').ask({ kind: 'lookup', identifiers: ['a-1'] })).notices,
    ).toHaveLength(2);
    expect(postgres.psql('SELECT is_called FROM counter')).toEqual(['f']);
  });

  test('encrypts with sslmode, and verify-full refuses an unknown certificate or another name', async () => {
    const { url, password } = postgres.server;
    async function isEncrypted(address: string): Promise<boolean> {
      const { select, close } = await openSession({ url: address, password }, Date.now() + 60_000);
      const rows = await select('SELECT 1 FROM pg_stat_ssl WHERE ssl AND pid = pg_backend_pid()').finally(
        close,
      );
      return rows.length > 0;
    }

    const verified = `${url}?sslmode=verify-full&sslrootcert=${postgres.certificatePath}`;
    expect(
      await Array.fromAsync([`${url}?sslmode=disable`, `${url}?sslmode=require`, verified], isEncrypted),
    ).toEqual([false, true, true]);
    await expect(isEncrypted(`${url}?sslmode=verify-full`)).rejects.toThrow('SELF_SIGNED');
    await expect(isEncrypted(verified.replace('127.0.0.1', 'localhost'))).rejects.toThrow('ALTNAME');
  });

  test('is added with its password kept secret, beside one log of a folder', async () => {
    const office = new ServiceMachine(join(makeFolder(), 'office'));
    onTestFinished(async () => void (await office.try('down')));
    await office.run('up', '--name', 'office', ...(await ownPortFlags()));
    const { url, password } = postgres.server;
    office.write('other.log', '2026-03-09T08:00:00Z req-7f3a91 ZQ\n');
    await office.run(
      'add',
      office.write('app.log', '2026-03-09T08:00:00Z ERROR req-7f3a91 failed for ord-130\n'),
    );
    await office.run('add', url.replace('@', `:${encodeURIComponent(password)}@`), '--tables', 'orders');

    expect(await office.untilOutput(/ref=ord-130/, 'ask', 'What happened to req-7f3a91?')).not.toContain(
      'ZQ',
    );
    expect(readFileSync(join(office.home, '.ampmesh/service.yaml'), 'utf8')).not.toContain('Made');
  }, 300_000);
});
