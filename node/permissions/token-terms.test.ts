import { expect, test } from 'vitest';
import { readTokenBudget, readTokenSkills, writeTokenTerms } from './token-terms.ts';

test('the words of a token hold its skills and both of its limits', () => {
  const words = writeTokenTerms({ skills: ['chat', 'pay'], budget: { tokens: 500, cost: 0.5, per: 'day' } })!;

  expect(readTokenSkills(words)).toEqual(['chat', 'pay']);
  expect(readTokenBudget(words)).toMatchObject([
    { kind: 'tokens', limit: 500, per: 'day' },
    { kind: 'cost', limit: 0.5, per: 'day' },
  ]);
});
