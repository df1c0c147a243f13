import { expect, test } from 'vitest';
import { decideGrant, estimateUnseen, unknownCall } from './grants.ts';
import { holdIn, settleIn, type Tally } from './tally.ts';

const wanted = { tokens: 1_000, cost: 2 };

test.each([
  [{}, true, wanted],
  [{ tokens: 1_000, cost: 2 }, true, wanted],
  [{ tokens: 999 }, true, 'held'],
  [{ tokens: 999 }, false, { tokens: 999, cost: 2 }],
  [{ cost: 0.5 }, false, { tokens: 1_000, cost: 0.5 }],
  [{ tokens: 0 }, true, 'held'],
  [{ tokens: 0 }, false, 'used-up'],
])('with %j free, and other calls running: %s, a call gets %j', (free, isHeld, grant) => {
  expect(decideGrant(wanted, { free, isHeld })).toEqual(grant);
});

test('a call without a size counts as its prompt and 100 tokens a second, within its grant', () => {
  const demand = { ...wanted, promptTokens: 50 };
  expect(estimateUnseen(demand, wanted, 2_000)).toEqual({ tokens: 250, cost: 0.5 });
  expect(estimateUnseen(demand, { tokens: 300 }, 60_000)).toEqual({ tokens: 300, cost: 2 });
});

test('a clock that is set back makes no estimate negative', () => {
  const demand = { tokens: 1_000, cost: 2, promptTokens: 100 };
  expect(estimateUnseen(demand, {}, -3_000)).toEqual({ tokens: 100, cost: 0.2 });
});

test('a call that holds a whole budget counts with a hundredth of its cost', () => {
  expect(estimateUnseen(unknownCall, { tokens: 1e6, cost: 50 }, 2_000)).toEqual({ tokens: 200, cost: 0.5 });
});

test('a repeated hold or settlement changes nothing, and a crashed call’s hold stays', () => {
  const tally: Tally = { spent: {}, holds: {} };
  const hold = (id: string, nowMs = 0) =>
    holdIn(tally, { id, limit: { tokens: 1_500 }, wants: wanted }, nowMs);

  expect([hold('a'), hold('a'), hold('b')].map(({ state }) => state)).toEqual(['open', 'open', 'held']);
  for (const _ of [1, 2]) settleIn(tally, 'a', { tokens: 200 });
  expect(hold('crashed')).toEqual({ state: 'open', grant: wanted });
  expect(hold('c', 600_000)).toEqual({ state: 'open', grant: { tokens: 300, cost: 2 } });
});
