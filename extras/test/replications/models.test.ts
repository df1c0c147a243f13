/** Models of single mechanisms: deterministic, sensitive to what they are about, and compared honestly. */

import { expect, test } from 'vitest';
import { meanOf } from '../../../analysis/statistics.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { compareExperiments } from '../../../sim/scenario/compare.ts';
import { planRuns } from '../../../sim/scenario/run-task.ts';
import { runTasks } from '../../../sim/scenario/runner.ts';
import { allocationModel, tracesModel, trustModel, votesModel } from '../../sim/models/index.ts';

const votes = { voters: 31, options: 2, competence: 0.6, correlation: 0, elections: 300, rule: 'majority' };
const network = { latency: { kind: 'constant', ms: 50 } };
const traces = { agents: 6, tasks: 24, network, workMs: 10_000, halfLifeMs: 30_000, traces: 'on' };
const trust = {
  good: 20,
  trusted: 2,
  bad: 6,
  lieShare: 0.9,
  baitShare: 0.2,
  usesTrust: true,
  returnShare: 0.5,
};
const allocation = { agents: 20, tasks: 10, method: 'auction' };

test('equal settings and seed give equal runs, another seed another digest', () => {
  for (const [model, settings] of [
    [votesModel, votes],
    [tracesModel, traces],
    [trustModel, trust],
    [allocationModel, allocation],
  ] as const) {
    const first = model.run(settings, 1);
    expect(model.run(settings, 1)).toEqual(first);
    expect(model.run(settings, 2).digest).not.toBe(first.digest);
    expect(Object.keys(first.metrics)).toEqual(Object.keys(model.metrics));
  }
});

test('shared errors cost a majority what it gains by size, and malicious peers below half do not win alone', () => {
  const right = (change: object) => votesModel.run({ ...votes, ...change }, 1).metrics.right!;
  expect(right({ voters: 101 })).toBeGreaterThan(right({ voters: 3 }) + 0.2);
  expect(right({ voters: 101, correlation: 0.6 })).toBeLessThan(right({ voters: 3, correlation: 0.6 }) + 0.1);
  expect(right({ maliciousShare: 0.6 })).toBe(0);
  expect(right({ competence: 1, maliciousShare: 0.4 })).toBe(1);
});

test('traces improve the result, and randomly placed traces do not', () => {
  const mean = (change: object, metric: string) =>
    meanOf([1, 2, 3].map((seed) => tracesModel.run({ ...traces, ...change }, seed).metrics[metric]!));
  expect(mean({}, 'doubleWork')).toBeLessThan(0.5 * mean({ traces: 'off' }, 'doubleWork'));
  expect(mean({}, 'speedup')).toBeGreaterThan(mean({ traces: 'off' }, 'speedup'));
  expect(mean({ traces: 'random' }, 'speedup')).toBeLessThan(mean({ traces: 'off' }, 'speedup'));
  expect(mean({ agents: 1 }, 'speedup')).toBeLessThanOrEqual(1);
});

test('reputation avoids the bad downloads that malicious peers cause', () => {
  const spoiled = (change: object) => trustModel.run({ ...trust, ...change }, 1).metrics.spoiled!;
  expect(spoiled({})).toBeLessThan(0.6 * spoiled({ usesTrust: false }));
});

test('a joint auction reaches the optimum, and random awards reach half of it', () => {
  const reach = (change: object) => allocationModel.run({ ...allocation, ...change }, 1).metrics.ofOptimum!;
  expect(reach({})).toBeGreaterThan(0.99);
  expect(reach({ method: 'one-by-one' })).toBeLessThan(reach({}));
  expect(reach({ method: 'random' })).toBeLessThan(0.7);
});

test('two sweeps that differ in one parameter are judged as an independent bootstrap judges them', async () => {
  const file = openScenario('allocation-optimum');
  const seeds = Array.from({ length: 12 }, (_, i) => i + 1);
  const sweep = (method: string) => runTasks(planRuns(file, { method: [method], boasters: [0, 0.2] }, seeds));
  const left = await sweep('one-by-one');
  const right = await sweep('auction');
  for (const [other, isHigher] of [
    [right, true],
    [left, false],
  ] as const) {
    const found = compareExperiments(left, other, ['ofOptimum']);
    expect(found.map(({ point }) => point.boasters)).toEqual([0, 0.2]);
    found.forEach((comparison, at) => {
      const differences = seeds.map((_, i) => {
        const [a, b] = [left, other].map((runs) => runs[at * seeds.length + i]!.result.metrics.ofOptimum!);
        return b! - a!;
      });
      const { low, high } = bootstrap(differences);
      expect(comparison.pairCount).toBe(12);
      expect(comparison.isClear).toBe(isHigher);
      expect(comparison.isClear).toBe(low > 0 || high < 0);
      const width = high - low;
      expect(Math.abs(comparison.interval.low - low)).toBeLessThanOrEqual(0.05 * width);
      expect(Math.abs(comparison.interval.high - high)).toBeLessThanOrEqual(0.05 * width);
      expect(comparison.verdict).toMatch(isHigher ? /^ofOptimum is higher/ : /is the same in all 12 pairs/);
    });
  }
});

/**
 * Of the mean, by another generator than the simulator's (Park and Miller 1988) and plain loops. Resampling twelve
 * values underrates their spread by the root of 11/12; 2.201 is in the tables of Student's t.
 */
function bootstrap(values: readonly number[]): { low: number; high: number } {
  const stream = RandomStream.fromSeed(271_828);
  const draw = () => stream.below(values.length);
  const means = Array.from({ length: 10_000 }, () => {
    let sum = 0;
    for (let i = 0; i < values.length; i++) sum += values[draw()]!;
    return sum / values.length;
  });
  const middle = means.reduce((sum, mean) => sum + mean, 0) / means.length;
  const spread = Math.sqrt(means.reduce((sum, mean) => sum + (mean - middle) ** 2, 0) / means.length);
  const half = 2.201 * spread * Math.sqrt(12 / 11);
  return { low: middle - half, high: middle + half };
}

test('votes correlate as much as the scenario says', () => {
  const competence = 0.6;
  const correlation = 0.36;
  const settings = { voters: 2, options: 2, competence, correlation, elections: 40_000, rule: 'majority' };
  // Of two voters a majority is both: E(XY) = p² + correlation · p(1 − p).
  const { right } = votesModel.run(settings, 1).metrics;
  expect(right).toBeCloseTo(competence ** 2 + correlation * competence * (1 - competence), 2);
});
