/** A value means the same in every kind of source, or the result says why it does not. */
import { join } from 'node:path';
import { DatabaseSync } from 'node:sqlite';
import * as fc from 'fast-check';
import { expect, onTestFinished, test } from 'vitest';
import { createSourceKind } from '../../../apps/launch/folder/source-kind.ts';
import { openPostgresShare } from '../../../apps/sources/kinds/postgres/postgres-share.ts';
import { openExit } from '../../../apps/sources/serve/open-exit.ts';
import { queryFile } from '../../../apps/sources/sql/query-file.ts';
import type { QueryResult } from '../../../protocol/sources/index.ts';
import { isLong, readFirstSeed } from '../../tiers.ts';
import { writeFiles } from '../documents/owners.ts';
import { askExit } from './local-share.ts';
import { hasPostgres, listPostgresInputs, startPostgres } from './postgres-server.ts';
import { startOwners } from './whole/one-database.ts';
import { writeParquet } from './write-parquet.ts';

const seed = readFirstSeed(1);
const hourMs = 3_600_000;
const offsetMinutes = fc.integer({ min: -48, max: 56 }).map((quarters) => 15 * quarters);
const listNotices = ({ coverage }: QueryResult) => coverage.gaps.map(({ text }) => text).join();

function spell(atMs: number, minutes: number): string {
  const local = new Date(atMs + minutes * 60_000).toISOString().slice(0, 19);
  const offset = new Date(Math.abs(minutes) * 60_000).toISOString().slice(11, 16);
  return `${local}${minutes < 0 ? '-' : '+'}${offset}`;
}

/** Each `@` is the same instant with another offset. The function gets a row's distance from it. */
const conditions: readonly (readonly [string, (ms: number) => boolean])[] = [
  ['time = @', (ms) => ms === 0],
  ['@ < time', (ms) => ms > 0],
  ['time NOT IN (@, @)', (ms) => ms !== 0],
  ['time BETWEEN @ AND TIMESTAMP @ + INTERVAL 2 HOUR', (ms) => ms >= 0 && ms <= 2 * hourMs],
  ['time + INTERVAL 1 HOUR <= @', (ms) => ms <= -hourMs],
];

test.skipIf(!hasPostgres)(
  'one instant selects the same rows under any offset, in every kind of source',
  async () => {
    const instants = Array.from({ length: 36 }, (_, at) => Date.UTC(2026, 9, 5, 18 + Math.floor(at / 3)));
    const times = (await fc.sample(offsetMinutes, { seed, numRuns: 36 })).map((minutes, at) =>
      spell(instants[at]!, minutes),
    );
    const values = times.map((time, at) => `(${at + 1}, '${time}')`).join();
    const csv = `line,time\n${times.map((time, at) => `${at + 1},${time}\n`).join('')}`;

    const { share, host, addOwner, folderOf, whole, sources } = await startOwners();
    const folder = writeFiles(folderOf('files'), { 'sheet.csv': csv });
    const sqlite = new DatabaseSync(join(folder, 'app.db'));
    sqlite.exec(`CREATE TABLE lite (line INTEGER, time DATETIME); INSERT INTO lite VALUES ${values}`);
    sqlite.close();
    await writeParquet(
      join(folder, 'lake.parquet'),
      `SELECT line, t::TIMESTAMPTZ AS time FROM (VALUES ${values}) v(line, t)`,
    );
    await share('files', {});
    await share('log', { 'app.log': times.map((time) => `${time} INFO tick\n`).join('') });

    const table = { format: 'csv', columns: { line: 'integer', time: 'time' } } as const;
    const command = { words: ['cat', 'sheet.csv'], cwd: folder, timeoutMs: 15_000, allowsQueries: true };
    await host(createSourceKind('printed', { ...command, table, rule: {} }));

    const { server, psql, readLog, stop } = await startPostgres();
    onTestFinished(stop);
    psql(`CREATE TABLE served (line int, time timestamptz); INSERT INTO served VALUES ${values}`);
    await addOwner('db', 2, await listPostgresInputs(server, ['served']));

    const owners = {
      lines: 'log',
      lite: 'files',
      sheet: 'files',
      lake: 'files',
      printed: 'printed',
      served: 'db',
    };
    const draw = fc.tuple(fc.constantFrom(...instants.slice(3, -3)), offsetMinutes, offsetMinutes);
    const draws = await fc.sample(draw, { seed, numRuns: conditions.length * (isLong ? 10 : 1) });
    for (const [round, [atMs, ...offsets]] of draws.entries()) {
      const [form, holds] = conditions[round % conditions.length]!;
      const condition = form.replaceAll('@', () => `'${spell(atMs, offsets.pop()!)}'`);
      const expected = instants.flatMap((ms, at) => (holds(ms - atMs) ? at + 1 : []));
      const select = (from: string) => `SELECT line FROM ${from} WHERE ${condition} ORDER BY line`;
      function check({ rows }: { readonly rows: readonly (readonly unknown[])[] }, way: string): void {
        expect
          .soft(
            rows.map((row) => Number(row.at(-1))),
            `${way}: ${condition}`,
          )
          .toEqual(expected);
      }

      for (const [name, owner] of Object.entries(owners)) {
        check(await sources.query({ sql: select(name), owner, timeoutMs: 120_000 }), name);
        check(await whole(select(name), { owner }), `whole ${name}`);
      }
      check(await sources.query({ sql: 'FROM lite', merge: select('parts'), owner: 'files' }), 'merge');
      check(await queryFile(join(folder, 'sheet.csv'), { file: 'sheet.csv', sql: select('t') }), 'one file');
    }
    expect(readLog()).toContain('"time" = ANY(');
  },
);

