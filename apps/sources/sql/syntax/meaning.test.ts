/** What the syntax and the plan of a statement show about its times and its order. */
import { mkdtempDisposableSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { quoteText } from '../../../../protocol/sources/index.ts';
import { openDatabase } from '../database.ts';
import { listOrderedNames } from './ordered-names.ts';
import { parseStatement, readRow } from './parser.ts';
import { resolveOffsets } from './resolve-offsets.ts';

const noon = "'2026-10-05T14:00:00+02:00'";
const { db, instance } = await openDatabase();
await db.run(
  `SET TimeZone = 'UTC'; CREATE TABLE t AS SELECT TIMESTAMP '2026-10-05 12:00:00' seen, ${noon} note`,
);
afterAll(() => {
  db.closeSync();
  instance.closeSync();
});

test.each([
  "SELECT 'é' <> note AND seen = @ FROM t",
  'SELECT note = @ AND seen = @ FROM t',
  'SELECT seen >= @ AND note::TIMESTAMPTZ BETWEEN @ AND @ FROM t',
  'SELECT seen = @ FROM t GROUP BY seen = @',
  'SELECT count_if(seen = @) + count_if(seen = @) = 2 FROM t',
  'SELECT last = @ FROM (SELECT max(seen) AS last FROM t)',
  'SELECT EXISTS (FROM t WHERE seen IN (@, NULL))',
  'SELECT CASE seen WHEN @ THEN true END FROM t',
  'SELECT seen = TIMESTAMPTZ @ AND seen = @::DATETIME FROM t',
  "SELECT date_diff('hour', seen, @) = 0 FROM t",
  "SELECT date_trunc('hour', seen) = coalesce(NULL::TIMESTAMP, @) FROM t",
  "SELECT seen = TIMESTAMP @ AT TIME ZONE 'Europe/Berlin' FROM t",
  'SELECT seen = g FROM t, generate_series(TIMESTAMP @, TIMESTAMP @, INTERVAL 1 DAY) s(g)',
  'SELECT seen = ANY([@]::TIMESTAMP[]) FROM t',
  'SELECT seen = @::TIMESTAMP_NS FROM t',
  "SELECT nanosecond('2026-10-05 14:00:00.123456789+02:00'::TIMESTAMP_NS) = 123456789",
  "SELECT seen = '2026-10-05 05:00:00 America/Los_Angeles' FROM t",
  "SELECT seen = TIMESTAMP '2026-10-05 14:00:00 Europe/Berlin' AND seen = '2026-10-05 12:00:00 UTC' FROM t",
  "SELECT seen = TIMESTAMPTZ '2026-10-05 14:00:00 Europe/Berlin' FROM t",
  "SELECT note <> '2026-10-05 14:00:00 ERROR' FROM t",
  "SELECT seen = strptime(@, '%Y-%m-%dT%H:%M:%S%z') FROM t",
])('%s holds for the instant', async (form) => {
  const { sql, notices } = await resolveOffsets(db, form.replaceAll('@', noon));
  expect([await readRow(db, sql), notices]).toEqual([[true], []]);
});

test.each([
  "seen = '2026-10-05 13:00:00 BST'",
  "seen = TIMESTAMPTZ '2026-10-05 04:00:00 PST'",
  "seen = '2026-10-05 14:00:00 +02:00'",
  "seen = '2026-10-05 14:00:00 Europe/Atlantis'",
  "seen = (SELECT start::TIMESTAMP FROM (SELECT '2026-10-05 14:00:00 Europe/Berlin' AS start))",
])('%s is refused, because its zone would be dropped or guessed', async (condition) => {
  await expect(resolveOffsets(db, `FROM t WHERE ${condition}`)).rejects.toThrow(/cannot be applied/);
});

test.each(['ln(0)', 'sqrt(-1)'])('%s is an error, and no number', async (value) => {
  await expect(readRow(db, `SELECT ${value}`)).rejects.toThrow(/Out of Range/);
});

test.each(['VIEW stored', 'TEMP VIEW passing'])('a %s of a file compares by the instant', async (view) => {
  const folder = mkdtempDisposableSync(join(tmpdir(), 'ampmesh-offsets-'));
  onTestFinished(folder.remove);
  const file = quoteText(join(folder.path, 't.parquet'));
  await db.run(`COPY t TO ${file}; CREATE ${view} AS FROM read_parquet(${file})`);

  const { sql, notices } = await resolveOffsets(db, `SELECT seen = ${noon} FROM ${view.split(' ').at(-1)}`);
  expect([await readRow(db, sql), notices]).toEqual([[true], []]);
});

test.each(['note >= @', '@ < note', 'note BETWEEN @ AND @'])('%s gets a notice', async (form) => {
  const { notices } = await resolveOffsets(db, `FROM t WHERE ${form.replaceAll('@', noon)}`);
  expect(notices).toEqual([expect.stringContaining('compared with text')]);
});

test('a constant that becomes a time only later gets a notice', async () => {
  const { notices } = await resolveOffsets(
    db,
    `FROM t, (SELECT ${noon} AS start) WHERE seen = start::TIMESTAMP`,
  );
  expect(notices).toHaveLength(1);
});

test.each([
  ["'ab' ~ 'a'", false],
  ['1 % 0', null],
  ['list_transform([1], x -> x + 1)[1]', 2],
])('%s means the same on every machine', async (expression, value) => {
  expect(await readRow(db, `SELECT ${expression}`)).toEqual([value]);
});

test.each(['DELETE FROM t', 'UPDATE t SET note = 1', 'INSERT INTO t FROM t'])(
  'a common table expression cannot %s',
  (change) =>
    expect(parseStatement(db, `WITH w AS (${change} RETURNING note) FROM w`)).rejects.toThrow(
      'Only one SELECT',
    ),
);

test('SHOW reads no setting', () => expect(db.run('SHOW home_directory')).rejects.toThrow('does not exist'));

test.each([
  ['SELECT max(amount) FROM t', true],
  ['SELECT item, amount FROM t ORDER BY 2', true],
  ['SELECT amount FROM t ORDER BY ALL', true],
  ['FROM (SELECT trim(amount) AS a FROM t) ORDER BY a', true],
  ["FROM t WHERE amount > '50'", true],
  ['SELECT rank() OVER (ORDER BY amount) FROM t', true],
  ['SELECT arg_max(item, amount) FROM t', true],
  ['SELECT arg_max(amount, item) FROM t', false],
  ['SELECT amount::DOUBLE AS amount FROM t ORDER BY amount', false],
  ["SELECT amount FROM t WHERE amount = '1' ORDER BY item", false],
])('%s orders the amount: %s', async (sql, isOrdered) => {
  expect(listOrderedNames(await parseStatement(db, sql)).includes('amount')).toBe(isOrdered);
});
