/** What `compare` calls a difference. The long tier takes 10,000 cases of each, and prints the shares. */
import { expect, test } from 'vitest';
import { studentTails } from '../../analysis/distributions.ts';
import { isLong } from '../../test/tiers.ts';
import { RandomStream } from '../clock/random.ts';
import { compareExperiments } from './compare.ts';
import type { FinishedRun } from './run-task.ts';

/** One run for each seed at one point, with these metrics. */
function runsOf(values: readonly Readonly<Record<string, number>>[], point = {}): readonly FinishedRun[] {
  return values.map((metrics, index) => ({
    task: { index, model: 'none', point, seed: index + 1, settings: {}, key: '' },
    result: { metrics, digest: '', eventCount: 0 },
  }));
}

const random = RandomStream.fromSeed(7);
const draw = (count: number, value: () => number) => Array.from({ length: count }, () => ({ x: value() }));

test.each([
  ['normal', () => random.normal()],
  ['of yes and no', () => Number(random.unit() < 0.5)],
  ['with a heavy tail', () => 1 / (1 - random.unit())],
])(
  'noise that is %s is called a difference in at most 6 of 100 cases, with 3 to 30 seeds',
  { timeout: 300_000 },
  (name, noise) => {
    const caseCount = isLong ? 10_000 : 1_400;
    let clear = 0;
    for (let i = 0; i < caseCount; i++) {
      const seeds = 3 + (i % 28);
      const [found] = compareExperiments(runsOf(draw(seeds, noise)), runsOf(draw(seeds, noise)), ['x']);
      if (found!.isClear) clear++;
    }
    if (isLong) console.log(`noise ${name}: called a difference in ${(100 * clear) / caseCount} % of cases`);
    expect(clear / caseCount).toBeLessThanOrEqual(0.06);
  },
);

test('a difference of one deviation of the pairs is found with 15 seeds in nine of ten cases', {
  timeout: 300_000,
}, () => {
  const caseCount = isLong ? 10_000 : 500;
  let found = 0;
  for (let i = 0; i < caseCount; i++) {
    const left = draw(15, () => 10 * random.normal());
    const right = left.map(({ x }) => ({ x: x + 1 + random.normal() }));
    const [one] = compareExperiments(runsOf(left), runsOf(right), ['x']);
    if (one!.isClear && one!.difference > 0) found++;
  }
  if (isLong) console.log(`a true difference: found in ${(100 * found) / caseCount} % of cases`);
  expect(found / caseCount).toBeGreaterThanOrEqual(0.9);
});

test('20 noise metrics rarely give a false positive, and five seeds are too few', () => {
  const names = Array.from({ length: 20 }, (_, i) => `m${i}`);
  const noise = (seeds: number) =>
    runsOf(
      Array.from({ length: seeds }, () => Object.fromEntries(names.map((name) => [name, random.normal()]))),
    );
  let wrong = 0;
  for (let i = 0; i < 100; i++) {
    if (compareExperiments(noise(10), noise(10), names).some(({ isClear }) => isClear)) wrong++;
  }
  expect(wrong).toBeLessThanOrEqual(12);
  const [few] = compareExperiments(runsOf(draw(5, () => 0)), runsOf(draw(5, () => random.unit() + 9)), ['x']);
  expect(few!.isClear).toBe(false);
  expect(few!.verdict).toMatch(/^Cannot tell whether x differs.*5 seeds are too few/);
});

test('points are compared one by one: opposite effects do not cancel', () => {
  const side = (sign: number) => [
    ...runsOf(
      draw(8, () => sign + 0.1 * random.normal()),
      { a: 1 },
    ),
    ...runsOf(
      draw(8, () => -sign + 0.1 * random.normal()),
      { a: 2 },
    ),
  ];
  const found = compareExperiments(side(0), side(1), ['x']);
  expect(found.map(({ point, difference, isClear }) => [point.a, Math.sign(difference), isClear])).toEqual([
    [1, 1, true],
    [2, -1, true],
  ]);
});

test('p-values match another library’s', () => {
  // scipy 1.17: 2 * stats.t.sf(t, degrees)
  for (const [t, degrees, p] of [
    [0.5, 1, 0.7048327647],
    [2, 4, 0.1161165235],
    [3, 14, 0.009551512754],
    [10, 29, 6.599862576e-11],
  ] as const) {
    expect(studentTails(t, degrees) / p).toBeCloseTo(1, 8);
  }
});

test('yes/no results that all differ the same way get the p-value of a sign test', () => {
  const [found] = compareExperiments(runsOf(draw(6, () => 0)), runsOf(draw(6, () => 1)), ['x']);
  expect(found).toMatchObject({ p: 2 / 64, isClear: true, verdict: expect.stringContaining('sign test') });
});

test('a sign test that the correction makes unclear asks for more pairs', () => {
  const runs = (x: number) => runsOf(Array(6).fill({ x, y: x }));
  const [found] = compareExperiments(runs(0), runs(1), ['x', 'y']);
  expect(found).toMatchObject({ isClear: false, verdict: expect.stringContaining('needs more seeds') });
});
