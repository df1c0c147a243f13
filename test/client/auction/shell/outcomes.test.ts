/** What a requester reports about its workers, and what it reads back in the next auction. */
import { expect, test, vi } from 'vitest';
import { failureOf } from '../../../../client/calls/index.ts';
import { waitFor } from '../../../../client/connection/index.ts';
import type { BidderLink, PartOrder } from '../../../../client/define/auction/auction.ts';
import { AuctionReport } from '../../../../client/define/auction/auction-report.ts';
import { readPairs, readStandings } from '../../../../client/define/auction/read-standings.ts';
import { runAttempt } from '../../../../client/define/auction/run-attempt.ts';
import type { Bid, StartPart } from '../../../../protocol/auction/index.ts';
import type { Did } from '../../../../protocol/brand.ts';
import type { CallErrorKind } from '../../../../protocol/calls/index.ts';
import { busy, free } from '../rules/inputs.ts';
import { createAuction, openPart, pass, useVirtualTime, worker } from './fake-auction.ts';

useVirtualTime();

const part = openPart('p');
const bid = (bidder: string, confidence = 1, capacity = free): Bid => ({
  bidder,
  pool: '',
  confidence,
  trust: 0.5,
  timeMs: 700,
  capacity,
});
const failWith = (kind: CallErrorKind) => () =>
  Promise.reject(failureOf('a', 'saw', { kind, message: 'blunt' }));
const hang = ({ signal }: PartOrder) => waitFor({ signal }, () => []);

function orderFor(bidder: string): StartPart {
  const award = {
    lot: 0,
    winner: bid(bidder),
    rival: bid('rival', 0.5),
    backups: [],
    because: 'best-score',
  } as const;
  return { type: 'start-part', ticket: 7, part: 'p', award, mayRepeat: true, waitMs: 40 };
}

function open() {
  const fake = createAuction();
  const report = new AuctionReport(fake.auction, [part, openPart('q')]);
  const stop = new AbortController();

  /** Returns the end, the worker's health record, its ratings, and why it was dropped. */
  async function attempt(runPart: BidderLink['runPart'], more: Partial<StartPart> = {}) {
    const link = { worker: worker('a'), runPart } as BidderLink;
    const end = await runAttempt(fake.auction, report, {
      order: { ...orderFor('a'), ...more },
      part,
      link,
      signal: stop.signal,
    });
    return {
      end,
      health: fake.listSent('track_work').at(-1)!.state,
      ratings: fake.listSent('judge').map(({ score }) => score),
      drop: fake.listSent('drop')[0]?.cause,
    };
  }
  return { ...fake, report, stop, attempt };
}

test.each([
  [true, 5_100],
  [false, 20_100],
])(
  'a part that may repeat (%s) allows %i ms offline, and its result is rated 1',
  async (mayRepeat, awayMs) => {
    const { auction, attempt, listSent } = open();
    const runPart = vi.fn(async () => 'sawn');
    expect(await attempt(runPart, { mayRepeat })).toEqual({ end: 'done', health: 'done', ratings: [1] });
    expect(runPart.mock.calls).toMatchObject([[{ awayMs, ticket: '7', fencing: 1, promisedMs: 700 }]]);
    expect(listSent('track_work')[0]).toMatchObject({ kind: '[skill:saw]', promisedMs: 700 });
    expect(auction.records.done.get('p')).toEqual({ name: 'a', value: 'sawn', author: { agent: 'a' } });
    expect(auction.space.addWinner).toHaveBeenCalledWith('a');
  },
);

test.each([
  ['failed', { end: 'failed', health: 'failed', ratings: [], drop: 'failed' }],
  ['unknown', { end: 'failed', health: 'failed', ratings: [0], drop: 'left' }],
  ['deadline', { end: 'late', health: 'failed', ratings: [0], drop: 'late' }],
  ['overloaded', { end: 'postponed', health: 'skipped', ratings: [] }],
  ['denied', { end: 'failed', health: 'skipped', ratings: [] }],
] as const)('the error %s is recorded as %j', async (kind, expected) => {
  const { attempt, auction, report } = open();
  expect(await attempt(failWith(kind))).toEqual(expected);
  expect(report.failures.size + auction.refusals.size).toBe(1);
});

test("the requester's empty budget costs a worker no reputation", async () => {
  const { attempt, account } = open();
  account.hasRefused = true;
  expect(await attempt(failWith('failed'))).toEqual({ end: 'failed', health: 'skipped', ratings: [] });
});

