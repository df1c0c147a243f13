/** SQL over a table at its owner, with real files and the real engine. */
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import iconv from 'iconv-lite';
import { afterAll, expect, test, vi } from 'vitest';
import { sheetLibrary } from '../../../apps/documents/files/spreadsheet.ts';
import { readFile } from '../../../apps/documents/host/extract/read-file.ts';
import { queryFile } from '../../../apps/sources/sql/query-file.ts';
import { isLong } from '../../tiers.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-tables-'));
afterAll(() => rmSync(folder, { recursive: true }));

function query(file: string, content: string | Buffer, sql: string, sheet?: string) {
  writeFileSync(join(folder, file), content);
  return queryFile(join(folder, file), { file, sql, sheet });
}

/** A query may take 30 s, which is too little for a million rows on a busy machine. */
const rowCount = isLong ? 1_000_000 : 250_000;

test(`a sum over ${rowCount} rows is exact`, async () => {
  const cents = Array.from({ length: rowCount }, (_, at) => (at * 7_919) % 1_000_003);
  const rows = cents.map((amount, at) => `INV-${at},Firm ${at % 50},2026-07-01,${(amount / 100).toFixed(2)}`);
  const { rows: sums, schema } = await query(
    'large.csv',
    `id,firm,day,amount\n${rows.join('\n')}\n`,
    'SELECT sum(amount) FROM t',
  );
  expect(sums).toEqual([[String(cents.reduce((sum, cent) => sum + cent)).replace(/..$/, '.$&')]]);
  expect(schema).toMatch(new RegExp(`${rowCount} rows.*"day" DATE, "amount" DECIMAL`));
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
  const other = join(folder, 'other.csv');
  const written = join(folder, 'written.csv');
  writeFileSync(other, 'pay\n1\n');
  const run = (sql: string) => query('small.csv', 'a,b\n1,2\n', sql);
  await expect(run(`FROM read_csv('${other}')`)).rejects.toThrow('Permission');
  await expect(run(`COPY t TO '${written}'`)).rejects.toThrow();
  await expect(run('SET enable_external_access = true; FROM t')).rejects.toThrow('one SELECT');
  await expect(run('SELECT list(range) FROM range(1e10::BIGINT)')).rejects.toThrow(/Memory|stopped/);
  expect(existsSync(written)).toBe(false);
  expect(await run('FROM range(100000000)')).toMatchObject({ isCut: true, rows: { length: 200 } });
});

test('zeros do not turn a thousands separator into a decimal mark, and a column by position keeps its notice', async () => {
  const content = 'item,amount\nA,0\nB,0\nC,0\nD,850\nE,"1,696"\n';
  expect((await query('zeros.csv', content, 'SELECT sum(amount) FROM t')).rows).toEqual([['2546']]);
  expect((await invented('de-tab.tsv', 'SELECT sum(#2) FROM t')).notices?.join()).toContain('two readings');
});

const invented = (file: string, sql: string) =>
  queryFile(join(import.meta.dirname, 'tables', file), { file, sql });

