import { expect, test } from 'vitest';
import { addCitations } from './add-citations.ts';
import { checkCitations, countUncited } from './check-citations.ts';
import { replaceCitations } from './citations.ts';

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

const lease = [
  'lease.md\nThe rent is 1,200 euros a month. The notice period is 45 days. The balance of the deposit account was -340 euros in March. The lease began on 1 March 2026 and runs for 36 months.',
  'pacht.md\nDie Kündigungsfrist beträgt drei Monate. Der Umsatz lag bei 3,4 Mio. Euro.',
  'memo.md\nFrom July the rent is 1,350 euros a month, plus 19 % VAT. Sugar costs £720 per tonne.',
  'report.pdf, page 4\n(in millions)\nNet sales | 4,210 | 3,900\nOther income | (57) | 12',
  'najem.md\nVýpovědní lhůta je tři měsíce.',
];
function checkLease(answer: string) {
  const remarks: string[] = [];
  const faults = checkCitations(answer, { sources: lease, onRemark: (remark) => remarks.push(remark) });
  return { problems: faults.map(({ problem }) => problem), remarks };
}

test.each([
  ['The rent is 1,200,000 euros a month [1].', '1,200,000'],
  ['The rent is 1.2 million euros a month [1].', '1.2'],
  ['The rent is 1,200 dollars a month [1].', '1,200 dollars a month (it has 1,200 euros a month)'],
  ['The rent is €1,200 per year [1].', '€1,200 per year (it has 1,200 euros a month)'],
  ['The notice period is 45 months [1].', '45 months (it has 45 days)'],
  ['The notice period is forty-five working weeks [1].', 'forty-five working weeks (it has 45 days)'],
  ['The balance of the deposit account was +340 euros in March [1].', '+340 euros (it has -340 euros)'],
  ['The balance was 340 euros [1].', '340 euros (it has -340 euros)'],
  ['Die Kündigungsfrist beträgt sechs Monate [2].', 'sechs'],
  ['Die Kündigungsfrist beträgt einen Monat [2].', 'einen'],
  ['Le préavis est de trois semaines [2].', 'trois semaines (it has drei Monate)'],
  ['Der Umsatz lag bei 3,4 Mrd. Euro [2].', '3,4 Mrd'],
  ['Sugar costs £720 per kg [3].', '£720 per kg (it has £720 per tonne)'],
  ['Net sales were $4,210 billion [4].', '$4,210 billion (it has 4,210)'],
  ['Other income was +57 million [4].', '+57 million'],
  ['The rent rose by 170 euros [1][3].', '170'],
])('scale, unit and sign are checked: %s', (answer, claim) =>
  expect(checkLease(answer).problems).toEqual([expect.stringContaining(`Not in the cited source: ${claim}`)]),
);

test.each([
  'The notice period is 45 days【1】.',
  'The notice period is 45 days. 【1†L2-L3】 The rent is €1.2k [^1].',
  'The lease runs for three years [1].',
  'Die Frist beträgt 3 Monate, und der Umsatz 3.400.000 € [2].',
  'Net sales were $4.21 billion, and other income was -$57 million [4].',
  'That is 12 × €1,350 = €16,200 a year [3].',
  'With 19% VAT, 1,350 euros become 1,606.50 euros [3].',
  'It began on 1 March 2026 and runs for 36 months, so it ends on 28 February 2029 [1].',
])('conversions and shown arithmetic pass: %s', (answer) =>
  expect(checkLease(answer)).toEqual({ problems: [], remarks: [] }),
);

test.each([
  [
    'The rent rose by 150 euros [1][3].',
    'No source states 150 euros. It equals 1,350 euros a month − 1,200 euros a month. Its direction was not checked.',
  ],
  ['The account was overdrawn by 340 euros [1].', expect.stringContaining('as a negative number')],
  ['Other income was $57 million [4].', expect.stringContaining('as a negative number')],
  [
    'The rent rose by 150 euros, or 12.5%, from 1,200 euros [1] to 1,350 euros [3].',
    expect.stringContaining('The direction of 150 euros'),
  ],
  ['Výpovědní lhůta je čtyři měsíce [5].', expect.stringContaining('Numbers in words were not checked')],
])('the reader learns how %s passed', (answer, remark) =>
  expect(checkLease(answer)).toEqual({ problems: [], remarks: [remark] }),
);

test.each([
  [
    'The balance of the deposit account was -340 euros in March.',
    'The balance of the deposit account was -340 euros in March [1].',
  ],
  ['45 days. Sugar costs £720 per tonne.', '45 days [1]. Sugar costs £720 per tonne [3].'],
  ['The notice period is 60 days.', 'The notice period is 60 days.'],
  ['Paris.', 'Paris.'],
  ['I cannot tell.', 'I cannot tell.'],
])('a citation is added only to what a source states: %s', (answer, expected) =>
  expect(addCitations(answer, { sources: lease, background: ['What is the notice period?'] })).toBe(expected),
);

test('a list shares the citation of the line that introduces it, and "i.e." ends no sentence', () => {
  const answer = 'The lease says [1]:\n- 24 months\n\nFor 24 months the rent is fixed, i.e. €1,250 [1].';
  expect(countUncited(answer, { sources })).toBe(0);
});

const table =
  '| Site | Sales (£000) | Waste (kg) | Staff |\n|---|---|---|---|\n| Hull | 4,310 | 1,870 | 41 |\n| Bath | 2,150 | 640 | 17 |';
