/** Tables in real-world formats. Each case is one way to write a file, with its expected values. */
import { gzipSync } from 'node:zlib';
import { utils, write } from '@e965/xlsx';
import iconv from 'iconv-lite';
import { expect, test } from 'vitest';
import { formOf } from '../../agents/work/file-form.ts';
import {
  correlations,
  csvProfile,
  readTable,
  report,
  statistics,
  type Table,
} from '../../agents/work/index.ts';

const towns = ['Aarau', 'Bern', 'Chur', 'Davos', 'Entlebuch', 'Flims', 'Gstaad', 'Horw', 'Ilanz', 'Jona'];
const counts = [412, 87, 1633, 250, 975, 31, 608, 144, 77, 2210];
const days = ['2024-05-06', '2024-05-07', '2024-05-08', '2024-05-09', '2024-05-10', '2024-05-13'];

/** One line for each town, joined. */
function lines(write: (town: string, count: number, at: number) => string, of = 10): string {
  return `${towns
    .slice(0, of)
    .map((town, at) => write(town, counts[at]!, at))
    .join('\n')}\n`;
}

function total(of = 10): number {
  return counts.slice(0, of).reduce((sum, count) => sum + count, 0);
}

function read(content: string | Uint8Array, name = 'x.csv'): Table {
  const bytes = typeof content === 'string' ? new TextEncoder().encode(content) : content;
  const reading = readTable({ name, bytes });
  if ('refused' in reading) throw new Error(reading.refused);
  return reading.table;
}

function namesOf(table: Table): string {
  return table.columns.map((column) => column.name).join('|');
}

/** Sum of a number column, to six digits; the type of any other. */
function sumOf(table: Table, name: string): number | string {
  const column = table.columns.find((column) => column.name === name);
  if (column?.type !== 'number') return column?.type ?? 'no such column';
  const sum = column.values!.reduce((all, value) => all + (Number.isNaN(value) ? 0 : value), 0);
  return Math.round(sum * 1e6) / 1e6;
}

function datesOf(table: Table): string[] {
  const [column] = table.columns;
  return column?.type === 'date'
    ? Array.from(
        column.values!.filter((at) => !Number.isNaN(at)),
        (at) => new Date(at).toISOString().slice(0, 16).replace('T00:00', ''),
      )
    : [column?.type ?? ''];
}

test.each([
  ['semicolons in cells of a comma file', lines((town, count) => `${town},a;b,${count}`), 'town,tags,n'],
  ['bars in quotes', lines((town, count) => `${town},"8|17",${count}`), 'town,tags,n'],
  ['commas in cells of a semicolon file', lines((town, count) => `${town};a, b;${count}`), 'town;tags;n'],
  ['commas in a tab file', lines((town, count) => `${town}, CH\ta,b\t${count}`), 'town\ttags\tn'],
  ['MySQL’s backslashes', lines((town, count) => `${town},"say \\"a\\", b",${count}`), 'town,tags,n'],
  ['a path that ends in a backslash', lines((town, count) => `${town},"C:\\x\\",${count}`), 'town,tags,n'],
])('%s do not split them', (_, rows, header) => {
  const table = read(`${header}\n${rows}`);
  expect(namesOf(table)).toBe('town|tags|n');
  expect(sumOf(table, 'n')).toBe(total());
});

test.each([
  ['one year', 'shop,2019', 'shop|2019'],
  ['years in no order', 'shop,2021,2017,2019', 'shop|2021|2017|2019'],
  ['months', 'shop,2024-05,2024-06', 'shop|2024-05|2024-06'],
  ['numbers in a row', 'core,5,10,15', 'core|5|10|15'],
  ['two tens', 'core,10,20', 'core|10|20'],
  ['two years above rising rows', 'Shop,2019,2023', 'Shop|2019|2023'],
  ['rising depths', 'core,5,10,50', 'core|5|10|50'],
  ['sodium', 'probe,Na,Cl', 'probe|Na|Cl'],
  ['a quarter', 'shop,Q1,Q2', 'shop|Q1|Q2'],
  ['a year with a word', 'shop,2019 votes,2015 votes', 'shop|2019 votes|2015 votes'],
])('%s may name columns', (_, header, names) => {
  const width = header.split(',').length - 1;
  const row = (town: string, count: number, at: number): string =>
    [town, ...[count, at + 0.5, 90 - at * 7].slice(0, width)].join(',');
  const table = read(`${header}\n${lines(row)}`);
  expect(namesOf(table)).toBe(names);
  expect(table.rowCount).toBe(10);
});

