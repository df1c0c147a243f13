/**
 * The study beside the Markov chain of its rule. Each commit: one run; the long tier makes all of it, in ten minutes.
 */
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { availableParallelism, tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { runExperiment } from '../../../sim/scenario/experiment.ts';
import { isLong } from '../../../test/tiers.ts';

const seedCount = isLong ? 30 : 1;
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-opinions-'));
const before = process.cwd();
process.chdir(import.meta.dirname);
afterAll(() => {
  process.chdir(before);
  rmSync(folder, { recursive: true });
});

const agentCount = 20;
/** The mean number of times that an agent thinks in a run. */
const thoughts = 10;

/** Mean and deviation of the share that holds opinion 1 at the end, by small steps of the master equation. */
function reckon(stubborn: number, asks: number): { readonly mean: number; readonly deviation: number } {
  const free = agentCount - stubborn;
  /** That most of those asked hold opinion 1 when `ones` of the others do: one, or three without putting back. */
  const mostHold = (ones: number) => {
    const all = agentCount - 1;
    const a = ones / all;
    const b = (all - ones) / all;
    if (asks === 1) return a;
    const second = (ones - 1) / (all - 1);
    const third = (ones - 2) / (all - 2);
    return a * second * third + (3 * a * second * (b * all)) / (all - 2);
  };
  let shares: number[] = Array.from({ length: free + 1 }, (_, won) => (won === 0 ? 1 : 0));
  const stepCount = 5_000;
  for (let step = 0; step < stepCount; step++) {
    const next = [...shares];
    shares.forEach((share, won) => {
      const up = won === free ? 0 : (free - won) * mostHold(stubborn + won);
      const down = won === 0 ? 0 : won * (1 - mostHold(stubborn + won - 1));
      const [toMore, toLess] = [up, down].map((rate) => (share * rate * thoughts) / stepCount) as [
        number,
        number,
      ];
      next[won] = next[won]! - toMore - toLess;
      if (toMore > 0) next[won + 1] = next[won + 1]! + toMore;
      if (toLess > 0) next[won - 1] = next[won - 1]! + toLess;
    });
    shares = next;
  }
  const value = (won: number) => (stubborn + won) / agentCount;
  const mean = shares.reduce((sum, share, won) => sum + share * value(won), 0);
  const variance = shares.reduce((sum, share, won) => sum + share * (value(won) - mean) ** 2, 0);
  return { mean, deviation: Math.sqrt(variance) };
}

test('the Markov chain matches another library’s', () => {
  // scipy 1.17: the matrix exponential of the same chain.
  for (const [stubborn, asks, mean, deviation] of [
    [2, 1, 0.6859, 0.258],
    [2, 3, 0.1991, 0.214],
    [6, 1, 0.9702, 0.075],
    [6, 3, 0.9981, 0.017],
  ] as const) {
    const found = reckon(stubborn, asks);
    expect(found.mean).toBeCloseTo(mean, 3);
    expect(found.deviation).toBeCloseTo(deviation, 2);
  }
});

test('the study’s agents converge as the Markov chain predicts, with and without packet loss', {
  timeout: 1_800_000,
}, async () => {
  const lines = ['opinions.ts', 'opinions.yaml'].map((name) => readFileSync(name, 'utf8').split('\n').length);
  expect(lines[0]! + lines[1]!).toBeLessThan(60);
  const isLong = seedCount > 1;
  const file = openScenario('opinions.yaml');
  const { summary } = await runExperiment(file, {
    folder,
    seeds: `1..${seedCount}`,
    ...(isLong
      ? { workerCount: availableParallelism() }
      : { grid: { stubborn: [6], asks: [3], loss: [0.2] } }),
  });
  for (const { point, metrics } of summary!.points) {
    const { mean, deviation } = reckon(Number(point.stubborn), Number(point.asks));
    // Four standard errors, and one agent in twenty for the time that questions and answers are under way.
    const tolerance = (4 * deviation) / Math.sqrt(seedCount) + 1 / agentCount;
    expect(Math.abs(metrics.opinion!.mean - mean), JSON.stringify(point)).toBeLessThan(tolerance);
  }
});
