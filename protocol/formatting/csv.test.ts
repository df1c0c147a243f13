import { expect, test } from 'vitest';
import { stringifyCsv } from './csv.ts';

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