test('a column under several header rows includes them in its name', () => {
  const rows = lines((_, count, at) => `${count},${at % 2 ? 'yes' : 'no'},cold,${at % 3 ? 'yes' : 'no'},far`);
  const table = read(`id,Been there?,,Go again?,\n,Answer,Why,Answer,Why\n${rows}`);
  expect(namesOf(table)).toBe('id|Been there?: Answer|Been there?: Why|Go again?: Answer|Go again?: Why');
  expect(table.rowCount).toBe(10);
});

test('placeholders for withheld values are not names', () => {
  const table = read(
    `town,jobs,share\nBern,**,**\nChur,**,**\n${lines((town, count) => `${town},${count},0.5`)}`,
  );
  expect([namesOf(table), table.rowCount]).toEqual(['town|jobs|share', 12]);
});

test('repeated headers in a long list are not rows, and long names stay distinct', () => {
  const part = (of: number): string => `Part ${of},\ntown,n\n${lines((town, count) => `${town},${count}`)}\n`;
  const table = read(part(1) + part(2));
  expect([namesOf(table), table.rowCount, sumOf(table, 'n')]).toEqual(['town|n', 20, 2 * total()]);
  const question = 'Which of these did you have for dinner, when you last had one with all of your family? ';
  const asked = read(`id,"${question.repeat(2)}rice","${question.repeat(2)}tea"\n1,yes,no\n2,no,yes\n`);
  expect(asked.columns.map((column) => column.name.slice(-6))).toEqual(['id', '? rice', 'y? tea']);
});

test('a first row that resembles the data is not a header', () => {
  expect(namesOf(read(lines((town, count, at) => `${town},${2010 + at},${count}`)))).toBe(
    'column 1|column 2|column 3',
  );
  expect(read(lines((_, count, at) => `2024-05-${10 + at},${count}`)).rowCount).toBe(10);
});

test.each([
  ['units below the names', 'town,wind,n\n,m/s,mm\n', 'town|wind (m/s)|n (mm)'],
  ['a currency below a name', 'town,wind,n\n,,$\n', 'town|wind|n ($)'],
  ['units in brackets', 'town,wind,n\n-,[m/s],[mm]\n', 'town|wind (m/s)|n (mm)'],
  ['settings and a blank line', 'By:,Anna\nPages:,25\n\ntown,wind,n\n', 'town|wind|n'],
  ['settings filled up with commas', 'By:,Anna,\n,,\ntown,wind,n\n', 'town|wind|n'],
  ['a title with commas', 'Wind and rain, by town, in May 2024\ntown,wind,n\n', 'town|wind|n'],
  ['comments', '# made by hand, in May\n# twice\ntown,wind,n\n', 'town|wind|n'],
  ['a comment that names the columns', '# made by hand\n# town,wind,n\n', 'town|wind|n'],
])('%s are no rows', (_, above, names) => {
  const table = read(above + lines((town, count, at) => `${town},${at + 0.5},${count}`));
  expect(namesOf(table)).toBe(names);
  expect(table.rowCount).toBe(10);
  expect(sumOf(table, names.split('|')[2]!)).toBe(total());
});

test.each([
  ['a point is proven by a cell below one', ['0.125', '48.137', '1.250'], 49.512],
  ['a comma is proven by two digits behind it', ['1.234.567', '12,50', '3,25'], 1234582.75],
  ['some have groups and some have none', ['26469', '5024', '"5,607"', '"22,895"'], 59995],
  ['a few with decimals among whole ones', ['60', '75', '61.667', '55'], 251.667],
  ['money has no three decimals', ['"$65,548"', '"$1,250"'], 66798],
  ['powers of ten have no groups', ['1.001E-03', '2.002E-03', '3.125E2'], 312.503003],
  ['Indian groups', ['"12,34,567.00"', '"1,05,000.50"', '"95,000.00"'], 1434567.5],
  ['reals', ['"R$ 1.250,50"', '"R$ 12,00"', '"R$ 3,50"'], 1266],
  ['zloty', ['"1 250,50 zł"', '"12,00 zł"', '"3,50 zł"'], 1266],
  ['kronor', ['"1.250,50 kr."', '"12,00 kr."', '"3,50 kr."'], 1266],
  ['rupees in a word', ['Rs. 1250.50', 'Rs. 12.00', 'Rs. 3.50'], 1266],
  ['yen', ['1250円', '12円', '4円'], 1266],
  ['a minus behind', ['"1.250,50-"', '"12,00"', '"3,50-"'], -1242],
  ['accounts', ['"$(1,250.50)"', ' $12.00 ', ' $- '], -1238.5],
  ['Arabic digits', ['١٢٥٠', '١٢', '٤'], 1266],
  ['a unit', ['1250 kg', '12 kg', '4 kg'], 1266],
])('numbers: %s', (_, cells, sum) => {
  const quote = cells.some((cell) => cell.startsWith('"')) ? ',' : ';';
  const table = read(`ware${quote}n\n${cells.map((cell) => `tea${quote}${cell}\n`).join('')}`);
  expect(sumOf(table, 'n')).toBe(sum);
});

