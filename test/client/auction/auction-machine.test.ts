/** Steps of the requester's state machine. The bidders are `a` with 0.9 and `b` with 0.7, and each has one place. */
import { expect, test } from 'vitest';
import { type AuctionEffect, type AuctionInput, AuctionMachine } from '../../../protocol/auction/index.ts';

const skill = 'saw';
const free = { placeCount: 1, freeCount: 1, waitMs: 0, usualMs: 0, idleMs: 0 };
const confidences = { a: 0.9, b: 0.7 };

const request = (bidder: string, state: 'asked' | 'busy' | 'answered') =>
  ({ type: 'request', bidder, skill, state }) as const;
const held = (ticket: number, confidence = 0.9) =>
  ({ type: 'ticket-held', ticket, terms: { confidence } }) as const;
const verdict = (bidder: string, given: 'suspect' | 'lost') =>
  ({ type: 'verdict', bidder, verdict: given }) as const;

function bid(bidder: 'a' | 'b', mayRepeat = true): AuctionInput[] {
  const terms = { confidence: confidences[bidder] };
  return [
    { type: 'bid', bidder, skill, lot: skill, terms, pool: '', capacity: free, mayRepeat },
    request(bidder, 'answered'),
  ];
}

function describe(effect: AuctionEffect): string | [] {
  if (effect.type === 'take-ticket') return `ticket ${effect.ticket} at ${effect.bidder}`;
  if (effect.type === 'leave-ticket') return `leave ${effect.ticket}`;
  if (effect.type === 'start-part') return `${effect.part} to ${effect.award.winner.bidder}`;
  if (effect.type === 'stop-part') return `stop ${effect.ticket}`;
  return effect.type === 'end' ? effect.cause : [];
}

function open(keys = ['p']) {
  const parts = keys.map((key) => ({ key, skill, lot: skill }));
  const machine = new AuctionMachine({ parts, startedAt: 0, endsAt: 60_000, travelMs: 0 });
  const step = (atMs: number, ...inputs: AuctionInput[]) => machine.step(inputs, atMs).flatMap(describe);
  step(0, request('a', 'asked'), request('b', 'asked'));
  return { machine, step };
}

/** The part runs at `a`, under the ticket 0. */
function start(mayRepeat: boolean) {
  const opened = open();
  expect(opened.step(10, ...bid('a', mayRepeat), ...bid('b', mayRepeat))).toEqual(['ticket 0 at a']);
  expect(opened.step(20, held(0))).toEqual(['p to a']);
  return opened;
}

test('a silent bidder gets two seconds if another has bid', () => {
  const { step } = open();
  expect(step(1_999, ...bid('b'))).toEqual([]);
  expect(step(2_000)).toEqual(['ticket 0 at b']);
});

test('a bidder on a suspect machine is not waited for if another has bid', () => {
  expect(open().step(500, ...bid('b'), verdict('a', 'suspect'))).toEqual(['ticket 0 at b']);
});

test.each([
  ['asked', 30_000, 'no-team'],
  ['busy', 60_000, 'expired'],
] as const)('a part without a bid waits for an agent that is %s until %i ms', (state, untilMs, cause) => {
  const { step } = open();
  expect(step(untilMs - 1, request('a', state), request('b', 'answered'))).toEqual([]);
  expect(step(untilMs)).toEqual([cause]);
});

test('a part without a bid does not wait for a lost machine', () => {
  expect(open().step(500, request('a', 'answered'), verdict('b', 'lost'))).toEqual(['no-team']);
});

test.each([
  [true, 'suspect', ['stop 0', 'ticket 1 at b']],
  [false, 'suspect', []],
  [false, 'lost', ['stop 0', 'ticket 1 at b']],
] as const)('a part that may repeat (%s) on a %s machine', (mayRepeat, given, effects) => {
  expect(start(mayRepeat).step(3_000, verdict('a', given))).toEqual(effects);
});

test('a part stays on a lost machine if no other bidder is alive', () => {
  expect(start(true).step(3_000, verdict('a', 'lost'), verdict('b', 'suspect'))).toEqual([]);
});

test.each([
  [false, 'done', 'done'],
  [false, 'failed', 'ticket 1 at b'],
  [true, 'late', 'ticket 1 at b'],
  [false, 'late', 'nobody-left'],
] as const)('a part that may repeat (%s) ends as %s', (mayRepeat, end, effect) => {
  expect(start(mayRepeat).step(3_000, { type: 'part-ended', ticket: 0, end })).toEqual([effect]);
});

test('a part that found its place gone tries that bidder again, with a longer hold', () => {
  const { machine, step } = start(false);
  step(100, { type: 'part-ended', ticket: 0, end: 'postponed' });
  expect(machine.step([], 1_100)[0]).toMatchObject({ type: 'take-ticket', bidder: 'a', holdMs: 4_000 });
});

test('a waiting part queues at both bidders, and takes the first place', () => {
  const { step } = open();
  step(10, ...bid('a'), ...bid('b'));
  expect(step(20, { type: 'ticket-queued', ticket: 0, waitMs: 9_000 })).toEqual(['ticket 1 at b']);
  expect(step(30, { type: 'ticket-queued', ticket: 1, waitMs: 9_000 })).toEqual([]);
  expect(step(900, held(1, 0.7))).toEqual(['p to b', 'leave 0']);
});

test('a renewed bid that has become worse loses its place', () => {
  const { step } = open();
  step(10, ...bid('a'), ...bid('b'));
  expect(step(20, held(0, 0.1))).toEqual(['ticket 1 at b']);
  expect(step(30, held(1, 0.7))).toEqual(['p to b', 'leave 0']);
});

test.each(['refused', 'interrupted'] as const)('after a ticket is %s, the next bidder gets one', (end) => {
  const { step } = open();
  step(10, ...bid('a'), ...bid('b'));
  expect(step(20, { type: 'ticket-ended', ticket: 0, end })).toEqual(['ticket 1 at b']);
});

test('a bidder that does not answer its ticket goes last', () => {
  const { step } = open();
  step(10, ...bid('a'), ...bid('b'));
  expect(step(2_010)).toEqual([]);
  expect(step(2_011)).toEqual(['ticket 1 at b']);
});

test('a running part gets four seconds after another has failed for good', () => {
  const { step } = open(['p', 'q']);
  step(10, ...bid('a', false), ...bid('b', false));
  expect(step(20, held(0), held(1, 0.7))).toEqual(['p to a', 'q to b']);
  expect(step(1_000, { type: 'part-ended', ticket: 0, end: 'late' })).toEqual([]);
  expect(step(4_999)).toEqual([]);
  expect(step(5_000)).toEqual(['nobody-left']);
});
