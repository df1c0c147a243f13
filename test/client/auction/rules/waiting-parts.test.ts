/** How the state machine orders, times and moves several parts. */
import { expect, test } from 'vitest';
import {
  type AuctionEffect,
  type AuctionInput,
  AuctionMachine,
  type PartEnd,
} from '../../../../protocol/auction/index.ts';
import { WaitingParts } from '../../../../protocol/auction/waiting-parts.ts';
import { range } from '../workload.ts';
import { bid, busy, held, part, places, queued, request, times, verdict } from './inputs.ts';

const ended = (ticket: number, end: PartEnd) => ({ type: 'part-ended', ticket, end }) as const;
const weak = { terms: { confidence: 0.1 } };

/** `step` returns the effects by type. */
function open(parts = [part('p')], endsAt = 60_000) {
  const machine = new AuctionMachine({ ...times, endsAt, parts });
  const step = (
    atMs: number,
    ...inputs: AuctionInput[]
  ): Partial<Record<AuctionEffect['type'], AuctionEffect[]>> =>
    Object.groupBy(machine.step(inputs, atMs), ({ type }) => type);
  return { machine, step };
}

test('the machine wakes after 300 ms, then every second, and at the close and the deadline', () => {
  const { step } = open(undefined, 2_500);
  let nowMs = 0;
  for (const atMs of [300, 1_300, 2_000, 2_300, 2_500]) {
    expect(step(nowMs, request('a', 'busy')).wake).toMatchObject([{ atMs }]);
    nowMs = atMs;
  }
});

test('silent, queued and working bidders are watched once, and losers are not', () => {
  const { step } = open([part('p'), part('q')]);
  step(0, request('silent', 'unreachable'), bid('working'), bid('queued'), bid('loser', weak));
  expect(step(299, held(0)).watch).toBeUndefined();
  expect(step(300).watch).toMatchObject([{ bidders: ['silent', 'queued', 'working'] }]);
  expect(step(1_300).watch).toBeUndefined();
});

test('new bidders are sought after the first second, and only while a part waits', () => {
  const { machine, step } = open();
  expect(step(300, bid('a')).refresh).toBeUndefined();
  expect(step(1_300).refresh).toHaveLength(1);
  expect([machine.isWaitingFor('saw'), machine.isWaitingFor('drill')]).toEqual([true, false]);

  expect(step(2_300, held(0)).refresh).toBeUndefined();
  expect(machine.isWaitingFor('saw')).toBe(false);
});

test('no ticket is taken until the last of 40 lots has a bid, and the bidding closes once', () => {
  const { step } = open(range(40, (at) => part(`${at}`, `${at}`)));
  const bids = range(39, (at) => bid('a', { lot: `${at}` }));
  expect(Object.keys(step(0, request('b', 'unreachable'), ...bids))).toEqual(['wake']);
  expect(step(10, bid('a', { lot: '39' }))['close-bidding']).toMatchObject([{ missing: ['b'] }]);
  expect(step(20)['close-bidding']).toBeUndefined();
});

test('one hopeless part ends the auction, though another may still get a bid', () => {
  const { step } = open([part('p'), part('q', 'drill', 'drill')]);
  expect(step(0, request('a', 'busy'))).toMatchObject({ 'close-bidding': [{}], end: [{ cause: 'no-team' }] });
});

test('a deadline before the close still reports who was missing', () => {
  expect(open(undefined, 500).step(500, request('a', 'asked'))).toMatchObject({
    'close-bidding': [{ missing: ['a'] }],
    end: [{ cause: 'expired' }],
  });
});

test('a result at the deadline counts', () => {
  const { step } = open();
  step(0, bid('a'));
  step(0, held(0));
  expect(step(60_000, ended(0, 'done')).end).toMatchObject([{ cause: 'done' }]);
});

test('a part waits from the close or its last failure, and never returns to a bidder that failed', () => {
  const { step } = open();
  step(100, bid('a'), bid('b', { mayRepeat: false }));
  expect(step(150, held(0))['start-part']).toMatchObject([{ waitMs: 50, mayRepeat: true }]);
  step(200, ended(0, 'failed'));
  expect(step(230, held(1))['start-part']).toMatchObject([{ waitMs: 30, mayRepeat: false }]);
  expect(step(250, ended(1, 'failed')).end).toMatchObject([{ cause: 'nobody-left' }]);
});