test.each([
  ['currencies', ['$5', '€7', '£9']],
  ['parts and percent', ['5%', '0.07', '9%']],
  ['units', ['5 kg', '70 g', '9 kg']],
  ['names with digits', ['A12', 'A13', 'Q4']],
  ['numbers of articles', ['4006381333931', '4006381333948', '9783161484100']],
  ['days without a year', ['4 Mar', '5 Mar', '6 Mar']],
  ['beginnings', ['1935-', '1940-', '1945-']],
  ['open ends', ['"50,000+"', '"100,000+"', '150+']],
])('%s are not added up', (_, cells) => {
  const table = read(`ware,n\n${cells.map((cell) => `tea,${cell}\n`).join('')}`);
  expect(sumOf(table, 'n')).toBe('text');
});

test('an ambiguous number is reported', () => {
  expect(read('ware,n\nrope,"1,250"\ntea,"2,500"\n').notes.join()).toContain('“1,250” was read as 1250');
  expect(read('ware,n\nrope,$5\ntea,€7\n').notes.join()).toContain('mixed currencies ($, €)');
});

test('the question resolves an ambiguity in the file', () => {
  const ask = (question: string, text: string): string => {
    const file = { name: 'x.csv', mediaType: 'text/csv', bytes: new TextEncoder().encode(text) };
    const input = { intent: question, attachments: [file], contributions: [], concerns: [] };
    return csvProfile.work(input).markdown;
  };
  const dates = 'when,n\n3/4/2024,5\n3/5/2024,6\n3/6/2024,8\n';
  expect(ask('what stands out?', dates)).toMatch(
    /2024-03-04 … 2024-03-06[\s\S]*say “day first” in the question/,
  );
  expect(ask('what stands out? the dates are day first', dates)).toContain('2024-04-03 … 2024-06-03');
  const sizes = 'ware,n\nrope,"1,250"\ntea,"2,500"\n';
  expect(ask('what stands out?', sizes)).toMatch(/1,250 … 2,500[\s\S]*say “decimal commas” in the question/);
  expect(ask('what stands out, with decimal commas?', sizes)).toContain('1.25 … 2.5');
  const seen = 'seen,n\n45302,NA\n45303,7\n45304,-9999\n45308,3\n45310,-9999\n';
  expect(ask('what stands out?', seen)).toMatch(/“seen is a date”[\s\S]*“-9999 means nothing”/);
  const said = ask('what stands out? seen is a date, and -9999 means nothing', seen);
  expect(said).toMatch(/2024-01-11 … 2024-01-19[\s\S]*\| n \| number \| 3 \| 2 \| 3 … 7 \|/);
  const years = 'Ort,2011\nBern,1911\nChur,2005\nHorw,1850\n';
  expect(ask('what stands out?', years)).toContain('say “the first row is the header”');
  expect(ask('what stands out? The first row is the header.', years)).toContain('| 2011 | number | 0 | 3 |');
  const words = 'nuts,n\nNone,1\nvery few,2\nhow many,3\n';
  expect(ask('what stands out?', words)).toContain('say “None is a value” in the question');
  expect(ask('what stands out? None is a value', words)).toContain('| nuts | text | 0 |');
});

test('a word such as "none" is a value in a text column, and missing in a numeric one', () => {
  const missing = (content: string): number[] => read(content).columns.map((column) => column.missingCount);
  expect(missing('land,n\nNA,1\nCH,2\nDE,3\nNA,4\n')).toEqual([0, 0]);
  expect(missing('nuts,n\nNone,1\nSome,2\nMany,3\nNone,4\n')).toEqual([0, 0]);
  expect(missing('town,n\nBern,NA\nNA,2\nChur,3\nHorw,4\n')).toEqual([1, 1]);
  expect(read('land,n\nNA,1\nCH,2\n').notes.join()).toContain('“NA” in “land” was read as a value');
});