const faultsOf = (source: string, claim: string) =>
  checkCitations(`That makes ${claim} [1].`, { sources: [source] });

test.each([
  [table, '£4.31 million', '£4,310'],
  [table, '£6.46 million', '$6.46 million'],
  [table, '£6,460,000 (4,310 + 2,150)', '£6,460 (4,310 + 2,150)'],
  [table, '1.87 tonnes', '1,870 tonnes'],
  [table, '2,510 kg', '2,510 lb'],
  ['| Leg | km |\n|---|---|\n| Out | 84 |\n| Back | 127 |', '211 km', '211 miles'],
  [
    'She works 35 days at £520 per day.',
    '£18,200 for 35 days at £520 per day',
    '£18,200 for 35 days at £520 per hour',
  ],
  ['In millions of EUR. Loans 310. Bonds 425.', '€735 million', '€735'],
  ['The halls have 310 m² and 145 m².', '455 sqm', '455 sq ft'],
  ['The fee is CAD 4,150.', '$4,150', 'AUD 4,150'],
  ['Rent is DKK 9,100 and heating DKK 1,250.', 'DKK 10,350', 'NOK 10,350'],
  ['We have 45 seats at $19 per seat per month.', '$10,260 a year', '$855 a year'],
  ['Cash is €640,000 and we spend €40,000 a month.', '16 months', '16 weeks'],
  [
    'She has 30 days and took 13 days.',
    '17 days, with 13 days of 30 days used',
    '17 weeks, with 13 days of 30 days used',
  ],
  [
    'Cost €51,000, scrap value €3,000, life 6 years.',
    '€8,000: (€51,000 − €3,000) ÷ 6',
    '€8,500: (€51,000 − €3,000) ÷ 6',
  ],
])('a doubt asks for a repair and fails no answer: %#', (source, right, wrong) => {
  expect(faultsOf(source, right)).toEqual([]);
  expect(faultsOf(source, wrong)).toEqual([{ problem: expect.any(String), claims: [] }]);
});

test.each([
  ['Gross £2,900, tax £412.30, pension £145, loan £61.', '£2,281.70', '£2,218.70'],
  ['We bought 14 desks at $215 and 9 chairs at $88.', '$3,802', '$3,820'],
  ['We buy 35 lamps at €48, less 15%.', '€1,428', '€1,482'],
  ['The fee is £135 an hour for 26 hours, plus £410.', '£3,920: £3,510 and £410', '£3,290: £3,510 and £410'],
  ['We invest $8,000 at 5%.', '$8,000 × 1.05 × 1.05 × 1.05 × 1.05 = $9,724.05', '$8,000 × 1.05 = $8,500'],
  [
    '| Flow | £ |\n|---|---|\n| Sales | 84,100 |\n| Plant | (126,000) |\n| Loan | 15,000 |',
    '-£26,900',
    '-£29,600',
  ],
  ['The grant covers 65% of the cost.', '35%', '45%'],
  ['Orders went from 1,240 to 1,330.', 'about 7%', 'about 9%'],
  ['Claims went from 450 to 360.', '20%', '30%'],
  ['The margin is 175 bps over 3.5%.', '5.25%', '5.25 bps'],
  ['There are 530 guests. A bus has 48 seats.', '12 buses', '13 buses'],
  ['It cost €470 for 13 people.', 'about €36 each', 'about €38 each'],
  ['The five-year loan began in June 2023.', 'June 2028', 'May 2028'],
  ['Sent on 3 April, received on 21 April.', '18 days', '28 days'],
  ['Sent on 20 April, due in 14 days.', '4 May', '6 May'],
])('arithmetic on "%s" gives %s, not %s', (source, right, wrong) => {
  expect(faultsOf(source, right)).toEqual([]);
  expect(faultsOf(source, wrong)).toMatchObject([{ isFigure: true }]);
});

test.each(['$1.85 a share', '45 days', '12%', '830 employees'])(
  'a header in millions does not apply to %s',
  (claim) =>
    expect(faultsOf('$ million | 2025\nPer share | 1.85\nDSO | 45\nMargin | 12\nStaff | 830', claim)).toEqual(
      [],
    ),
);

test('an invented count in words is a fault, and one that the source may list gets a remark', () => {
  const remarks: string[] = [];
  const init = {
    sources: ['Ana, Ben and Cleo drive the vans.'],
    onRemark: (remark: string) => remarks.push(remark),
  };
  expect(checkCitations('There are twelve drivers [1].', init)).toMatchObject([
    { claims: ['twelve'], isFigure: true },
  ]);
  expect([checkCitations('There are three drivers [1].', init), remarks.length]).toEqual([[], 1]);
});

test.each([
  ['The balance | -340 euros in all', 'The balance 340 euros', false],
  ['The result was −€4.2 million that year', '€4.2 million that year', false],
  ['Store it at -18 °C', '18 °C', false],
  ['Store it at -18 °C or below', 'Store it at −18 °C', true],
  ['It fell to -18 °C, and rose to 18 °C', '18 °C', true],
  ['Delivery takes 10 -14 days', 'Delivery takes 10–14 days', true],
  ['Terms:\n- 30 days of notice', '30 days of notice', true],
  ['The pump P-40 is sold out', 'The pump P 40 is sold out', true],
])('a quoted number keeps its minus sign: %j quoted as "%s" passes: %s', (source, quoted, passes) => {
  const faults = checkCitations(`The report says "${quoted}" [1].`, { sources: [source] });
  expect(faults.some(({ claims }) => claims.includes(quoted))).toBe(!passes);
});
