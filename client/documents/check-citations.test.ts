import { expect, test } from 'vitest';
import { checkCitations, countUncited, replaceCitations } from './check-citations.ts';

const sources = [
  'lease.md\nThe lease runs for 24 months from 1 March 2026. The rent is EUR 1,250.00 a month. "No animals may be kept on the premises."',
  'rechnung.pdf\nRechnung vom 03.04.2026 über 12.480,50 €, zuzüglich 19 % Steuer.',
  'pumps.md\nThe pump P-40 is made by Douro Works. Revenue was 3,412,000.',
];
const problemsOf = (answer: string) =>
  checkCitations(answer, { sources, background: ['What about 2031?'] }).map(({ problem }) => problem);

test.each([
  'The lease runs for 24 months [1].',
  'It began on March 1, 2026. [1] The invoice is dated 3 April 2026 [2].',
  'Der Mietvertrag beginnt am 1. März 2026 und kostet 1.250 € [1].',
  'The rent is 1250 EUR [1], and the invoice is for €12,480.50 plus 19% [2].',
  'The invoice is for about 12,481 EUR, and revenue was 3.4 million [2, 3].',
  'It says: “No animals may be kept on the premises.” [1]',
  '1. Lease: 24 months [1]\n2. Pump: Douro Works [3]\n\nThese are 2 items, and neither concerns 2031.',
  '| Item | Amount |\n|---|---|\n| Rent | 1,250.00 [1] |',
  'It runs for twenty-four months, and the two sources agree [1].',
  'The lease began in March [1], and it’s the tenant’s “right” to stay for 24 m² [1].',
  'Use `rows[7] = 99` for the rent [1].',
])('a correct answer passes in any notation: %s', (answer) => expect(problemsOf(answer)).toEqual([]));

test.each([
  ['The lease runs for 48 months [1].', 'Not in the cited source: 48'],
  ['The lease runs for 24 months [2].', 'Not in the cited source: 24'],
  ['The lease runs for 24 months [1][7].', 'No such source: [7]'],
  ['The lease runs for twelve months [1].', 'Not in the cited source: twelve'],
  ['It began in July [1].', 'Not in the cited source: July'],
  ['No animals may be kept there [3].', 'Not in the cited source: animals; kept'],
  ["It says 'Dogs aren't welcome' [1].", "Not a quotation from the sources: “Dogs aren't welcome”"],
  ['It began on 1 May 2026 [1].', 'Not in the cited source: 1 May 2026'],
  ['It began on 2027-03-01 [1].', 'Not in the cited source: 2027-03-01'],
  ['The rent is 12,500 EUR [1].', 'Not in the cited source: 12,500'],
  ['It is made by Zeta Plumbing [3].', 'Not in the cited source: Zeta Plumbing'],
  ['It is made by Douro Works [1].', 'Not in the cited source: Douro; Works'],
  [
    'It says "Dogs are welcome. So are cats." [1]',
    'Not a quotation from the sources: “Dogs are welcome. So are cats.”',
  ],
  ['It is made by Douro Works [3].\nThe lease runs for 24 months.', 'Not in a cited source: 24'],
])('a fault is named: %s', (answer, problem) => expect(problemsOf(answer)).toEqual([problem]));

test('a sentence that repeats a cited source without a citation is counted', () => {
  const answer = 'Here is the lease:\nIt runs for 24 months. See no. 1 of it [1]. Do you need more?';
  expect(countUncited(answer, { sources })).toBe(1);
});

test('a fault ends where its sentence ends, with its citation', () => {
  const answer = 'It runs for 48 months. [1] It costs 1,250 [1].';
  expect(checkCitations(answer, { sources }).map(({ end }) => answer.slice(0, end))).toEqual([
    'It runs for 48 months. [1]',
  ]);
});

test('citations are renumbered outside code and links', () => {
  expect(
    replaceCitations('a [3, 5] `b[3]` [3](url) [1-2]', (cited) => (cited === 5 ? undefined : cited + 1)),
  ).toBe('a [4][?] `b[3]` [3](url) [2][3]');
});