test('a part stays on a lost machine if the only other bidder has failed at it', () => {
  const { step } = open();
  step(0, bid('a'), bid('b'));
  for (const input of [held(0), ended(0, 'failed'), held(1)]) step(0, input);
  expect(Object.keys(step(10, verdict('b', 'lost')))).toEqual(['wake']);
});

test('a part that has left a silent machine ignores the end of that attempt', () => {
  const { step } = open();
  step(0, bid('a'), bid('b', weak));
  step(0, held(0));
  expect(step(10, verdict('a', 'suspect'))['stop-part']).toMatchObject([{ ticket: 0, cause: 'suspect' }]);
  expect(Object.keys(step(2_000, verdict('a', 'alive'), ended(0, 'done')))).not.toContain('take-ticket');
});

test.each([
  ['p', 'q'],
  ['q', 'p'],
])('bidders that decline %s can still get %s', (declined, other) => {
  const { step } = open([part('p'), part('q')]);
  const declines = ['a', 'b'].map((bidder) => ({ type: 'part-declined', part: declined, bidder }) as const);
  step(0, bid('a'), bid('b'), bid('c', weak), ...declines);
  expect(step(0, held(0, 0.1), held(1))['start-part']).toMatchObject([
    { part: declined, award: { winner: { bidder: 'c' } } },
    { part: other, award: { winner: { bidder: 'a' } } },
  ]);
});

test('after a final failure, tickets are given up, and the grace period does not restart', () => {
  const { step } = open([part('p'), part('q'), part('r')]);
  step(0, bid('a', { capacity: places(3) }));
  step(0, held(0), held(1));
  expect(step(100, ended(0, 'failed'), held(2))['leave-ticket']).toMatchObject([{ ticket: 2 }]);
  expect(step(4_099).end).toBeUndefined();
  expect(step(4_100).end).toMatchObject([{ cause: 'nobody-left' }]);
});

test('a part that queues at two bidders counts half at each', () => {
  const capacity = busy(5_000);
  expect(open().step(0, bid('a', { capacity }), bid('b', { capacity }))['take-ticket']).toMatchObject([
    { share: 0.5 },
    { share: 0.5 },
  ]);
});

test('parts beyond one assignment get their tickets as soon as the first ones start', () => {
  const { step } = open(range(40, (at) => part(`${at}`)));
  step(0, bid('a', { capacity: places(40) }));
  const effects = step(0, ...range(32, (ticket) => held(ticket)));
  expect(effects['start-part']).toMatchObject(range(32, (at) => ({ part: `${at}` })));
  expect(effects['take-ticket']).toHaveLength(8);
});

test('a finished part counts against its worker only while tickets travel', () => {
  const { step } = open([part('p'), part('q')]);
  const terms = { confidence: 0.8 };
  step(0, bid('a'), bid('b', { terms }), bid('c', { terms }));
  step(0, held(0));
  expect(step(10, ended(0, 'done'))['take-ticket']).toBeUndefined();
  expect(step(20, queued(1, 9_000))['take-ticket']).toMatchObject([{ bidder: 'a' }]);
});

test('a wait is compared with the time that is left', () => {
  expect(
    open().step(55_000, bid('a', { capacity: busy(4_500) }), bid('b', weak))['take-ticket'],
  ).toMatchObject([{ bidder: 'b' }]);
});

test('the records of pairs reach the award', () => {
  const { step } = open([part('p'), part('q')]);
  const pairs = [{ a: 'a', b: 'b', synergy: -0.1 }];
  expect(step(0, bid('a'), bid('b'), bid('c'), { type: 'pairs', pairs })['take-ticket']).toMatchObject([
    { bidder: 'a' },
    { bidder: 'c' },
  ]);
});

test('equal parts wait together only if the same workers’ results were refused', () => {
  const waiting = new WaitingParts();
  for (const [key, worker] of Object.entries({ p: 'a', q: 'b', r: 'a' })) {
    waiting.add({ ...part(key), refused: [worker] }, [], 0);
  }

  expect(waiting.list().map(({ parts }) => parts.map(({ key }) => key))).toEqual([['p', 'r'], ['q']]);
});
