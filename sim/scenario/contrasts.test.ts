/** Levels and interactions within one sweep. */
import { expect, test } from 'vitest';
import { RandomStream } from '../clock/random.ts';
import { answerStudyQuestion } from './answer.ts';
import { compareLevels, findInteractions } from './contrasts.ts';
import type { FinishedRun } from './run-task.ts';
import { expandGrid } from './sweep.ts';

function sweep(figure: (a: number, b: number, seed: number) => number): readonly FinishedRun[] {
  return expandGrid({ a: [0, 1], b: [0, 1] }).flatMap((point, at) =>
    [0, 1, 2, 3, 4, 5].map((seed) => ({
      task: { index: 6 * at + seed, model: 'none', point, seed, settings: {}, key: '' },
      result: { metrics: { y: figure(Number(point.a), Number(point.b), seed) }, digest: '', eventCount: 0 },
    })),
  );
}

/** What `b` adds in each seed: nothing clear at a=0, much at a=1. */
const adds = [
  [1, -1, 2, 0, -2, 1],
  [5, 4, 8, 3, 4, 6],
];
const runs = sweep((a, b, seed) => 10 * seed + a + b * adds[a]![seed]!);

test('a verdict names both sides, their means, t and both p, as another library has them', () => {
  // scipy: ttest_1samp of each row of `adds`, and ttest_rel of the two.
  const [low, high, interaction] = compareLevels(runs, 'b', ['y']);
  expect([low, high, interaction].map((comparison) => comparison!.t.toFixed(3))).toEqual([
    '0.277',
    '6.847',
    '10.127',
  ]);
  expect(high!.verdict).toMatch(
    /^y is higher by 5 at a=1 \(b=1 minus b=0: 31 − 26 = 5, unadjusted 95 % .*t\(5\) = 6\.847, p = 0\.001, Holm-adjusted for 3 tests p = 0\.002\)/,
  );
  expect(low!.isClear).toBe(false);
  expect(interaction!.verdict).toMatch(
    /^Interaction: When b goes from 0 to 1, y rises by 0\.1667 at a=0 and rises by 5 at a=1\. So the effect of b depends on a \(difference 4\.833/,
  );
  expect(() => compareLevels(runs, 'c', ['y'])).toThrow(/varied parameters: a, b/);
});

test('a point whose runs all failed shifts no pair', () => {
  const found = compareLevels(runs.toSpliced(6, 6), 'b', ['y']);
  expect(found.map(({ point, otherPoint }) => [point, otherPoint])).toEqual([
    [
      { a: 1, b: 0 },
      { a: 1, b: 1 },
    ],
  ]);
});

test('the answer names a clear interaction, and effects that only add up are none', () => {
  const about = {
    name: '',
    question: '',
    model: { name: '' },
    parameters: {},
    thresholds: [],
    metrics: ['y'],
    meanings: {},
  };
  expect(answerStudyQuestion(about, runs)).toMatch(
    /The effect of b depends on a .*from b = 0 to b = 1 changes y by 0\.17 when a is 0, and by 5 when a is 1/,
  );
  const random = RandomStream.fromSeed(1);
  const cases = Array.from({ length: 400 }, () =>
    findInteractions(
      sweep((a, b) => 3 * a + 5 * b + random.normal()),
      'y',
    ),
  );
  expect(cases.filter(([contrast]) => contrast!.isClear).length).toBeLessThan(32);
  expect(
    findInteractions(
      sweep((a, b) => 0.1 + 0.7 * a + 0.2 * b),
      'y',
    )[0]!.isClear,
  ).toBe(false);
});
