/** SQL over a table at its owner, with real files and the real engine. */
import { existsSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import iconv from 'iconv-lite';
import { afterAll, expect, test } from 'vitest';
import { queryFile } from '../../agents/documents/tables/query-file.ts';
import { sheetLibrary } from '../../agents/files/spreadsheet.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-tables-'));
afterAll(() => rmSync(folder, { recursive: true }));

function query(file: string, content: string | Buffer, sql: string, sheet?: string) {
  writeFileSync(join(folder, file), content);
  return queryFile(join(folder, file), { file, sql, sheet });
}

test('a sum over 1,000,000 rows is exact', async () => {
  const cents = Array.from({ length: 1_000_000 }, (_, at) => (at * 7_919) % 1_000_003);
  const rows = cents.map((amount, at) => `INV-${at},Firm ${at % 50},2026-07-01,${(amount / 100).toFixed(2)}`);
  const { rows: sums, schema } = await query(
    'large.csv',
    `id,firm,day,amount\n${rows.join('\n')}\n`,
    'SELECT sum(amount) FROM t',
  );
  expect(sums).toEqual([[String(cents.reduce((sum, one) => sum + one)).replace(/..$/, '.$&')]]);
  expect(schema).toMatch(/1000000 rows.*"day" DATE, "amount" DECIMAL/);
});

test.each([
  ['thousands and currency signs', 'name,amount\nZoë,"$1,250.50"\nBo,$-20\nCy,\n'],
  [
    'a European file from Windows',
    iconv.encode('name;amount\r\nZoë;1.250,50 €\r\nBo;-20,00 €\r\nCy;\r\n', 'win1252'),
  ],
  ['UTF-16 with tabs', iconv.encode('name\tamount\nZoë\t1250.5\nBo\t-20\nCy\t\n', 'utf16')],
  ['a title above the table', 'Open items\nname,amount\nZoë,1250.50\nBo,-20\nCy,\n'],
])('amounts are numbers with %s', async (_, content) => {
  const { rows } = await query(
    '[a]*.csv',
    content,
    'SELECT sum(amount)::DECIMAL(9, 2), max(name), count(*) FROM t',
  );
  expect(rows).toEqual([['1230.50', 'Zoë', '3']]);
});

test('a column with a word or a leading zero stays text, and an error names the columns', async () => {
  await expect(
    query('mixed.csv', 'zip,amount\n01234,5\n99999,open\n', 'SELECT sum(amount) FROM t'),
  ).rejects.toThrow('"zip" VARCHAR, "amount" VARCHAR');
});

test('a sheet is queried without its title row and its hidden rows and sheets', async () => {
  const { utils, write } = sheetLibrary();
  const book = utils.book_new();
  const prices = utils.aoa_to_sheet([
    ['Price list'],
    ['item', 'note', 'price'],
    ['dowel', '', 53],
    ['secret', '', 900],
    ['nail', 'a | b', 1.5],
  ]);
  prices['!rows'] = [{}, {}, {}, { hidden: true }];
  utils.book_append_sheet(book, prices, 'Prices');
  utils.book_append_sheet(
    book,
    utils.aoa_to_sheet([
      ['name', 'pay'],
      ['Ann', 1],
      ['Bo', 2],
    ]),
    'Pay',
  );
  book.Workbook = { Sheets: [{ Hidden: 0 }, { Hidden: 1 }] };
  const file = write(book, { type: 'buffer', bookType: 'xlsx' });
  expect((await query('book.xlsx', file, 'SELECT sum(price), max(note) FROM t')).rows).toEqual([
    ['54.5', 'a | b'],
  ]);
  await expect(query('book.xlsx', file, 'FROM t', 'Pay')).rejects.toThrow('no such table');
});

test('a query reaches no other file, changes nothing, and its result and memory are limited', async () => {
  const [other, written] = [join(folder, 'other.csv'), join(folder, 'written.csv')];
  writeFileSync(other, 'pay\n1\n');
  const run = (sql: string) => query('small.csv', 'a,b\n1,2\n', sql);
  await expect(run(`FROM read_csv('${other}')`)).rejects.toThrow('Permission');
  await expect(run(`COPY t TO '${written}'`)).rejects.toThrow();
  await expect(run('SET enable_external_access = true; FROM t')).rejects.toThrow('one SELECT');
  await expect(run('SELECT list(range) FROM range(1e10::BIGINT)')).rejects.toThrow(/Memory|stopped/);
  expect(existsSync(written)).toBe(false);
  expect(await run('FROM range(100000000)')).toMatchObject({ isCut: true, rows: { length: 200 } });
});