test.each([
  ['kiln-costs.xlsx', 'sum(Amount)', '26220', /Row 122 is a total/],
  ['subtotal.xlsx', 'sum(Amount), (SELECT count(*) FROM totals)', '70 3', /3 rows are totals/],
  ['footer.csv', 'count(*), max(Date) + 1', '2 2026-01-04', /Closing balance/],
  ['van-hire.xlsx', 'sum(Amount)', '8740', /80 rows of 120 left out.*clear the filter/],
  ['glaze-orders.xlsx', 'sum(Amount)', '1000', /^$/],
  ['merged-dates.xlsx', 'count(Day), max(Day)', '5 2026-03-03', /^$/],
  ['merged-ids.xlsx', `sum(Amount) FILTER ("Order" = 'PO-17')`, '60', /^$/],
  ['rates.xlsx', 'Rate', '3.40 4.49 0.50', /^$/],
  ['weights.xlsx', 'Weight', '1.4 2.4 3.4', /^$/],
  ['tiny.xlsx', 'max(Amount)', '100', /^$/],
  ['dates-uk.csv', 'max(Date)', '2026-02-02', /^$/],
  ['stamps.xlsx', 'min("When") + INTERVAL 1 HOUR', '2026-03-30 10:15:00', /^$/],
  ['parens.csv', 'max(Amount), min(Amount)', '1200.00 -300.00', /^$/],
  ['semi-notes.csv', 'sum(Amount)', '4730', /^$/],
  ['de-tab.tsv', 'sum(Betrag)', '4730', /“1.250” has two readings/],
  ['nohead.csv', 'count(*)', '3', /No header/],
  ['ragged.csv', 'sum(Amount), min(Item)', '2190 A', /1 row longer than the header.*Check row \d/],
])('%s: %s is %s', async (file, select, value, notice) => {
  const { rows, notices = [] } = await invented(file, `SELECT ${select} FROM t`);
  expect([rows.flat().join(' '), notices.join(' ')]).toEqual([value, expect.stringMatching(notice)]);
});

test.each(['trips.csv', 'trips.xlsx'])('%s has no total over several currencies', (file) =>
  expect(invented(file, 'SELECT sum(Cost) FROM t')).rejects.toThrow('mixes currencies (€, $, ¥)'),
);

const linesOf = (count: number, write: (at: number) => string) =>
  Array.from({ length: count }, (_, at) => write(at)).join('\n');

test.each([
  [
    'apostrophes',
    `name,n\n${linesOf(50, (at) => `${{ 3: "'t Hooft", 30: "Jones'" }[at] ?? `Name ${at}`},1`)}`,
    '50',
  ],
  [
    'a comment and ids with #',
    `# export\nid,n\n${linesOf(50, (at) => `${at % 4 ? 'A' : '#'}${1001 + at},1`)}`,
    '50',
  ],
  [
    'a late quoted cell',
    `name,n\n${linesOf(30_000, (at) => (at === 25_000 ? '"Smith, J",1' : `Name ${at},1`))}`,
    '30000',
  ],
  [
    'a large size, quoted lines and a total',
    `name,n\n${linesOf(60_000, (at) => `"${'x'.repeat(160)}\n${at}",1`)}\nTotal,60000`,
    '60000',
  ],
])('no row is lost or added in a file with %s', async (_, content, count) =>
  expect((await query('rows.csv', content, 'SELECT count(*), sum(n) FROM t')).rows).toEqual([[count, count]]),
);

test.each([
  ['the last column', 'item,amount\nA,10\nB,1,450.00\nC,20\nD,40', 'row 3'],
  ['a decimal comma', 'item,amount\nA,10\nB,14,50\nC,20\nD,40', 'row 3'],
  ['a middle column', 'item,amount,by\nA,10,Al\nB,$1,450.00,Bo\nC,20,Cy\nD,40,Di', 'row 3'],
  ['an empty last cell', 'item,amount,note\nA,10,\nB,1,450.00,\nC,20,late\nD,40,', 'row 3'],
  ['a name', 'item;count;amount\nA;1;10\nB; C;2;5\nC;1;20\nD;3;40', 'row 3'],
  ['a total below', 'item,amount\nA,10\nB,1,450.00\nC,20\nD,40\nTotal,1520', 'row 3'],
  ['most rows', 'item,amount\nA,70\nB,1,450.00\nC,2,000.00\nD,7,100.50', 'rows 3, 4, 5'],
  ['nearly all rows', `item,amount\nA,70\n${linesOf(30, (at) => `B${at},1,${450 + at}.00`)}`, 'rows 3, 4'],
  [
    'a large file',
    `item,amount\nA,70\n${linesOf(90_000, () => `${'x'.repeat(99)},0`)}\nB,1,450.00`,
    'row 90003',
  ],
])('a row that an unquoted delimiter splits is left out and named: %s', async (_, content, named) => {
  const { rows, notices } = await query('split.csv', content, 'SELECT sum(amount)::INT FROM t');
  expect([rows, notices?.join()]).toEqual([[['70']], expect.stringContaining(`left out (${named}`)]);
});