test.each(['en', 'de', 'es', 'fr', 'it', 'pl', 'ru', 'fi', 'tr', 'he', 'ja', 'ko'])(
  'dates as %s writes them',
  (language) => {
    for (const dateStyle of ['full', 'long', 'medium', 'short'] as const) {
      const form = new Intl.DateTimeFormat(`${language}-u-ca-gregory`, { dateStyle, timeZone: 'UTC' });
      const rows = days.map((day, at) => `"${form.format(new Date(day))}",${at}\n`);
      expect(datesOf(read(`when,n\n${rows.join('')}`)), dateStyle).toEqual(days);
    }
  },
);

test.each([
  ['two digits of the year first', ['24-05-06', '24-05-07', '24-05-13'], '2024-05-06'],
  ['eight digits', ['20240506', '20240507', '20240513'], '2024-05-06'],
  ['afternoons', ['5/6/2024 12:05 AM', '5/7/2024 3:05 PM', '5/13/2024 12:05 PM'], '2024-05-06T00:05'],
  ['a database’s zone', ['2024-05-06 02:05:00+02', '2024-05-07 02:05:00+02'], '2024-05-06T00:05'],
  ['months with two digits of the year', ['6-May-24', '7-May-24', '13-May-24'], '2024-05-06'],
  ['a web log', ['06/May/2024:12:05:00 +0000', '07/May/2024:15:05:00 +0000'], '2024-05-06T12:05'],
  ['the year behind the time', ['Mon May 06 12:05:00 +0200 2024'], '2024-05-06T10:05'],
  ['a browser', ['Mon May 06 2024 12:05:00 GMT+0200 (Central European Summer Time)'], '2024-05-06T10:05'],
  ['years of the Buddha', ['06/05/2567', '17/05/2567'], '2024-05-06'],
  ['years of the last century', ['Aug-62', 'Mar-41', 'May-13'], '1962-08-01'],
  ['days since 1970', ['19849', '19850'], '2024-05-06'],
  ['days of a spreadsheet', ['45418', '45419', '45425'], '2024-05-06'],
  ['months of six digits', ['202405', '202406', '202409', '202412'], '2024-05-01'],
  ['milliseconds', ['1714997100000', '1715000000000'], '2024-05-06T12:05'],
  ['seconds', ['1714997100', '1715000000', '1725000000'], '2024-05-06T12:05'],
  [
    'rows in their order',
    ['10/02/2024', '11/03/2024', '10/04/2024', '10/05/2024', '9/06/2024'],
    '2024-02-10',
  ],
  ['firsts of months', ['01/05/2024', '01/06/2024', '01/07/2024'], '2024-05-01'],
])('dates: %s', (_, cells, first) => {
  expect(datesOf(read(`when,n\n${cells.map((cell) => `${cell},1\n`).join('')}`))[0]).toBe(first);
});

test('one column determines the date order for the others, and one typo does not', () => {
  const table = read('from,to\n3/4/2024,3/15/2024\n5/6/2024,5/17/2024\n12/8/2024,12/19/2024\n');
  expect(datesOf(table)).toEqual(['2024-03-04', '2024-05-06', '2024-12-08']);
  expect(table.notes.join()).toContain('read month first, as other dates of the file are');
  const slip = Array.from({ length: 12 }, (_, at) => `3/${at + 1}/2024,1\n`);
  expect(datesOf(read(`when,n\n${slip.join('')}13/3/2024,1\n`))[1]).toBe('2024-03-02');
});

