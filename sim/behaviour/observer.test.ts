/** An environment that agents share, an observer of the whole, and times that a run was too short for. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { answerStudyQuestion } from '../scenario/answer.ts';
import { openScenario } from '../scenario/built-in.ts';
import { type ExperimentResult, runExperiment } from '../scenario/experiment.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-observer-'));
afterAll(() => rmSync(folder, { recursive: true }));
const read = (name: string) => readFileSync(join(folder, name), 'utf8');

/** Three agents eat once a second from 9 tufts; `grows` come back each second. */
const behaviour = `export const settings = { grows: 0, tufts: 9 };
export function makeEnvironment({ settings, every }) {
  const meadow = { grass: settings.tufts };
  every(1000, () => { meadow.grass += settings.grows; });
  return meadow;
}
export default (index, count, settings, meadow) => ({
  start(context) { context.after(1010, 'eat'); if (index === 0) context.after(4000 * context.random(), 'wake'); },
  on({ word }, context) {
    if (word === 'wake') context.count('awake');
    if (word !== 'eat' || meadow.grass === 0) return;
    meadow.grass--;
    context.count('eaten');
    if (index > 0) context.measure('fed', 1);
    context.after(1000, 'eat');
  },
});
export function observe({ environment, valuesOf, measure, timeUntil }) {
  measure('most', Math.max(...valuesOf('eaten')));
  timeUntil('bareMs', environment.grass === 0);
}`;

let made: ExperimentResult;
beforeAll(async () => {
  writeFileSync(join(folder, 'meadow.ts'), behaviour);
  writeFileSync(
    join(folder, 'meadow.yaml'),
    `name: meadow
question: When is it bare?
model: peers
parameters: { grows: 0 }
sweep: { grows: [0, 3] }
seeds: 1..4
peers: 3
network: { latency: { kind: constant, ms: 10 } }
phases: { bootMs: 100, runMs: 5000, settleMs: 0 }
behaviour: ${join(folder, 'meadow.ts')}
settings: { grows: $grows }
metrics: [bareMs, most, eaten, fed, awake, eatn]`,
  );
  made = await runExperiment(openScenario(join(folder, 'meadow.yaml')), { folder });
}, 120_000);

test('agents share an environment that changes by itself, and the observer sees all of them', () => {
  const [bare, green] = made.summary!.points.map(({ metrics }) => metrics);
  expect(bare).toMatchObject({ eaten: { mean: 9 }, most: { mean: 3 }, bareMs: { mean: 3_100 } });
  expect(bare!.bareMs).not.toHaveProperty('censored');
  expect(green).toMatchObject({
    eaten: { mean: 15 },
    most: { mean: 5 },
    bareMs: { mean: 5_200, censored: 4 },
  });
});

test('a censored time is marked in the summary, the table, the plot and its data', () => {
  expect(read('report.html')).toMatch(
    /censored in 4 of 8 runs.*≥ 5200 <small>4 of 4 censored.*right-censored/s,
  );
  // One point, and the key.
  expect(read('figures/bareMs.svg').match(/class="censored"/g)).toHaveLength(2);
  expect(read('figures/most.svg')).not.toContain('censored');
  expect(read('figures/bareMs.csv')).toMatch(/runs,censored\n0,.*,4,0\n3,.*,4,4\n/);
  expect(read('metrics.csv').match(/bareMs\.censored,1/g)).toHaveLength(4);
});

test('a mean over only some of the agents says so', () => {
  expect(read('report.html')).toContain('fed is a mean over the agents that measured it. On average, 66 %');
});

test('a curve is the mean of all seeds, also where they begin to count at different times', () => {
  const means = read('figures/awake-over-time.csv')
    .trim()
    .split('\n')
    .slice(1)
    .map((row) => Number(row.split(',')[2]));
  expect([means[0], means.at(-1)]).toEqual([0.25, 1]);
});

test('a misspelt metric is an error, not 0', () => {
  expect(read('report.html')).toMatch(/No agent counted or measured eatn.*>never measured/s);
  const { record, runs } = made.results;
  expect(answerStudyQuestion({ ...record.about, metrics: ['eatn'] }, runs)).toBe('');
});

test('the methods name what all runs share, defaults of the behaviour too, and nothing that was varied', () => {
  expect(read('report.html')).toMatch(
    /3 agents, which ran the code in meadow\.ts\. The agents’ fixed parameters were tufts = 9\. .* 10 ms\. .* for 5 s\./,
  );
  expect(JSON.parse(read('resolved.json')).points[1].settings.settings).toEqual({ grows: 3, tufts: 9 });
});
