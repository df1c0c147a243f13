/** Tests the intervals, sentences and fits of a report on synthetic runs. */
import { expect, test } from 'vitest';
import { studentQuantile } from '../../analysis/distributions.ts';
import { fitPowerLaw } from '../../analysis/intervals.ts';
import { meanOf } from '../../analysis/statistics.ts';
import { RandomStream } from '../clock/random.ts';
import { answerStudyQuestion } from './answer.ts';
import { openScenario } from './built-in.ts';
import { listCaveats } from './caveats.ts';
import { compareLevels, findInteractions } from './contrasts.ts';
import { describeIntervals } from './methods.ts';
import type { RunResult } from './model.ts';
import type { FinishedRun } from './run-task.ts';
import { loadScenario, resolveScenario, type ScenarioAbout } from './scenario-file.ts';
import { summarise } from './summary.ts';

const about: ScenarioAbout = {
  name: 'a',
  question: '?',
  model: { name: 'peers' },
  parameters: {},
  thresholds: [],
  metrics: ['y'],
  meanings: {},
};

function runsOf(
  levels: readonly (string | number)[],
  seedCount: number,
  y: (at: number, seed: number) => number | Partial<RunResult>,
): FinishedRun[] {
  return levels.flatMap((x, at) =>
    Array.from({ length: seedCount }, (_, seed) => {
      const value = y(at, seed);
      const own =
        typeof value === 'number'
          ? { metrics: { y: value }, agentFigures: { y: { kind: 'measure', values: [] } } as const }
          : value;
      return {
        task: { index: at * seedCount + seed, model: 'peers', point: { x }, seed, settings: {}, key: '' },
        result: { metrics: {}, digest: '', eventCount: 0, ...own },
      };
    }),
  );
}

test('0 of 12 gets Wilson’s interval unless the metric is declared a number, and one run gets none', () => {
  const runs = runsOf([1], 12, () => 0);
  const summary = summarise(about, runs);
  expect(summary.points[0]!.metrics.y).toMatchObject({
    method: 'wilson',
    interval: { low: 0, high: expect.closeTo(0.2425, 4) },
  });
  expect(describeIntervals(about, summary, runs)).toMatch(/^(?!.*Student).*Wilson/);
  expect(describeIntervals(about, summarise({ ...about, types: { y: 'number' } }, runs), runs)).toMatch(
    /^(?!.*Wilson).*Student/,
  );
  expect(summarise(about, runs.slice(0, 1)).points[0]!.metrics.y!.method).toBe('none');
});

test('a sentence tells close values apart, and gives categories no order', () => {
  expect(
    answerStudyQuestion(
      about,
      runsOf([1, 2], 6, (at) => 0.502 - at / 1_000),
    ),
  ).toContain('falls from 0.502 to 0.501');
  expect(
    answerStudyQuestion(
      about,
      runsOf([1, 2], 6, () => 0.5),
    ),
  ).not.toMatch(/rises|falls/);
  const runs = runsOf(['ring', 'star', 'grid'], 6, (at, seed) => [5, 9, 5.5][at]! + at * (seed % 2) * 0.01);
  expect(answerStudyQuestion(about, runs)).toMatch(
    /highest with x star, at 9, and lowest with ring, at 5 .*Bonferroni/,
  );
});

test('teams are compared by question, even with one seed', () => {
  const runs = runsOf([0, 1], 1, (at) => {
    const cases = Array.from({ length: 20 }, (_, i) => ({
      question: `${i}?`,
      answer: '',
      end: '',
      agents: [],
      liars: [],
      metrics: { accuracy: Number(i >= 10 * at) },
    }));
    return { cases, metrics: { accuracy: 1 - at / 2 } };
  });
  expect(compareLevels(runs, 'x', ['accuracy'])).toMatchObject([
    { pairedBy: 'question', pairCount: 20, difference: -0.5, isClear: true },
  ]);
  expect(summarise({ ...about, metrics: ['accuracy'] }, runs).points[1]!.metrics.accuracy).toMatchObject({
    count: 20,
    method: 'wilson',
  });
});

test('a team whose accuracy depends on the seed alone gets an interval over the seeds', () => {
  const runs = runsOf([0], 6, (_, seed) => {
    const metrics = { accuracy: Number(seed < 4) };
    const cases = ['a?', 'b?'].map((question) => ({
      question,
      answer: '',
      end: '',
      agents: [],
      liars: [],
      metrics,
    }));
    return { cases, metrics };
  });
  const { count, interval } = summarise({ ...about, metrics: ['accuracy'] }, runs).points[0]!.metrics
    .accuracy!;
  expect(count).toBe(6);
  expect(interval.high - interval.low).toBeGreaterThan(0.5);
});

/** One run, whose questions took these numbers of tokens. */
function resultOf(tokens: readonly number[]): Partial<RunResult> {
  const cases = tokens.map((y, i) => ({
    question: `${i}?`,
    answer: '',
    end: '',
    agents: [],
    liars: [],
    metrics: { y },
  }));
  return { cases, metrics: { y: meanOf(tokens) } };
}