test.each([
  ['windows-1250', 'město;žito\nPlzeň;1\nTřebíč;2\nŽďár;3\nČáslav;4\nPísek;5\nKroměříž;6\nPřerov;7\n'],
  ['windows-1250', 'miasto;żyto\nElbląg;1\nSącz;2\nGrudziądz;3\nPiątek;4\n'],
  ['windows-1252', 'città;quantità\nSalò;1\nCarrù;2\nAgliè;3\nCefalù;4\n'],
  ['windows-1253', 'πόλη;σίκαλη\nΆρτα;1\nΠάτρα;2\nΒόλος;3\nΧανιά;4\n'],
  ['macintosh', 'Ort;Käufe\nZürich;1\nKöln;2\nGießen;3\nLübeck;4\n'],
  ['windows-1251', 'город;рожь\nКазань;1\nТомск;2\nСамара;3\nУфа;4\n'],
  ['koi8-r', 'город;рожь\nКазань;1\nТомск;2\nСамара;3\nУфа;4\n'],
  ['windows-1253', 'πόλη;σίκαλη\nΑθήνα;1\nΠάτρα;2\nΒόλος;3\nΧανιά;4\n'],
  ['cp850', 'Ort;Käufe\nZürich;1\nKöln;2\nGießen;3\nLübeck;4\n'],
  ['shift_jis', '都市;売上\n東京;1\n大阪;2\n京都;3\n札幌;4\n'],
  ['euc-kr', '도시;판매\n서울;1\n부산;2\n대구;3\n인천;4\n'],
  ['gb18030', '城市;销量\n北京;1\n上海;2\n广州;3\n成都;4\n'],
  ['utf-16le', '城市;销量\n北京;1\n上海;2\n广州;3\n成都;4\n'],
])('characters in %s are read as they were written', (encoding, text) => {
  const table = read(iconv.encode(text, encoding));
  expect([namesOf(table), ...table.columns[0]!.cells]).toEqual(
    text
      .trim()
      .split('\n')
      .map((line, at) => (at === 0 ? line.replace(';', '|') : line.split(';')[0])),
  );
});

test('a byte that is no UTF-8 garbles no other character, nor does one that was lost before', () => {
  expect(read('ville,n\nGen\ufffdve,1\nSion,2\n').columns[0]!.cells).toEqual(['Gen\ufffdve', 'Sion']);
  const text = new TextEncoder().encode('ville,n\nGenève,1\nNîmes,2\nSète,3\nLiège,4\nThi?rs,5\n');
  text[text.indexOf(0x3f)] = 0xe9;
  const table = read(text);
  expect(table.columns[0]!.cells).toEqual(['Genève', 'Nîmes', 'Sète', 'Liège', 'Thiérs']);
  expect(table.notes.join()).toContain('not UTF-8');
});

test.each(['Summe:', 'Razem', 'Всего', '合計', 'Total 2023/24', 'Alle Orte'])(
  '“%s” is a total, not a row',
  (word) => {
    const table = read(`town,n\n${lines((town, count) => `${town},${count}`, 6)}${word},${total(6)}\n`);
    expect([table.rowCount, sumOf(table, 'n')]).toEqual([6, total(6)]);
    expect(table.notes.join()).toContain('is a total');
  },
);

test('subtotals go, notes below go, and numbers that happen to add up stay', () => {
  const part = (from: number): string =>
    `${towns
      .slice(from, from + 3)
      .map((town, at) => `x;${town};${counts[from + at]}`)
      .join('\n')}\nsum of x;;${total(from + 3) - total(from)}\n`;
  const table = read(`part;town;n\n${part(0)}${part(3)}all;;${total(6)}\n\nSource: own count, 2024\n`);
  expect([table.rowCount, sumOf(table, 'n')]).toEqual([6, total(6)]);
  expect(read('town,n\nBern,1\nChur,2\nHorw,3\nJona,6\n').rowCount).toBe(4);
  expect(read('age,n\n0-9,412\n10+,87\nTotal,250\nTotal,31\nTotal,608\n').rowCount).toBe(5);
  expect(read('town,n\nBern,250\nChur,500\nHorw,375\nJona,1125\n').rowCount).toBe(4);
  const small = [0.125, 2.5, 1.75, 0.5, 3.125, 1.6, 2.25, 0.375, 1.528, 3.124, 0.7, 1.1, 2.9];
  expect(read(`town,n\n${small.map((n) => `x,${n}\n`).join('')}`).rowCount).toBe(small.length);
});

test.each([
  ['columns with their cells', '{"town":{"0":"Bern","1":"Chur"},"n":{"0":1,"1":2}}', 'town|n'],
  ['columns as lists', '{"town":["Bern","Chur"],"n":[1,2]}', 'town|n'],
  ['lists of lists', '[["town","n"],["Bern",1],["Chur",2]]', 'town|n'],
  ['names beside the rows', '{"columns":["town","n"],"data":[["Bern",1],["Chur",2]]}', 'town|n'],
  [
    'rows deep inside',
    '{"ok":1,"a":{"rows":[{"town":"Bern","n":1},{"town":"Chur","n":2}],"x":[{"y":1}]}}',
    'town|n',
  ],
  ['a page’s facts beside its rows', '[{"page":1},[{"town":"Bern","n":1},{"town":"Chur","n":2}]]', 'town|n'],
  ['a comma too many', '[{"town":"Bern","n":1},\n{"town":"Chur","n":2},\n]', 'town|n'],
  ['Python’s NaN', '{"town":"Bern","n":1}\n{"town":"Chur","n":2}\n{"town":"Horw","n":NaN}\n', 'town|n'],
])('JSON: %s', (_, text, names) => {
  const table = read(text);
  expect([namesOf(table), sumOf(table, 'n')]).toEqual([names, 3]);
});

