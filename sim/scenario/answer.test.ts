/** Tests that a report's summary sentence states only what the metrics support. */
import { expect, test } from 'vitest';
import { answerStudyQuestion } from './answer.ts';
import type { FinishedRun } from './run-task.ts';
import type { ScenarioAbout } from './scenario-file.ts';
import { describeSeeds, type Point, parseSeeds } from './sweep.ts';

const about: ScenarioAbout = {
  name: 'heat',
  question: 'Does it get warm?',
  model: { name: 'peers' },
  parameters: {},
  thresholds: [],
  metrics: ['heat'],
  meanings: { heat: 'mean temperature, °C' },
  labels: { size: 'size of the fire, kg' },
};

function runsOf(
  points: readonly Point[],
  heat: (point: Point, seed: number) => number,
): readonly FinishedRun[] {
  return points.flatMap((point, at) =>
    [1, 2, 3, 4].map((seed) => ({
      task: { index: at * 4 + seed, model: 'peers', point, seed, settings: {}, key: '' },
      result: { metrics: { heat: heat(point, seed) }, digest: '', eventCount: 0 },
    })),
  );
}

const grid = [1, 2].flatMap((size) => [0, 1].map((day) => ({ size, day })));

test('reports each parameter’s effect with its interval, strongest first, and those without a clear effect', () => {
  // Seeds differ by much and are paired: only what is left beside them counts. `day` has a mean difference of 0.5 ± 1.4.
  const noise = [1.5, -1, 0.5, 1];
  const runs = runsOf(
    grid,
    ({ size, day }, seed) => seed * 10 + Number(size) * 5 + Number(day) * noise[seed - 1]!,
  );
  expect(answerStudyQuestion(about, runs)).toBe(
    'On average over the other parameters, heat (mean temperature, °C) rises from 30 to 35 with size of the fire, kg from 1 to 2 (difference 5 for each of the 4 seeds, so there is no interval); does not clearly change with day from 0 to 1 (difference 0.5, 95 % interval −1.2 to 2.2). 4 seeds are too few for a reliable result: run 6 or more.',
  );
});

test('gives a share no interval beyond 0 and 1', () => {
  const share = { ...about, meanings: { heat: 'share of warm days' } };
  const runs = runsOf([{}], (_, seed) => seed % 2).slice(0, 2);
  expect(answerStudyQuestion(share, runs)).toMatch(/is 0\.5 \(95 % interval 0 to 1, 2 runs\)/);
});

test('gives the figure alone where nothing was varied, and says when one run is all there is', () => {
  const runs = runsOf([{}], (_, seed) => seed);
  expect(answerStudyQuestion(about, runs)).toMatch(/°C\) is 2\.5 \(95 % interval 0\.45 to 4\.6, 4 runs\)\.$/);
  expect(answerStudyQuestion(about, runs.slice(0, 1))).toMatch(/is 1 in one run\.$/);
  expect(answerStudyQuestion(about, [])).toBe('');
});

test('seeds are written as they are read', () => {
  for (const text of ['1..30', '7', '1,5,10..12']) expect(describeSeeds(parseSeeds(text))).toBe(text);
});

test.each([
  [[294, 300, 323, 332, 191], /has a peak of 332 when x is 3, and from end to end falls from 294 to 191/],
  [[5, 1, 5], /has a trough of 1 when x is 1, and from end to end is 5 /],
  [[5, 9, 1, 6], /a peak of 9 when x is 1 and a trough of 1 when x is 2,/],
  [[1, 5, 3, 8], /a local peak of 5 when x is 1, and from end to end rises/],
  [[1, 2, 2, 3], /°C\) rises from 1 to 3/],
])('names the peak or trough, if any, of the means %j', (means, expected) => {
  const runs = runsOf(
    means.map((_, x) => ({ x })),
    ({ x }) => means[Number(x)]!,
  );
  expect(answerStudyQuestion(about, runs)).toMatch(expected);
});

test('says that a peak within the noise may be noise', () => {
  const runs = runsOf([{ x: 0 }, { x: 1 }, { x: 2 }], ({ x }, seed) =>
    x === 1 ? [9, -8, 7, -4][seed - 1]! : 0,
  );
  expect(answerStudyQuestion(about, runs)).toContain('peak of 1 when x is 1 (this may be noise)');
});
