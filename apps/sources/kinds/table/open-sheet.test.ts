import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openSheet } from './open-sheet.ts';

const sales = 'customer,city,amount\nAda,Oslo,10\nBo,Rome,20\nCy,Bern,35\nDi,Graz,41\n';

test.each([
  ['a row with too many cells makes a table incomplete', 'Eve, Ltd,Linz,50\nFay,Riga,7\n', 5, true],
  ['a row of totals leaves a table complete', 'Total,,106\n', 4, false],
])('%s', async (_, rest, rowCount, isIncomplete) => {
  const folder = mkdtempSync(join(tmpdir(), 'sheet-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(join(folder, 'sales.csv'), sales + rest);

  const table = await openSheet(join(folder, 'sales.csv'), { deadlineAtMs: Infinity });
  const severities: string[] = [];
  const pieces = await Array.fromAsync(table.read(({ severity }) => severities.push(severity)));

  expect(pieces.flat()).toHaveLength(rowCount);
  expect(severities.includes('unread')).toBe(isIncomplete);
});

test.each([
  ['1.234,50', '.', 3205],
  ['1,234.50', ',', 3205],
  ['1,234.50', '.', 8.2],
  ['1.234,50', ',', 8.2],
])('a column with %s decides what "%s" means in another', async (price, mark, sum) => {
  const folder = mkdtempSync(join(tmpdir(), 'sheet-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  writeFileSync(
    join(folder, 'sales.csv'),
    `city;price;count\nOslo;${price};1${mark}200\nRome;10;5\nBern;4;2${mark}000\n`,
  );

  const table = await openSheet(join(folder, 'sales.csv'), { deadlineAtMs: Infinity });
  const pieces = await Array.fromAsync(table.read(() => undefined));

  expect(pieces.flat().reduce((total, row) => total + Number(row[2]), 0)).toBeCloseTo(sum);
});
