import { expect, test } from 'vitest';
import { describeCaseScore, describeDifference, explainScores } from './scores.ts';

test.each([
  [{ mean: 0, low: 0, high: 0, isClear: false }, 'the same score in every case'],
  [{ mean: 0, low: -0.1, high: 0.1, isClear: false }, '0 points (-10 to 10), may be chance'],
  [{ mean: 0.2, low: 0.1, high: 0.3, isClear: true }, '+20 points (10 to 30), better'],
  [{ mean: -0.1, low: -0.135, high: -0.066, isClear: true }, '-10 points (-13.5 to -6.6), worse'],
])('the difference %j is "%s"', (difference, text) => {
  expect(describeDifference({ difference: { ...difference, count: 60 } })).toBe(text);
});

test('the score of a case is a word', () => {
  expect([0, 0.5, 1].map(describeCaseScore)).toEqual(['wrong', '50 % right', 'right']);
});

test('the notes name the baseline, and only the limits that apply', () => {
  const old = { name: 'old', count: 60, skippedCount: 0, reusedCount: 0 };
  const other = { name: 'new', count: 50, skippedCount: 1, reusedCount: 40, bill: { calls: 50 } };
  const baseline = { answer: 'billing', accuracy: 0.35 };

  expect(explainScores({ batches: [old], baseline })).toEqual(['Baseline, always billing: 35 %.']);
  expect(explainScores({ batches: [old, other] }).join('\n')).toMatch(
    /without 1 input.*\n.*only 0 cases.*\n.*40 reused results.*\n.*wait for a free slot/,
  );
});