test('intervals and tests include the variation between both questions and seeds', () => {
  // V(question) = V(seed) = 3 and V(residual) = 1 / 9, so the variance is 53 / 9, with 3.852 degrees of freedom.
  const table = [
    [1, 2, 6],
    [2, 7, 9],
    [6, 9, 12],
  ];
  const runs = runsOf([0, 1], 3, (at, seed) => resultOf(table[seed]!.map((y) => at * y)));
  const half = studentQuantile(0.975, 3.852) * Math.sqrt(53 / 9);
  const interval = { low: expect.closeTo(6 - half, 2), high: expect.closeTo(6 + half, 2) };
  const summary = summarise(about, runs);
  expect(summary.points[1]!.metrics.y).toMatchObject({ interval: { ...interval, low: 0 } });
  expect(compareLevels(runs, 'x', ['y'])).toMatchObject([{ interval }]);
  const crossed = runsOf([0, 1, 2, 3], 3, (at, seed) =>
    resultOf(table[seed]!.map((y) => (at === 3 ? y : 0))),
  ).map(({ task, result }) => ({
    result,
    task: { ...task, point: { a: Number(task.point.x) % 2, b: Number(task.point.x) >> 1 } },
  }));
  expect(findInteractions(crossed, 'y')).toMatchObject([{ interval }]);
  expect(answerStudyQuestion(about, runs)).toContain('−0.84 to 13');
  expect(answerStudyQuestion(about, runs.slice(3))).toContain('interval 0 to 13');
  expect(describeIntervals(about, summary, runs)).toContain('crossed random factors');
  const single = runs.slice(3, 4);
  expect(describeIntervals(about, summarise(about, single), single)).not.toContain('crossed');
});

test('the interval over 10 questions and 10 seeds covers the true mean in 95 % of studies', () => {
  const random = RandomStream.fromSeed(1);
  const draw = () => random.unit() - 0.5;
  const studies = Array.from({ length: 1_000 }, () => {
    const questions = Array.from({ length: 10 }, draw);
    const runs = runsOf([0], 10, () => {
      const bySeed = draw();
      return resultOf(questions.map((byQuestion) => byQuestion + bySeed + draw()));
    });
    const { low, high } = summarise(about, runs).points[0]!.metrics.y!.interval;
    return Number(low <= 0 && high >= 0);
  });
  expect(Math.abs(meanOf(studies) - 0.95)).toBeLessThan(0.02);
});

test('a power law has the exponent and interval of a regression on the logarithms', () => {
  // The residuals are 0.1, -0.1, -0.1 and 0.1, so the slope's standard error is the root of 0.02 / 5. t(2) is 4.303.
  const { exponent, interval } = fitPowerLaw(
    [0.1, 1.4, 2.9, 4.6].map((y, x) => ({ x: Math.exp(x), y: Math.exp(y) })),
  )!;
  expect(exponent).toBeCloseTo(1.5, 10);
  expect(interval.high - exponent).toBeCloseTo(4.303 * Math.sqrt(0.004), 3);
});

test('released key, parameter and metric names still work', () => {
  const text =
    'name: old\nquestion: Old?\nmodel: agreement\nmembers: 4\nbyzantineShare: 0.25\nsplitDelays: 10\npatienceDelays: 100\nmetrics: [liars]';
  const old = loadScenario('old.yaml', {
    models: [openScenario('agreement-byzantine').model],
    readFile: () => text,
  });
  const runs = runsOf([1], 1, () => old.model.run(resolveScenario(old, {}), 1));
  expect(summarise(old, runs).points[0]!.metrics.liars!.mean).toBe(1);
});

test('a yes/no difference that is the same in every pair gets no interval', () => {
  const runs = runsOf([0, 1], 5, (at) => 1 - at);
  for (const text of [answerStudyQuestion(about, runs), compareLevels(runs, 'x', ['y'])[0]!.verdict]) {
    expect(text).toMatch(/^(?!.*95 %).*no interval.*too few/);
  }
  expect(
    answerStudyQuestion(
      about,
      runsOf(['a', 'b'], 5, () => 1),
    ),
  ).toContain('is 1 whether x is a or b.');
});

test('an interval goes below 0 only if the metric is negative somewhere in the experiment', () => {
  const lowWith = (other: number) =>
    summarise(
      about,
      runsOf([0, 1], 2, (at, seed) => (at === 0 ? 400 + 100 * seed : other)),
    ).points[0]!.metrics.y!.interval.low;
  expect(lowWith(5)).toBe(0);
  expect(lowWith(-5)).toBeCloseTo(-185.3, 1);
});

test('lying agents get a warning only if some answers were made without them', () => {
  const warn = (...lyingAgents: string[][]) => {
    const cases = lyingAgents.map((names) => ({ ...resultOf([1]).cases![0]!, liars: names }));
    const [run] = runsOf([0], 1, () => ({ cases, metrics: { y: 1 } }));
    const settings = { agents: [{ file: 'a.yaml', says: 'No.' }] };
    return listCaveats(about, [{ ...run!, task: { ...run!.task, settings } }]);
  };
  expect(warn(['a'], ['a'])).toEqual([]);
  expect(warn(['a'], [])).toEqual([expect.stringContaining('1 of the 2 answers')]);
});
