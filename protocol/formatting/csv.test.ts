import { parse } from 'csv-parse/sync';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { readCsvField, stringifyCsv } from './csv.ts';

test('a cell that a spreadsheet would run as a formula is escaped', () => {
  const signs = ['=', '+', '-', '@', '＝', '＋', '－', '＠'];
  for (const sign of signs) {
    for (const before of ['', '\n', '\r\n', '\t', ' ', '\ufeff', '\u200b']) {
      expect(stringifyCsv([[`${before}${sign}cmd()`]]).replace(/^"/, '')).toMatch(/^'/);
    }
  }
});

test('numbers and plain words stay as they are', () => {
  const row = ['-5', '+1.5e3', 'a=b', 'x, "y"', ''];
  expect(stringifyCsv([row], '\n')).toBe('-5,+1.5e3,a=b,"x, ""y""",\n');
});

test.each([
  ['late;=1+1;x', "late;'=1+1;x"],
  ['a\n=1+1', "a\n'=1+1"],
  ['a; +SUM(A1)', "a;' +SUM(A1)"],
  ['Steps:\n- first (now)\n- ask @ann; -5', 'Steps:\n- first (now)\n- ask @ann; -5'],
])(
  '%j is written as %j, because some spreadsheets split it at semicolons and line breaks',
  (text, written) => {
    expect(parse(stringifyCsv([[text]]))).toEqual([[written]]);
  },
);

test('removing the guards restores every text', async () => {
  const unit = fc.constantFrom(...`'';;\n\r\t =+-@"a(|5`);
  const property = fc.property(fc.string({ unit, maxLength: 8 }), (text) => {
    const [[, field] = []] = parse(stringifyCsv([['1', text]]));
    expect(readCsvField(field!)).toBe(text);
  });
  await fc.assert(property, { seed: 1, numRuns: 3_000 });
});
