import { expect, test } from 'vitest';
import { limits } from '../../protocol/limits.ts';
import { readTokenBudget, readTokenSkills, writeTokenTerms } from './token-terms.ts';

test('the words of a token hold its skills and both of its limits', () => {
  const words = writeTokenTerms({ skills: ['chat', 'pay'], budget: { tokens: 500, cost: 0.5, per: 'day' } })!;

  expect(readTokenSkills(words)).toEqual(['chat', 'pay']);
  expect(readTokenBudget(words)).toMatchObject([
    { kind: 'tokens', limit: 500, per: 'day' },
    { kind: 'cost', limit: 0.5, per: 'day' },
  ]);
});

test('skills share a word while they fit, and a token has room for 14 such words', () => {
  const toName = (at: number) => `s${at}`.padEnd((limits.nameLengthMax - 'skills:'.length) / 2 + 1, 'x');
  const skills = Array.from({ length: 15 }, (_, at) => toName(at));
  const rest = 'r'.repeat(limits.nameLengthMax - `skills:${skills[0]},`.length);

  expect(writeTokenTerms({ skills: [skills[0]!, rest, rest] })).toEqual([`skills:${skills[0]},${rest}`]);
  expect(writeTokenTerms({ skills: skills.slice(1) })).toHaveLength(14);
  expect(writeTokenTerms({ skills })).toBeUndefined();
});

test('a budget of one kind is personal, and other words are neither skills nor budgets', () => {
  const words = ['approve', ...writeTokenTerms({ budget: { cost: 2, per: 'month' } })!];

  expect(readTokenBudget(words)).toEqual([{ kind: 'cost', limit: 2, per: 'month', isPersonal: true }]);
  expect(readTokenSkills(words)).toEqual([]);
});
