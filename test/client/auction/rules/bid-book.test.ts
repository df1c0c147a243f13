/** How long a requester waits for bids, and what it knows about each bidder. */
import { expect, test } from 'vitest';
import type { AuctionInit, BiddingInput } from '../../../../protocol/auction/auction-types.ts';
import { BidBook } from '../../../../protocol/auction/bid-book.ts';
import { range } from '../workload.ts';
import { bid, part, places, request, times, verdict } from './inputs.ts';

const thinking = (extraMs: number) => ({ type: 'thinking', extraMs }) as const;

function open(init: Partial<AuctionInit>, ...inputs: BiddingInput[]): BidBook {
  const book = new BidBook({ ...times, parts: [part('p')], ...init });
  for (const input of inputs) book.apply(input, 0);
  return book;
}

test.each([
  [16, 1_900, 3_300],
  [26, 1_100, 3_500],
  [26, 1_900, 4_200],
])('with %i bidders and an answer at %i ms, the bidding closes at %i ms', (count, answeredAt, closesAt) => {
  const book = open({ startedAt: 1_000, travelMs: 300 }, ...range(count, (at) => request(`${at}`, 'asked')));
  book.apply(request('0', 'answered'), answeredAt);
  expect(book.closesAt).toBe(closesAt);
});

test.each([
  [5_000, 301_000, 8_000, 65_000],
  [400_000, 301_000, 151_000, 301_000],
  [5_000, 2_000, 3_000, 2_000],
])(
  '%i ms of thought under a limit of %i ms move the close to %i ms and the end to %i ms',
  (extraMs, limitAt, closesAt, endsAt) => {
    const book = open({ startedAt: 1_000, limitAt }, thinking(1_000), thinking(extraMs));
    expect([book.closesAt, book.endsAt]).toEqual([closesAt, endsAt]);
  },
);

test('thinkers get 30 s from the time when every part first had a bid', () => {
  const book = open({ limitAt: 300_000, parts: [part('p'), part('q', 'oak')] }, thinking(90_000), bid('a'));
  expect(book.closesAt).toBe(92_000);

  book.apply(bid('a', { lot: 'oak' }), 4_000);
  book.apply(bid('b'), 9_000);
  expect(book.closesAt).toBe(34_000);
});

test.each([
  ['asked', { isAwaited: true, mayBid: true, mayBidLate: false, missing: ['a'] }],
  ['unreachable', { isAwaited: false, mayBid: true, mayBidLate: false, missing: ['a'] }],
  ['busy', { isAwaited: false, mayBid: true, mayBidLate: true, missing: [] }],
  ['answered', { isAwaited: false, mayBid: false, mayBidLate: false, missing: [] }],
] as const)('a bidder in the state %s counts as %j', (state, expected) => {
  const book = open({ startedAt: 2_000 }, request('a', 'asked'), request('a', state), thinking(5_000));
  expect({
    isAwaited: book.isAnyAwaited(2_000),
    mayBid: book.mayGetBid('saw', 35_999),
    mayBidLate: book.mayGetBid('saw', 36_000),
    missing: book.listMissing(),
  }).toEqual(expected);
});

test('a part without a bid waits for a suspect machine, at least until the bidding closes', () => {
  expect(
    open({ endsAt: 3_000 }, request('a', 'asked'), verdict('a', 'suspect')).mayGetBid('saw', 1_999),
  ).toBe(true);
});

test('a bidder answers for each skill separately, and is missed once', () => {
  const book = open(
    {},
    request('a', 'asked', 'drill'),
    request('a', 'asked', 'glue'),
    request('a', 'answered'),
  );
  expect([book.mayGetBid('drill', 0), book.mayGetBid('saw', 0)]).toEqual([true, false]);
  expect(book.listMissing()).toEqual(['a']);
});

test.each([
  ['overdue', 1, 'alive', undefined],
  ['overdue', 2, 'alive', 'overdue'],
  ['failing', 1, 'alive', 'failing'],
  [undefined, 1, 'suspect', 'silent'],
  [undefined, 1, 'lost', 'silent'],
] as const)(
  'a bidder reported as %s, with %i places and the verdict %s, has the handicap %s',
  (reported, count, given, handicap) => {
    const byBidder = new Map([['a', { trust: 0.3, handicap: reported }]]);
    const book = open({}, bid('a', { capacity: places(count) }), bid('b'), verdict('a', given), {
      type: 'standings',
      skill: 'saw',
      byBidder,
    });
    expect([...book.offersFor('saw').values()].map((offer) => book.standingOf(offer))).toEqual([
      { trust: 0.3, handicap },
      { trust: 0.5 },
    ]);
  },
);

test.each([
  ['', true],
  ['own', false],
])('a second bid that names the pool "%s" shares the places: %s', (pool, isShared) => {
  const book = open({ parts: [part('p'), part('q', 'oak')] }, bid('a'), bid('a', { lot: 'oak', pool }));
  expect(book.offersFor('saw').get('a')!.pool === book.offersFor('oak').get('a')!.pool).toBe(isShared);
});