test.each([
  ['a comma at the end of each row', 'item,count,amount\nA,1,100,\nB,5,200,\nC,2,400,'],
  ['a comma at the end of one row', 'item,amount\nA,100\nB,200,\nC,400'],
  ['row numbers without a name', 'amount,item\n1,100,A\n2,200,B\n3,400,C'],
])('%s splits no value', async (_, content) =>
  expect((await query('whole.csv', content, 'SELECT sum(amount) FROM t')).rows).toEqual([['700']]),
);

test('the notice of a doubtful total quotes its label', async () => {
  const content = 'id,firm,n\nA,Ash,1\nB,Total,7\nC,Elm,2\nD,Oak,40';
  const { notices } = await query('label.csv', content, 'SELECT sum(n) FROM t');
  expect(notices?.join()).toContain('Row 3 (“Total”)');
});

test('a product of three decimals is exact', async () => {
  const { rows } = await query(
    'product.csv',
    'a,b,c\n123456789.12,98765.4321,1.19\n',
    'SELECT sum(a * b * c) FROM t',
  );
  expect(rows).toEqual([['14509983116507.30071488']]);
});

test('a sheet’s two header rows are joined, a row with a sum is left out, and a second table has a name', async () => {
  const { utils, write } = sheetLibrary();
  const sheet = utils.aoa_to_sheet([
    ['Umsatz'],
    ['Ort', '2025', null, '2026', null],
    [null, 'Q1', 'Q2', 'Q1', 'Q2'],
    ['Nord', 1.234, 2, 3, 4],
    ['Süd', 960, 6, 7, 8],
    ['Alle', { t: 'n', v: 0, f: 'SUM(B4:B5)' }],
    [],
    ['Name', 'Tage', 'Woche', 'Monat', 'Jahr'],
    ['Ana', 5, 1, 1, 1],
  ]);
  sheet['!merges'] = ['A1:E1', 'A2:A3', 'B2:C2', 'D2:E2'].map(utils.decode_range);
  const file = write(utils.book_new(sheet, 'Orte'), { type: 'buffer', bookType: 'xlsx' });
  expect((await query('book.xlsx', file, 'SELECT count(Ort), sum("2025 Q1") FROM t')).rows).toEqual([
    ['2', '961.234'],
  ]);
  expect((await query('book.xlsx', file, 'SELECT Tage FROM t', 'Orte #2')).rows).toEqual([['5']]);
});

test('a label in two spellings is named, but only if the query uses its column', async () => {
  const noticesOf = async (sql: string) =>
    (await query('labels.csv', 'firm,n\nBirch,1\nBIRCH,2\nAsh,4\n', sql)).notices;
  expect(await noticesOf("SELECT sum(n) FROM t WHERE firm = 'Birch'")).toEqual([
    expect.stringContaining('“BIRCH”'),
  ]);
  expect(await noticesOf('SELECT sum(n) FROM t')).toBeUndefined();
});

test('a header of years without a first name is not reported as a lost row', async () => {
  const content = '2024,2025,2026,2027\nNorth,9,2,7,4\nSouth,5,8,1,3\n';
  const { rows, notices } = await query('years.csv', content, 'SELECT sum("2024") FROM t');
  expect([rows, notices]).toEqual([[['14']], undefined]);
});

test('the author of a query sees the title and the upper header row', async () => {
  const content = 'In thousands\nDay,Leeds,York\n,LDS,YRK\n2026-01-05,1,2\n2026-01-06,3,4\n2026-01-07,5,9\n';
  const { rows, schema } = await query('towns.csv', content, 'SELECT count(*), sum(YRK) FROM t');
  expect([rows, schema]).toEqual([[['3', '15']], expect.stringMatching(/In thousands.*Leeds \| York/)]);
});

test('blank lines in a list of names are not counted', async () => {
  const { rows } = await query('guests.csv', 'Guest\nAna\n\nBo\n\nNA\nCy\n', 'SELECT count(*) FROM t');
  expect(rows).toEqual([['4']]);
});