test.each([
  ['suspect', 0, { health: 'failed', ratings: [0], drop: 'suspect' }],
  ['lost', 0, { health: 'failed', ratings: [0], drop: 'lost' }],
  ['withdrawn', 0, { health: 'skipped', ratings: [] }],
  ['expired', 29_999, { health: 'abandoned', ratings: [0] }],
  ['expired', 30_000, { health: 'abandoned', ratings: [] }],
])(
  'a part stopped as %s, which waited %i ms of a minute, is recorded as %j',
  async (cause, waitMs, expected) => {
    const { attempt, stop } = open();
    await pass(waitMs);
    const running = attempt(hang, { waitMs });
    await pass(60_000 - waitMs);
    stop.abort(cause);
    expect(await running).toEqual({ end: 'failed', ...expected });
  },
);

test('a result does not count after its part was stopped', async () => {
  const { attempt, stop, auction } = open();
  await attempt(async () => stop.abort('lost'));
  expect(auction.records.done.size).toBe(0);
});

test('each award has a higher number, and names the other worker that it replaces', () => {
  const { report, listSent } = open();
  expect(['a', 'a', 'b', 'c'].map((name) => report.award(orderFor(name)))).toEqual([1, 2, 3, 4]);
  expect(listSent('award')).toMatchObject([
    { because: 'best-score', score: 0.5, rival: 'rival', rivalScore: 0.125, waitMs: 40 },
    { because: 'best-score', replaces: undefined },
    { because: 'next-best', replaces: 'a' },
    { because: 'next-best', replaces: 'b' },
  ]);
});

test('the timeline lists the best bid first, with the wait of busy bidders', () => {
  const { report, listSent } = open();
  const bidsByLot = new Map([['saw', [bid('a', 0.5), bid('b', 1, busy(900))]]]);
  report.closeBidding({ type: 'close-bidding', bidsByLot, missing: ['c'] });
  const bids = [
    { agent: 'b', score: 0.5, waitMs: 900 },
    { agent: 'a', score: 0.125, waitMs: undefined },
  ];
  expect(listSent('bids')).toMatchObject([{ bids, bidCount: 2, missing: ['c'], missingCount: 1 }]);
});

test('a worker is dropped once, and gets at most 16 ratings of each score', () => {
  const { report, listSent } = open();
  for (let count = 0; count < 20; count++) {
    report.rate(part, 'a' as Did, 1);
    report.drop('a' as Did, 'failed');
  }
  report.rate(part, 'a' as Did, 0);
  report.rate(part, 'b' as Did, 1);
  expect([listSent('drop').length, listSent('judge').length]).toEqual([1, 18]);
});

test("the team's record has the share of finished parts, and the skills of the parts that each member had", async () => {
  const { auction, report, listSent } = open();
  for (const name of ['a', 'a', 'b']) report.award(orderFor(name));
  await auction.records.finish(part, { name: 'b', value: 'sawn', author: { agent: 'b' as Did } });
  report.deliver(part, 'b' as Did);
  await report.end('expired');

  const members = [
    { agent: 'a', skills: ['[skill:saw]'] },
    { agent: 'b', skills: ['[skill:saw]'] },
  ];
  expect(listSent('end')).toMatchObject([{ cause: 'expired', team: { score: 0.5, members } }]);
  expect(auction.space.close).toHaveBeenCalledWith('expired', undefined, false);
});

test('a worker that had no place for its part is no member', async () => {
  const { report, listSent } = open();
  report.award(orderFor('a'));
  report.postpone('a' as Did);
  report.award(orderFor('b'));
  await report.end('done');

  expect(listSent('end')).toMatchObject([{ team: { members: [{ agent: 'b' }] } }]);
});

test("a sick bidder has a handicap, and one on trial has at least a stranger's trust", async () => {
  const items = [{ agent: 'sick', reason: 'failing' }, { agent: 'trial' }, { agent: 'rated' }];
  const { auction } = createAuction({
    query: async () => ({ items, explain: { trusts: [0.3, 0.2, 0.1, 0.8] } }),
  });
  const workers = ['well', 'sick', 'trial', 'rated'].map((name) => worker(name));
  expect(Object.fromEntries(await readStandings(auction.agent, '', 'saw', workers, 'a1'))).toEqual({
    well: { trust: 0.3 },
    sick: { trust: 0.2, handicap: 'failing' },
    trial: { trust: 0.5 },
    rated: { trust: 0.8 },
  });
});

test("a pair's bad record always counts, and a good one only if both were rated", async () => {
  const items = Object.entries({ a: 1, b: 1, c: 0 }).map(([agent, proof]) => ({ agent, quality: { proof } }));
  const counted = [
    { a: 'a', b: 'b', synergy: 0.1 },
    { a: 'c', b: 'd', synergy: -0.1 },
  ];
  const pairs = [...counted, { a: 'a', b: 'c', synergy: 0.1 }, { a: 'c', b: 'b', synergy: 0.1 }];
  const { auction } = createAuction({ query: async () => ({ items, explain: { pairs } }) });
  expect(await readPairs(auction.agent, '', [])).toEqual(counted);
});
