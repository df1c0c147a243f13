/** The award rule on both sides of its thresholds. A bid of 0.8 scores four times as much as one of 0.4. */
import { expect, test } from 'vitest';
import type { Market } from '../../../../protocol/auction/assign-parts.ts';
import {
  assignParts,
  type Bid,
  type Capacity,
  scoreOf,
  trustOf,
} from '../../../../protocol/auction/index.ts';
import { range } from '../workload.ts';
import { busy, free, places } from './inputs.ts';

function bid(bidder: string, confidence: number, more: Partial<Bid & Capacity> = {}): Bid {
  return { bidder, pool: bidder, confidence, trust: 0.5, capacity: { ...free, ...more }, ...more };
}

const assign = (bids: Bid[], count = 1, more: Partial<Market> = {}) =>
  assignParts({ lots: [{ count, bids }], members: new Map(), pairs: [], leftMs: 600_000, ...more });
const winners = (...given: Parameters<typeof assign>) =>
  assign(...given)
    .map(({ winner }) => winner.bidder)
    .join('');

test.each([
  [0.9, 0.5, 0.405],
  [0.6, 0.5, 0.18],
  [1, 0.25, 0.125],
])('a bid of %d with the reputation %d scores %d', (confidence, trust, score) => {
  expect(scoreOf(bid('a', confidence, { trust }))).toBeCloseTo(score, 6);
});

test.each([
  [0.47, 0.47],
  [0.48, 0.5],
  [0.52, 0.5],
  [0.53, 0.53],
])('a rating of %d gives the trust %d', (rated, trust) => {
  expect(trustOf({ mean: 0.5, weight: 0, rated })).toBe(trust);
});

test('a good record never lifts the trust above the rating', () => {
  expect(trustOf({ mean: 1, weight: 1, rated: 0.7 })).toBe(0.7);
});

test.each([{ timeMs: 3_000, usualMs: 9_000 }, { usualMs: 3_000 }])(
  'a bidder with %o goes last only if its wait and its own time exceed the deadline',
  (time) => {
    const bids = [bid('a', 0.9, { ...busy(2_000), ...time }), bid('b', 0.1, { usualMs: 8_000 })];
    expect(winners(bids, 1, { leftMs: 5_000 })).toBe('a');
    expect(winners(bids, 1, { leftMs: 4_999 })).toBe('b');
  },
);

test('a free bidder does not go last for being slow', () => {
  expect(
    winners([bid('a', 0.9, { usualMs: 9_000 }), bid('b', 0.5, { usualMs: 10 })], 1, { leftMs: 5_000 }),
  ).toBe('a');
});

test.each([
  [14_900, 'a'],
  [15_100, 'b'],
])('a part takes the median of the known times, so with a wait of %i ms, %s wins', (waitMs, winner) => {
  const others = [20_000, 900, 5_000].map((usualMs, at) => bid(`${at}`, 0.01, { usualMs }));
  expect(winners([bid('a', 0.8, busy(waitMs)), bid('b', 0.4), ...others])).toBe(winner);
});

test('a promise overrides the usual time as the length of a part', () => {
  expect(winners([bid('a', 0.8, { ...busy(20_000), usualMs: 10 }), bid('b', 0.4, { timeMs: 10_000 })])).toBe(
    'a',
  );
});

test('a free bidder beats an equal one that is about to be free', () => {
  expect(winners([bid('a', 0.8, busy(0)), bid('b', 0.8)])).toBe('b');
});

test('among bids of 0, the shorter wait wins', () => {
  expect(winners([bid('a', 0, busy(900)), bid('b', 0, busy(100))])).toBe('b');
});

test('each queued part adds its time, divided by the places, to the wait', () => {
  expect(winners([bid('a', 0.8, { ...busy(1_600), placeCount: 2 }), bid('b', 0.4)], 4)).toBe('aaab');
});

test('a busy bidder gets no part merely because a free one holds many', () => {
  expect(winners([bid('a', 0.8, places(9)), bid('b', 0.8, busy(10))], 3)).toBe('aaa');
});

test.each([
  ['saw', 'ab'],
  ['drill', 'aa'],
])('parts compete only within a pool: saw and %s go to %s', (second, expected) => {
  const lots = ['saw', second].map((pool) => ({
    count: 1,
    bids: [bid('a', 0.8, { pool }), bid('b', 0.8, busy(10))],
  }));
  expect(winners([], 0, { lots })).toBe(expected);
});

test('the loss that orders the parts is a share of the best value', () => {
  const lots = [
    [bid('b', 0.7), bid('a', 0.9)],
    [bid('b', 0.1), bid('a', 0.2)],
  ].map((bids) => ({ count: 1, bids }));
  expect(assign([], 0, { lots }).map(({ lot }) => lot)).toEqual([1, 0]);
});

test.each([
  [0.57, 'a'],
  [0.58, 'b'],
])('records of 0.1 and 0.2 lift a bid of 0.5 by their mean: against %d, %s wins', (confidence, winner) => {
  const members = new Map([
    ['x', 0],
    ['y', 0],
  ]);
  const pairs = [
    { a: 'a', b: 'x', synergy: 0.1 },
    { a: 'y', b: 'a', synergy: 0.2 },
    { a: 'a', b: 'outsider', synergy: -0.2 },
  ];
  expect(winners([bid('a', 0.5), bid('b', confidence)], 1, { members, pairs })).toBe(winner);
  expect(members.size).toBe(2);
});

test('the rival is the other bid with the best score, however long its wait', () => {
  expect(assign([bid('a', 0.9), bid('b', 0.5), bid('c', 0.8, busy(9_000))])[0]!.rival?.bidder).toBe('c');
});

test('a bidder whose free place has just been assigned is no backup', () => {
  expect(assign([bid('a', 0.8), bid('b', 0.8)], 3)[2]!.backups).toEqual([]);
});

test('one assignment covers 32 parts of a lot, each with at most 16 backups', () => {
  const awards = assign(
    range(20, (at) => bid(`${at}`, 0.8, busy(100))),
    40,
  );
  expect([awards.length, awards[0]!.backups.length]).toEqual([32, 16]);
});
