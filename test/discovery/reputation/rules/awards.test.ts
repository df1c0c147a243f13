/** How measured results change an award, as `docs/coalitions.md` and `docs/checks.md` describe it. */
import { expect, test } from 'vitest';
import { assignParts, type Bid, excuseLateness, scoreOf } from '../../../../protocol/auction/assign-parts.ts';
import { PassRates } from '../../../../protocol/auction/index.ts';
import { busy, places } from '../../../client/auction/rules/inputs.ts';

function bid(bidder: string, merit: number | undefined, more: Partial<Bid> = {}): Bid {
  return {
    bidder,
    pool: bidder,
    capacity: places(4),
    confidence: 1,
    trust: 0.5,
    merit,
    passRate: merit,
    ...more,
  };
}

function award(count: number, bids: readonly Bid[]): string[] {
  const awards = assignParts({ lots: [{ count, bids }], members: new Map(), pairs: [], leftMs: 60_000 });
  return awards.map(({ winner }) => winner.bidder);
}

test.each([
  ['slow', [0.49], true],
  ['slow', [0.51], false],
  ['slow', [0.1, 0.6], false],
  ['slow', [], false],
  ['overdue', [0.09], true],
  ['overdue', [0.11], false],
  ['failing', [0.01], false],
  ['silent', [0.01], false],
])('a worker that is %s keeps its rank beside the merits %j: %s', (handicap, merits, isExcused) => {
  const [late] = excuseLateness([
    bid('late', 1, { handicap }),
    ...merits.map((merit) => bid('rival', merit)),
  ]);
  expect(late!.handicap).toBe(isExcused ? undefined : handicap);
});

test.each([
  ['a low price does not excuse', { passRate: 0.1 }, 'slow'],
  ['a good rating excuses', { passRate: undefined, rating: 0.9 }, undefined],
])('%s a slow worker', (_name, record, handicap) => {
  const [late] = excuseLateness([bid('late', 1, { handicap: 'slow', ...record }), bid('rival', 0.1)]);
  expect(late!.handicap).toBe(handicap);
});

test('scores compare as pass rate × (0.6 + confidence)', () => {
  const ratio = scoreOf(bid('a', 0.5, { confidence: 0.2 })) / scoreOf(bid('b', 1));
  expect(ratio).toBeCloseTo((0.5 * 0.8) / 1.6, 6);
});

test.each([
  [0.93, 'rival'],
  [0.91, 'best'],
])('beside a merit of %d, the second part goes to the %s', (merit, second) => {
  expect(award(2, [bid('best', 1), bid('rival', merit)])).toEqual(['best', second]);
});

test.each([
  [10, 950, 'best'],
  [10, 1_050, 'rival'],
  [5_000, 4_900, 'best'],
  [5_000, 5_100, 'rival'],
])('a part of %i ms that would wait %i ms for twice the merit goes to the %s', (timeMs, waitMs, winner) => {
  const bids = [bid('best', 1, { timeMs, capacity: busy(waitMs) }), bid('rival', 0.5, { timeMs })];
  expect(award(1, bids)).toEqual([winner]);
});

test.each([
  [{ timeMs: 60_000 }, 'rival'],
  [{ timeMs: 60_001 }, 'best'],
  [{ timeMs: 1_000, capacity: busy(1_000) }, 'best'],
])('if the best promise misses the deadline, and the rival bids %j, the %s wins', (terms, winner) => {
  const bids = [
    bid('best', undefined, { timeMs: 70_000 }),
    bid('rival', undefined, { confidence: 0.3, ...terms }),
  ];
  expect(award(1, bids)).toEqual([winner]);
});

test('beyond 256 pass rates, the least recently judged is forgotten', () => {
  const rates = new PassRates();
  for (let at = 0; at < 256; at++) rates.note(`w${at}`, false, false);
  rates.note('w0', false, false);
  rates.note('new', false, false);

  expect(rates.list()).toHaveLength(256);
  expect(rates.rateOf('w1', false)).toBe(1);
  expect(rates.rateOf('w0', false)).toBeLessThan(1);
});
