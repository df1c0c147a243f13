/** Totals that only arithmetic reveals. */
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { openTable } from '../../apps/documents/host/tables/open-table.ts';

const readSample = (name: string) => readFileSync(new URL(`./tables/${name}`, import.meta.url));
const findNotice = (content: string | Buffer) =>
  openTable('a.csv', Buffer.from(content), undefined).warnings.find((one) =>
    one.includes('their neighbours'),
  );

function createRandom(seed: number) {
  let state = seed;
  return (max: number) => {
    state = (state * 48_271) % 2_147_483_647;
    return 1 + (state % max);
  };
}

test.each([
  ['spending.csv', 'row 2 (“Harbour”)'],
  ['births.csv', 'row 2 (“All islands”)'],
])('the totals of %s are named', (name, first) => expect(findNotice(readSample(name))).toContain(first));

test('a rounded total is found among the rows of its year', () => {
  const random = createRandom(1);
  const years = [2021, 2022, 2023, 2024].map((year) => ({
    year,
    parts: [1, 2, 3, 4].map(() => random(90_000) / 100),
  }));
  const rows = ['North', 'East', 'South', 'West', 'Country'].flatMap((place, at) =>
    years.map(
      ({ year, parts }) => `${place},${year},${(parts[at] ?? parts.reduce((a, b) => a + b)).toFixed(1)}`,
    ),
  );
  expect(findNotice(`place,year,tons\n${rows.join('\n')}`)).toContain('“Country”');
});

test('small, round and repeated amounts that add up by chance get no notice', () => {
  const random = createRandom(2);
  const amounts = [
    () => random(9),
    () => random(400) / 1_000,
    () => 50 * random(20),
    () => random(10 ** random(5)),
    () => [999, 1_998, 499, 2_997][random(4) - 1],
  ];
  const tables = Array.from({ length: 120 }, (_, at) =>
    Array.from(
      { length: 5 + random(200) },
      (_, row) => `item ${row},${random(4)},${amounts[at % amounts.length]!()}`,
    ),
  );
  expect(
    tables.filter((rows) => findNotice(`item,shelf,amount\n${rows.join('\n')}`)).length,
  ).toBeLessThanOrEqual(1);
});

test('a section ends at its subtotal', () => {
  const { pieces } = openTable('a.csv', readSample('loans.csv'), undefined);
  const sum = (heading: string) =>
    [...pieces].flat().reduce((all, row) => all + (row.at(-1) === heading ? Number(row[1]) : 0), 0);
  expect(['BOOKS', 'DISCS', ''].map(sum)).toEqual([699, 264, 134]);
});