test('JSON keeps long ids digit by digit, and says where it is broken', () => {
  const table = read('[{"id":9007199254740993},{"id":-9007199254740995}]');
  expect(table.columns[0]!.cells).toEqual(['9007199254740993', '-9007199254740995']);
  const cut = readTable({ name: 'a.json', bytes: new TextEncoder().encode('[\n {"a": 1},\n {"a": 2},\n {') });
  expect('refused' in cut && cut.refused).toMatch(/broken JSON/);
});

test.each(['xlsx', 'xls', 'ods'] as const)(
  'a spreadsheet as %s, its dates and its second sheet',
  (bookType) => {
    const book = utils.book_new();
    const rows = [['town', 'when', 'n'], ...days.map((day, at) => [towns[at], new Date(day), counts[at]])];
    utils.book_append_sheet(book, utils.aoa_to_sheet([['notes']]), 'about');
    utils.book_append_sheet(book, utils.aoa_to_sheet(rows, { UTC: true }), 'sales');
    const bytes = new Uint8Array(write(book, { type: 'array', bookType }));
    const table = read(bytes, `x.${bookType}`);
    expect([namesOf(table), sumOf(table, 'n')]).toEqual(['town|when|n', total(6)]);
    expect(Array.from(table.columns[1]!.values!, (at) => new Date(at).toISOString().slice(0, 10))).toEqual(
      days,
    );
    expect(table.notes.join()).toContain('Only the sheet “sales” was read');
  },
);

test('a compressed table is unpacked up to the size limit', () => {
  const text = `town\tn\n${lines((town, count) => `${town}\t${count}`)}`;
  expect(sumOf(read(gzipSync(text)), 'n')).toBe(total());
  const bomb = readTable({ name: 'x.csv.gz', bytes: gzipSync(Buffer.alloc(40 * 1024 * 1024)) });
  expect('refused' in bomb && bomb.refused).toContain('unpacks to more than 32 MiB');
});

test('a file without a known extension is detected from its first lines', () => {
  const form = (text: string, name = 'export'): string =>
    formOf({ name, mediaType: 'application/octet-stream', bytes: new TextEncoder().encode(text) });
  expect(form(`town\tn\n${lines((town, count) => `${town}\t${count}`)}`)).toBe('table');
  expect(form('{"town":"Bern"}\n{"town":"Chur"}\n', 'a.txt')).toBe('table');
  expect(form('Dear Anna,\n\nthe rope, the tea and the nails came, all of them.\nThank you, Ben\n')).toBe(
    'prose',
  );
  expect(form('town,n\nBern,1\n', 'a.md')).toBe('prose');
  expect(form('\x01\x02\x03\x04\x05\x06\x07')).toBe('other');
});

test('forty number columns are compared and all are described; the rest is named', () => {
  const names = Array.from({ length: 45 }, (_, at) => `m${at}`);
  const text = `${names.join(',')}\n${lines((_, count, row) => names.map((_name, at) => (count * (at + 3) + row * row) % 97).join(','))}`;
  const file = { name: 'wide.csv', mediaType: 'text/csv', bytes: new TextEncoder().encode(text) };
  const input = { intent: 'what stands out?', attachments: [file], contributions: [], concerns: [] };
  expect(statistics.work(input).markdown).toContain('| m44 |');
  expect(correlations.work(input).markdown).toContain(
    'Only the first 40 of 45 number columns were compared.',
  );
});

test('a report about files that nobody could read says so first', () => {
  const file = { name: 'cut.json', mediaType: '', bytes: new TextEncoder().encode('[{"a":1},\n{"a"') };
  const input = { intent: 'what stands out?', attachments: [file], contributions: [], concerns: [] };
  const heard = { ...csvProfile.work(input), id: 'p', from: 'csv-profile' };
  expect(report.work({ ...input, contributions: [heard] }).markdown).toMatch(
    /## What stands out\n\n- Not read: cut\.json is broken JSON/,
  );
});