test('ordering numbers as text gets a notice', async () => {
  const { addOwner, whole, sources } = await startOwners();
  const columns = ['item', 'amount'].map((name) => ({ name, type: 'VARCHAR' }));
  const rows = [
    ['a', '9.50'],
    ['b', ' 120.00'],
  ];
  const owner = await addOwner('north', 1, [{ kind: 'output-table', file: 'amounts', columns, rows }]);
  await addOwner('south', 2, owner.inputs);

  for (const result of [
    await whole('SELECT max(amount) FROM amounts', { owner: 'north' }),
    await whole('FROM amounts ORDER BY amount'),
    await sources.query({ sql: 'SELECT max(amount) FROM amounts' }),
    await sources.query({ sql: 'FROM amounts', merge: 'SELECT max(amount) FROM parts' }),
  ]) {
    expect(listNotices(result)).toContain('TRY_CAST("amount" AS DOUBLE)');
  }
  expect(await whole('SELECT max(item), max(TRY_CAST("amount" AS DOUBLE)) FROM amounts')).toMatchObject({
    rows: [['b', 120]],
    coverage: { gaps: [] },
  });
});

test.skipIf(!hasPostgres)(
  'a text outside the encoding matches nothing, and a UUID in capitals gets a notice',
  async () => {
    const { server, psql, stop } = await startPostgres();
    onTestFinished(stop);
    const id = 'a0eebc99-9c0b-4ef8-bb6d-6bb9bd380a11';
    psql("CREATE DATABASE old TEMPLATE template0 ENCODING 'LATIN1' LOCALE 'C'");
    psql(`CREATE TABLE shops AS SELECT '${id}'::uuid id, 'K' || chr(246) || 'ln' city`, { database: 'old' });
    const init = { server: { ...server, url: server.url.replace(/postgres$/, 'old') }, tables: ['shops'] };
    const share = openPostgresShare({ ...init, allowsQueries: true }, () => undefined);
    const { query, lookUp } = askExit(openExit(share, { cursorKey: Buffer.alloc(32) }));
    const select = (condition: string) => query(`SELECT city FROM shops WHERE ${condition}`);

    expect(await select("city = 'Łódź'")).toEqual({ rows: [], gaps: [] });
    for (const condition of ["city <> 'Łódź'", "city IN ('Łódź', 'Köln')", `id = '${id}'`]) {
      expect(await select(condition)).toEqual({ rows: ['Köln'], gaps: [] });
    }
    expect(await lookUp('東京-17')).toEqual([]);

    expect((await select(`id = '${id.toUpperCase()}'`)).gaps).toMatchObject([
      { text: expect.stringContaining('"id"::UUID') },
    ]);
    expect((await select(`"id"::UUID = '${id.toUpperCase()}'`)).rows).toEqual(['Köln']);
  },
);
