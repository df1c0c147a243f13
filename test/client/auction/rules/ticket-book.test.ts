/** The tickets at one bidder, which has bid at 100 ms and is 300 ms away. */
import { expect, test } from 'vitest';
import { BidBook } from '../../../../protocol/auction/bid-book.ts';
import { TicketBook } from '../../../../protocol/auction/ticket-book.ts';
import { range } from '../workload.ts';
import { bid, busy, free, held, part, places, queued, times } from './inputs.ts';

const lots = range(6, (at) => `lot${at}`);
const one = { count: 1, expected: 1 };
const leave = (ticket: number) => ({ type: 'leave-ticket', ticket });

function open(capacity = free) {
  const bids = new BidBook({ ...times, parts: lots.map((lot) => part(lot, lot)) });
  for (const lot of lots) bids.apply(bid('a', { lot, capacity }), 100);

  const offers = lots.map((lot) => bids.offersFor(lot).get('a')!);
  const offer = offers[0]!;
  const book = new TicketBook(bids, 300);
  const want = (atMs: number, demand = one, wanted = [offer]) =>
    book.adjust(new Map(wanted.map((each) => [each, demand])), new Set(lots), atMs);
  const capacityAt = (atMs: number) => book.toBid(offer, atMs).capacity;
  return { bids, book, offer, offers, want, capacityAt };
}

test.each([
  [2, 1, 2, 0.5],
  [9, 1, 4, 0.25],
  [9, 9, 4, 1],
])(
  'at four places, %i parts of which %i are expected take %i tickets with the share %d',
  (count, expected, ticketCount, share) => {
    const { want } = open(places(4));
    expect(want(500, { count, expected })).toMatchObject(
      range(ticketCount, (ticket) => ({ ticket, share, bidAgeMs: 400, holdMs: 2_300 })),
    );
    expect(want(600, { count, expected })).toEqual([]);
  },
);

test('different lots take at most three tickets beyond the places', () => {
  const { want, offers } = open();
  expect(want(100, one, offers)).toHaveLength(4);
});

test('a stated wait counts down, and afterwards the bidder may be free', () => {
  const { capacityAt } = open(busy(1_000));
  expect(capacityAt(400)).toEqual(busy(700));
  expect([capacityAt(1_100).freeCount, capacityAt(1_101).freeCount]).toEqual([0, 1]);
});

test('a bidder is busy while a ticket queues, and an overdue place takes as long again', () => {
  const { book, offer, want, capacityAt } = open();
  want(100);
  book.apply(queued(0, 1_000), 200);
  book.vacate(offer);
  expect([capacityAt(500), capacityAt(5_200)]).toEqual([busy(700), busy(4_000)]);
});

test('each held place counts as free', () => {
  const { book, want, capacityAt } = open({ ...busy(9_000), placeCount: 3 });
  want(100, { count: 3, expected: 3 });
  for (const ticket of [0, 1]) book.apply(held(ticket), 200);
  expect(capacityAt(200).freeCount).toBe(2);
});

test('a place that was held in vain stays free, and has renewed the bid', () => {
  const { book, want, capacityAt } = open(busy(9_000));
  want(100);
  book.apply(held(0, 0.4), 200);
  expect(want(200, one, [])).toEqual([leave(0)]);
  expect(capacityAt(200).freeCount).toBe(1);
  expect(want(250)).toMatchObject([{ bidAgeMs: 50, terms: { confidence: 0.4 } }]);
});

test.each([
  [8_000, 4_000, 2_000],
  [undefined, 4_000, 1_000],
  [undefined, 0, 250],
])(
  'with the promise %s and the usual time %i, the next of four places is due in %i ms',
  (timeMs, usualMs, waitMs) => {
    const { book, offer, want, capacityAt } = open({ ...places(4), usualMs });
    want(100);
    book.apply({ ...held(0), terms: { confidence: 1, timeMs } }, 200);
    book.occupy(offer, 200);
    expect(capacityAt(200)).toMatchObject({ freeCount: 3, waitMs });
  },
);

test('a part that ends frees one place, up to the number of places', () => {
  const { book, offer, capacityAt } = open({ ...busy(9_000), placeCount: 2 });
  for (const freeCount of [1, 2, 2]) {
    book.vacate(offer);
    expect(capacityAt(100).freeCount).toBe(freeCount);
  }
});

test('a place is used once, when it is held, and by its own lot', () => {
  const { book, offer, offers, want } = open();
  want(100);
  book.apply(queued(0, 10), 100);
  expect(book.occupy(offer, 100)).toBeUndefined();

  book.apply(held(0), 200);
  expect([offers[1]!, offer, offer].map((each) => book.occupy(each, 200))).toEqual([undefined, 0, undefined]);
});

test('the tickets are settled only while all of them queue', () => {
  const { book, want } = open(places(2));
  want(100, { count: 2, expected: 2 });
  const states = [queued(0, 10), queued(1, 10), held(0)].map((input) => {
    book.apply(input, 100);
    return book.isSettled;
  });
  expect(states).toEqual([false, true, false]);
});

test('a bidder is silent after two seconds and the travel time, until it answers', () => {
  const { book, offer, want } = open();
  want(100);
  expect([2_400, 2_401].map((atMs) => book.toBid(offer, atMs).handicap)).toEqual([undefined, 'silent']);

  book.apply(queued(0, 10), 2_500);
  expect(book.toBid(offer, 9_000).handicap).toBeUndefined();
});

test.each([
  ['expired', true, undefined],
  ['interrupted', true, 'silent'],
  ['refused', false, undefined],
] as const)(
  'after a ticket is %s, the bid stays (%s) with the handicap %s for a second',
  (end, stays, handicap) => {
    const { bids, book, offer, want } = open();
    want(100);
    book.apply({ type: 'ticket-ended', ticket: 0, end }, 200);
    expect(bids.offersFor(offer.lot).has('a')).toBe(stays);
    expect([1_199, 1_200].map((atMs) => book.toBid(offer, atMs).handicap)).toEqual([handicap, undefined]);
    expect(book.listBidders()).toEqual([]);
  },
);

test.each([
  [1, 4_600],
  [3, 18_400],
  [5, 60_000],
])('after %i missed places and a pause, the next is held for %i ms', (count, holdMs) => {
  const { book, offer, want } = open();
  for (let at = 0; at < count; at++) book.noteMiss(offer, at, 200);
  expect(want(1_199)).toEqual([]);
  expect(want(1_200)).toMatchObject([{ holdMs }]);
});

test('a queued ticket keeps its position until its lot closes', () => {
  const { book, want } = open();
  want(100);
  book.apply(queued(0, 10), 100);
  expect(want(200, one, [])).toEqual([]);
  expect(book.adjust(new Map(), new Set(), 200)).toEqual([leave(0)]);
});

test.each(['is two seconds old', 'queues', 'is not wanted'])(
  'a held place is given up when the preferred ticket %s',
  (event) => {
    const { book, offers, want } = open();
    want(100, one, offers.slice(0, 2));
    book.apply(held(1), 100);
    expect(want(2_099)).toEqual([]);

    if (event === 'queues') book.apply(queued(0, 10), 2_099);
    const atMs = event === 'is two seconds old' ? 2_100 : 2_099;
    expect(want(atMs, one, event === 'is not wanted' ? [] : undefined)).toEqual([leave(1)]);
  },
);
