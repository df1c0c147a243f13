/** How the state machine treats results under a check, rival requesters, and more lots than one step weighs. */
import { expect, test, vi } from 'vitest';
import type { AuctionInit, AuctionPart } from '../../../../protocol/auction/auction-types.ts';
import { type AuctionInput, AuctionMachine } from '../../../../protocol/auction/index.ts';
import { range } from '../workload.ts';
import { bid, held, part, queued, times, verdict } from './inputs.ts';

const returned = { type: 'part-returned', ticket: 0 } as const;
const ranked = [...'abcd'].map((name, at) => bid(name, { terms: { confidence: 0.9 - at / 100 } }));

/** Returns a function that takes a step, and lists the bidders at which it takes tickets. */
function open(parts: readonly AuctionPart[] = [part('p')]) {
  const machine = new AuctionMachine({ ...times, parts });
  return (...inputs: AuctionInput[]) =>
    machine.step(inputs, 0).flatMap((effect) => (effect.type === 'take-ticket' ? effect.bidder : []));
}

test.each([
  ['a refused part may return to its worker', { type: 'part-refused', ticket: 0, worker: 'a' }, ['a']],
  ['a failed part goes to the next bidder', { type: 'part-ended', ticket: 0, end: 'failed' }, ['b']],
  ['a part gets no attempt after a final failure', { type: 'part-ended', ticket: 0, end: 'final' }, []],
] as const)('%s', (_name, end, bidders) => {
  const step = open();
  step(...ranked);
  step(held(0));
  expect(step(returned, end)).toEqual(bidders);
});

test('the bids for a part are weighed with all its refusals', () => {
  const weigh = vi.fn<NonNullable<AuctionInit['weigh']>>((bids) => bids);
  const machine = new AuctionMachine({ ...times, weigh, parts: [{ ...part('p'), refused: ['b'] }] });
  machine.step(ranked, 0);
  machine.step([held(0)], 0);
  machine.step([returned, { type: 'part-refused', ticket: 0, worker: 'a' }], 0);

  expect(weigh.mock.lastCall?.[1].refused.toSorted()).toEqual(['a', 'b']);
});

test.each([
  ['a running part moves', false, [], ['b']],
  ['a part with a key stays', true, [], []],
  ['a part whose result is being checked stays', false, [returned], []],
])('if its worker is silent, %s', (_name, hasKey, inputs, bidders) => {
  const step = open([{ ...part('p'), hasKey }]);
  step(...ranked);
  step(held(0));
  expect(step(...inputs, verdict('a', 'suspect'))).toEqual(bidders);
});

test.each([
  [0, 'b'],
  [1, 'c'],
  [2, 'd'],
  [9, 'd'],
])('a requester that loses a place, with %i rivals queued ahead, tries %s', (aheadCount, next) => {
  const step = open();
  expect(step(...ranked)).toEqual(['a']);
  expect(step({ ...queued(0, 10_000), aheadCount })).toEqual([next]);
});

test('the last of 40 parts reaches its specialist at once', () => {
  const step = open(range(40, (at) => part(`${at}`, `${at}`)));
  const general = range(40, (at) => bid('general', { lot: `${at}`, terms: { confidence: 0.5 } }));
  expect(step(...general, bid('specialist', { lot: '39' }))).toContain('specialist');
});
