import { expect, test } from 'vitest';
import { nothingSpent } from '../../protocol/models/thinking.ts';
import { BatchBudget } from './batch-budget.ts';

test('one call may hold all that is left, and several together half of it', () => {
  const budget = new BatchBudget({ tokens: 1_000 }, { calls: 1, tokens: 200, cost: 0 });
  expect(budget.room).toEqual({ free: { tokens: 800 }, isHeld: false });

  budget.open.add({ spent: nothingSpent, callingCount: 1, granted: { count: 1, sum: { tokens: 300 } } });
  expect(budget.room).toEqual({ free: { tokens: 100 }, isHeld: true });
});
