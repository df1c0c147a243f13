import { expect, test } from 'vitest';
import { chooseBudget } from './choose-budget.ts';

const priced = { price: { in: 1, out: 2 } };
const unpriced = {};
const daily = (total: object) => ({ per: 'day', total });

test.for([
  ['a local server has none', {}, false, [priced], undefined],
  ['a hosted server has 10 dollars', {}, true, [priced], daily({ cost: 10 })],
  ['without a price, tokens count', {}, true, [unpriced], daily({ tokens: 2e6 })],
  ['mixed models have both limits', {}, true, [priced, unpriced], daily({ cost: 10, tokens: 2e6 })],
  ['the default stays daily', { per: 'month' }, true, [priced], daily({ cost: 10 })],
  ['none lifts it', { budget: 'none' }, true, [priced], undefined],
  ["the owner's replaces it", { budget: { tokens: 5 } }, true, [priced], daily({ tokens: 5 })],
  [
    "a person's keeps it",
    { personBudget: { cost: 2 } },
    true,
    [priced],
    { per: 'day', total: { cost: 10 }, person: { cost: 2 } },
  ],
  [
    "a person's monthly one makes it that of 30 days",
    { personBudget: { cost: 20 }, per: 'month' },
    true,
    [priced],
    { per: 'month', total: { cost: 300 }, person: { cost: 20 } },
  ],
  [
    "none leaves only a person's",
    { budget: 'none', personBudget: { cost: 20 } },
    true,
    [priced],
    { per: 'day', person: { cost: 20 } },
  ],
] as const)('%s', ([, settings, isHosted, models, expected]) => {
  expect(chooseBudget(settings, isHosted, models)).toEqual(expected);
});
