/** How the lower-level coalitions and contracts weigh bids. */
import { expect, test } from 'vitest';
import { modestCost } from '../../../../client/work/own-offer.ts';
import { nothing } from '../../../../protocol/budget/amount.ts';
import {
  allocateTasks,
  type BidOffer,
  type Cfp,
  findUnfitReason,
  scoreBy,
} from '../../../../protocol/contract-net/index.ts';

test('a default bid asks for an equal share of the budget', () => {
  const call = { content: '', skills: [], ceiling: { tokens: 101 }, workMs: 700 };
  expect(modestCost(call)).toEqual({ tokens: 101, moneyMicros: 1_000_000, timeMs: 700 });
  expect(modestCost({ ...call, team: 2 })).toMatchObject({ tokens: 50, timeMs: 0 });
});

const callBy = (rule: string) =>
  ({
    skills: ['x', 'y'],
    ceiling: { tokens: 10 },
    minConfidence: 0.5,
    criteria: { rule, weights: { cost: 1, time: 2, quality: 3 } },
  }) as unknown as Cfp;

function bid(name: string, more: Partial<BidOffer> = {}, reputation = 0.5) {
  const offer = {
    cost: { tokens: 10, moneyMicros: 100, timeMs: 1_000 },
    quality: 0.8,
    confidence: 0.5,
    skills: ['x', 'y'],
    ...more,
  };
  return { name, offer, reputation };
}

test.each([
  ['cost', 0.7],
  ['time', 0.9],
  ['quality', 0.2],
  ['weighted', 3.1],
])('by the rule %s, a cheap and quick bid scores %d', (rule, score) => {
  const cheap = bid('a', { cost: { tokens: 2, moneyMicros: 40, timeMs: 100 } });
  expect(scoreBy(callBy(rule), [cheap, bid('b')])(cheap)).toBeCloseTo(score, 6);
});

test.each([
  [{}, undefined],
  [{ confidence: 0.49 }, 'low-confidence'],
  [{ skills: ['x'] }, 'missing-skill'],
  [{ cost: { ...nothing, tokens: 11 } }, 'over-budget'],
])('a bid with %j is unfit because of %s', (more, reason) => {
  expect(findUnfitReason(callBy('cost'), bid('a', more).offer)).toBe(reason);
});

test.each([
  [[1, 1], [0, 1, undefined], 15],
  [[2, 1], [0, 0, 1], 18],
])('with the capacities %j, tasks go to %j for the best total', (capacities, agents, value) => {
  expect(
    allocateTasks(
      [
        [8, 0],
        [9, 7],
        [0, 1],
      ],
      capacities,
    ),
  ).toEqual({ agents, value, valueMax: expect.closeTo(value, 1) });
});