test('a query that falls on a cover sheet names the other sheets', async () => {
  const { utils, write } = sheetLibrary();
  const book = utils.book_new(utils.aoa_to_sheet([['Export'], ['Made by Ana']]), 'Cover');
  utils.book_append_sheet(book, utils.json_to_sheet([{ item: 'nail', price: 2 }]), 'Orders');
  const file = write(book, { type: 'buffer', bookType: 'xlsx' });
  expect((await query('book.xlsx', file, 'SELECT count(*) FROM t')).notices?.join()).toContain('Orders');
  expect((await query('book.xlsx', file, 'SELECT count(*) FROM t', 'Cover')).notices).toBeUndefined();
});

test('the first words of a name select a sheet, with a notice, if they fit only one', async () => {
  const { utils, write } = sheetLibrary();
  const book = utils.book_new();
  for (const [price, name] of ['Costs 2025', 'Costs 2026', 'Sales to June'].entries()) {
    utils.book_append_sheet(book, utils.json_to_sheet([{ item: 'nail', price }]), name);
  }
  const file = write(book, { type: 'buffer', bookType: 'xlsx' });
  const { rows, notices } = await query('book.xlsx', file, 'SELECT sum(price) FROM t', 'sales');
  expect([rows, notices]).toEqual([[['2']], [expect.stringContaining('Sales to June')]]);
  await expect(query('book.xlsx', file, 'SELECT 1', 'Costs')).rejects.toThrow('Costs 2026');
});

test('a subtotal that does not add up is left out or reported', async () => {
  const rows = [
    'Ink,Ana,120',
    'Tape,Bo,35',
    'Jan total,,155',
    'Pens,Cy,47',
    'Clips,Bo,11',
    'Feb total,,368',
    'Glue,Ana,9',
  ];
  const sum = (lines: readonly string[]) =>
    query('supplies.csv', `Item,By,Amount\n${lines.join('\n')}\n`, 'SELECT sum(Amount) FROM t');
  expect((await sum(rows)).rows).toEqual([['222']]);
  expect((await sum(rows.slice(3))).notices?.join()).toContain('Row 4');
});

test('a bank statement whose amounts all end in a minus has a sum', async () => {
  const content = 'Payee;Amount\nAna;1.882,56-\nBo;462,25-\nCy;34,58-\n';
  expect((await query('bank.csv', content, 'SELECT sum(Amount) FROM t')).rows).toEqual([['-2379.39']]);
});

test('a label in the first row of its group applies down to the subtotal, and gets a notice without one', async () => {
  const lines = [
    'team,item,cost',
    'Admin,a,10',
    ',b,21',
    ',c,35',
    'Admin total,,66',
    'Shop,d,7',
    ',e,8',
    ',f,2',
    'Shop total,,17',
  ];
  const sql = "SELECT sum(cost) FROM t WHERE team = 'Admin'";
  expect(String((await query('groups.csv', lines.join('\n'), sql)).rows)).toBe('66');
  const { notices } = await query(
    'gaps.csv',
    lines.filter((line) => !line.includes('total')).join('\n'),
    sql,
  );
  expect(notices).toEqual([expect.stringContaining('“team” is empty in 4 of 6 rows')]);
});

test.each([
  ['two groups', 'a,900 b,50 Staff,950 c,120 d,40 Overheads,160 Total,1110', '1110', false],
  ['one group beside a repeated amount', 'a,900 b,50 Staff,950 c,70 d,70 Total,1090', '1090', false],
  ['a chance sum', 'a,900 b,50 c,950 d,70 Total,1970', '1970', false],
  ['an outdated subtotal', 'a,900 b,50 Staff,940 c,70 Total,1010', '1960', true],
])('rows are reconciled with the file’s own total: %s', async (_, lines, sum, isWarned) => {
  const { rows, notices } = await query(
    'own.csv',
    `item,cost ${lines}`.replaceAll(' ', '\n'),
    'SELECT sum(cost) FROM t',
  );
  expect([String(rows), String(notices).includes('do not add up')]).toEqual([sum, isWarned]);
});

