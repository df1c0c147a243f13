import { expect, test } from 'vitest';
import { compareScorePairs, compareScores } from './compare-scores.ts';

const toPairs = (losses: number, wins: number): [number, number][] => [
  ...Array(losses).fill([1, 0]),
  ...Array(wins).fill([0, 1]),
];

test("the figures equal those of SciPy's binomtest and ttest_rel", () => {
  const pairs = [...toPairs(4, 16), ...Array(30).fill([1, 1]), ...Array(10).fill([0, 0])];
  const near = (low: number, high: number) => ({
    low: expect.closeTo(low, 9),
    high: expect.closeTo(high, 9),
  });

  expect(
    compareScores([0, 1].map((side) => new Map(pairs.map((pair, at) => [at, pair[side]])))),
  ).toMatchObject([
    { accuracy: 34 / 60, interval: near(0.4410343878, 0.684276032), difference: undefined },
    {
      accuracy: 46 / 60,
      interval: near(0.6456372962, 0.8556043826),
      difference: { mean: 0.2, ...near(0.0589085202, 0.3410914798) },
    },
  ]);
});

test.each([
  [0, 0, false],
  [0, 5, false],
  [0, 6, true],
  [7, 13, false],
  [15, 5, true],
])('%i losses and %i wins are a clear difference: %s', (losses, wins, isClear) => {
  expect(compareScorePairs([...toPairs(losses, wins), [1, 1]])).toMatchObject({ wins, losses, isClear });
});
