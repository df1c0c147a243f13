/** Tables as programs print them, as spreadsheets lay them out for reading, and cells that may mean something else. */
import { utils, type WorkSheet, write } from '@e965/xlsx';
import { expect, test } from 'vitest';
import { readTable, type Table } from '../../agents/work/index.ts';

function read(content: string | Uint8Array): Table {
  const bytes = typeof content === 'string' ? new TextEncoder().encode(content) : content;
  const reading = readTable({ name: 'x', bytes });
  if ('refused' in reading) throw new Error(reading.refused);
  return reading.table;
}

/** Names with the sum of numbers or the texts: `town Bern,Chur | n 12`. */
function told(table: Table): string {
  return table.columns
    .map(({ name, type, cells, values }) =>
      type === 'number'
        ? `${name} ${values!.reduce((sum, value) => sum + value, 0)}`
        : `${name} ${cells.join()}`,
    )
    .join(' | ');
}

test.each([
  ['psql', ' town | n\n------+---\n Bern | 5\n Chur | 7\n(2 rows)\n'],
  ['mysql', '+------+---+\n| town | n |\n+------+---+\n| Bern | 5 |\n| Chur | 7 |\n+------+---+\n'],
  ['Markdown', '| town | n |\n|:-----|--:|\n| Bern | 5 |\n| Chur | 7 |\n'],
  ['columns of spaces', 'town     n\nBern     5\nChur     7\n'],
  ['R, with spaces', '"town" "n"\n"Bern" 5\n"Chur" 7\n'],
  [
    'a page called .xls',
    '<table><tr><th>town</th><th>n</th></tr><tr><td>Bern</td><td>5</td></tr><tr><td>Chur</td><td>7</td></tr></table>',
  ],
  ['cells that a spreadsheet must not touch', 'town,n\n="Bern",5\n="Chur",7\n'],
  ['objects over several lines', '{\n "town": "Bern",\n "n": 5\n}\n{\n "town": "Chur",\n "n": 7\n}\n'],
])('%s: a table like any other', (name, text) => {
  const towns = name === 'UTF-8 saved twice' ? 'Zürich,Genève' : 'Bern,Chur';
  expect(told(read(text))).toBe(`town ${towns} | n 12`);
});

test('sentences are not treated as columns', () => {
  expect(read('name\nAnna Meier\nBen Huber\n').columns).toHaveLength(1);
});

test('an unnamed row-label column does not shift the other headers', () => {
  const table = read('n\tm\nBern\t5\t1\nChur\t7\t2\n');
  expect(told(table)).toBe('column 1 Bern,Chur | n 12 | m 3');
  expect(table.notes.join()).toContain('one name less');
  expect(told(read('town,n\nBern,5,\nChur,7,\n'))).toBe('town Bern,Chur | n 12');
});

test('a pivot table counts nothing twice, however many levels it has', () => {
  const outline = 'part,n\nnorth,12\nAarau,5\nBern,7\nsouth,120\nChur,9\nDavos,111\n';
  expect(told(read(`${outline}all,132\n`))).toBe('part Aarau,Bern,Chur,Davos | n 132');
  const levels = 'part,n\nland,132\nnorth,12\nAarau,5\nBern,7\nsouth,120\nChur,9\nDavos,111\n';
  expect(told(read(`${levels}sea,8\neast,8\nElba,3\nFiji,5\nall,140\n`))).toBe(
    'part Aarau,Bern,Chur,Davos,Elba,Fiji | n 140',
  );
  const below =
    'part,town,n\nnorth,Aarau,5\n,Bern,7\nnorth total,,12\nsouth,Chur,9\nsouth total,,9\ntotal,,21\n';
  expect(read(below).rowCount).toBe(3);
});

test('summary figures below a table are not rows', () => {
  const rows = 'town,n,m\nAarau,412,1\nBern,87,4\nChur,1633,7\nDavos,250,2\n';
  for (const below of ['Mittel,595.5,3.5\nMax,1633,7\nAnzahl,4,4\n', '\nsum,2382,14\nmin,87,1\n']) {
    expect(told(read(rows + below))).toBe('town Aarau,Bern,Chur,Davos | n 2382 | m 14');
  }
  expect(read(`${rows}Elm,1633,7\n`).rowCount).toBe(5);
});

function sheet(rows: unknown[][], more: (sheet: WorkSheet) => void): Uint8Array {
  const made = utils.aoa_to_sheet(rows);
  more(made);
  const book = utils.book_new();
  utils.book_append_sheet(book, made, 'x');
  return new Uint8Array(write(book, { type: 'array', bookType: 'xlsx' }));
}

test('merged cells apply to every cell they cover, and formats to their displayed value', () => {
  const rows = [
    ['part', 2023, null, 2024, null],
    [null, 'sold', 'left', 'sold', 'left'],
    ['north', 5, 1, 2, 3],
    [null, 7, 1, 2, 3],
  ];
  const merged = sheet(rows, (made) => {
    made['!merges'] = ['A1:A2', 'B1:C1', 'D1:E1', 'A3:A4'].map(utils.decode_range);
  });
  expect(told(read(merged))).toBe(
    'part north,north | 2023: sold 12 | 2023: left 2 | 2024: sold 4 | 2024: left 6',
  );
  const formatted = sheet(
    [
      ['zip', 'worked'],
      [1067, 1.5],
      [501, 0.25],
    ],
    (made) => {
      for (const [cell, format] of Object.entries({ A2: '00000', A3: '00000', B2: '[h]:mm', B3: '[h]:mm' })) {
        made[cell].z = format;
      }
    },
  );
  expect(told(read(formatted))).toBe('zip 01067,00501 | worked 36:00:00,6:00:00');
});

test.each([
  ['digits that a spreadsheet has cut', ['1.23457E+15', '1.23458E+15'], /export the column as text/],
  [
    'seconds since 1970',
    ['1709629200', '1713388200', '1714550400', '1714550500', '1714550600'],
    /2024-03-05/,
  ],
  [
    'days and times as a spreadsheet counts them',
    ['45356.25', '45357.5', '45357.75', '45359', '45360.5'],
    /2024-03-05/,
  ],
  ['a sign for nothing', ['-9999', '99', '7', '-9999', '5'], /-9999 is far from all others/],
  ['a word for nothing', ['k. A.', '3', '7', 'k. A.', '5'], /“k. A.” in “n” counts as missing/],
  ['a limit of what was measured', ['<0.5', '3', '7', '<0.5', '5'], /because of cells such as “<0.5”/],
  ['durations', ['1:23:45', '0:59:10'], /because of cells such as “1:23:45”/],
  ['telephones', ['+41791234567', '+41797654321'], /read as names/],
  ['Buddhist years', ['05/03/2567', '17/04/2567'], /Buddhist/],
])('%s: reported with advice', (_, cells, note) => {
  const table = read(`ware,n\n${cells.map((cell) => `tea,${cell}\n`).join('')}`);
  expect(table.notes.join('\n')).toMatch(note);
});