test.each([
  ['without order numbers', ',Spent,406 ,Budget,500 ,Left,94', '406', '3 rows are totals'],
  ['with labels in every column', 'Spent,a,406 Budget,b,500', '1312', '“Spent”, “Budget”) may be a summary'],
  ['without a sum', ',Budget,500', '906', 'Row 6 (“Budget”) may be a summary'],
])('figures below a table are left out or named: %s', async (_, footer, sum, notice) => {
  const lines = `order,item,cost P1,ink,100 P2,ink,101 P3,pen,102 P4,pen,103 ${footer}`;
  const { rows, notices } = await query('budget.csv', lines.replaceAll(' ', '\n'), 'SELECT sum(cost) FROM t');
  expect([String(rows), String(notices)]).toEqual([sum, expect.stringContaining(notice)]);
});

test.each(['party.xlsx', 'party.ods'])(
  'struck-out cells of %s show in a query and in its text',
  async (file) => {
    const bytes = readFileSync(new URL(`tables/${file}`, import.meta.url));
    const sql = 'SELECT sum(Seats), sum(Seats) FILTER (is_struck_out = 0) FROM t';
    const { rows, notices } = await query(file, bytes, sql);
    expect([String(rows), String(notices)]).toEqual([
      '9,6',
      expect.stringContaining('(“Bob”) has struck-out'),
    ]);
    expect(JSON.stringify(await readFile({ name: file, bytes }, vi.fn())).match(/~~\w+~~/g)).toEqual([
      '~~Bob~~',
      '~~3~~',
    ]);
  },
);

test('repeated rows get a notice only if they share an id', async () => {
  const noticesOf = async (idOf: (at: number) => string) => {
    const rows = Array.from({ length: 30 }, (_, at) => `${idOf(at)},${41 + (at % 7)}`);
    return (await query('fuel.csv', ['ref,cost', ...rows, ...rows.slice(-2)].join('\n'), 'FROM t')).notices;
  };
  expect(await noticesOf((at) => `TX${at}`)).toEqual([expect.stringContaining('2 exact repeats')]);
  expect(await noticesOf((at) => `Van ${at % 3}`)).toBeUndefined();
});

test('headings, ditto marks and the comments on visible cells reach a query', async () => {
  const { utils, write } = sheetLibrary();
  const rows = [
    ['name', 'role', 'hours', 'pay'],
    ['Ann', 'Driver', 1, 9],
    ['Bo', '"', 20, 9],
    ['Cy', '"', 300, 9],
    [],
    ['LEFT'],
    ['Di', 'Driver', 4_000, 9],
  ];
  const sheet = utils.aoa_to_sheet(rows);
  sheet.C4.c = [{ t: 'Withdrawn' }];
  sheet.D2.c = [{ t: 'Secret' }];
  sheet['!cols'] = [{}, {}, {}, { hidden: true }];
  const file = write(utils.book_new(sheet), { type: 'buffer', bookType: 'xlsx' });
  const sql =
    "SELECT sum(hours) FROM t WHERE role = 'Driver' AND section_heading IS NULL AND cell_comment IS NULL";
  const result = await query('volunteers.xlsx', file, sql);
  expect(result.rows).toEqual([['21']]);
  expect(String(result.notices)).toMatch(/“LEFT”.*comments: “Withdrawn”\..*2 ditto marks/);
});

test('a merchant whose name suggests a total is counted, and named', async () => {
  const rows = [
    'shop,cost',
    'Post,7',
    'Total fuel station,50',
    'Cafe,4',
    'Subtotal,61',
    'Inn,90',
    'Bus,3',
    'Subtotal,93',
  ];
  const result = await query('merchants.csv', rows.join('\n'), 'SELECT sum(cost) FROM t');
  expect(result.rows).toEqual([['154']]);
  expect(String(result.notices)).toContain('Row 3 (“Total fuel station”) and any like it were counted');
});
