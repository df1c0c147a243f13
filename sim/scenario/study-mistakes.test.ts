/** Tests what the report of a small study says about common mistakes, and about its methods. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { drawPlot } from '../../analysis/plot.ts';
import { parseCases } from '../../apps/scores/cases.ts';
import { openScenario } from './built-in.ts';
import { runExperiment } from './experiment.ts';
import { describeFits } from './figures.ts';
import { summarise } from './summary.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-mistakes-'));
afterAll(() => rmSync(folder, { recursive: true }));

/** Runs ten agents that perform `start` once all have joined. The scenario has no `network`. */
async function study(name: string, start: string, keys = '', observe = '', peers = 'peers: 10') {
  const path = join(folder, name);
  writeFileSync(
    `${path}.ts`,
    `export default (index) => ({ start: (c) => c.after(200, 'go'), on(m, c) { if (m.type === 'alarm') { ${start} } } });
export function observe({ totalOf, timeUntil }) { ${observe} }`,
  );
  writeFileSync(
    `${path}.yaml`,
    `name: ${name}\nquestion: Why?\nmodel: peers\nmode: light\n${peers}\nseeds: 1..3\nbehaviour: ${path}.ts
phases: { bootMs: 100, runMs: 1000, settleMs: 0 }\nmetrics: [informed, deliveredShare]\n${keys}`,
  );
  const { summary, results } = await runExperiment(openScenario(`${path}.yaml`), {
    folder: path,
    workerCount: 0,
    code: 'c0de',
  });
  const read = (file: string) => readFileSync(join(path, file), 'utf8');
  const fits = describeFits(results.record.about, summary!, results.runs);
  return { summary: summary!, fits, report: read('report.html'), read };
}

test('an unused parameter and a short edge list get warnings, not a null result', async () => {
  writeFileSync(join(folder, 'edges.csv'), '1,2\n3,4\n');
  const { report } = await study(
    'unused',
    "c.measure('informed', 0.5)",
    `parameters: { p: 0, other: 0 }\nsweep: { p: [0.1, 0.5] }\ntopology: { kind: file, path: ${join(folder, 'edges.csv')} }`,
  );
  expect(report).toMatch(
    /<code>\$p<\/code> is used nowhere.*only 4 nodes, but <code>peers<\/code> is 10.*not tested against p/s,
  );
  expect(report).not.toContain('$other');
});

test('a study whose messages were all refused is called invalid, and the valid types are named', async () => {
  const send = (type: string) => `c.send({ type: '${type}', to: c.neighbours()[0], content: 'psst' });`;
  expect((await study('refused', send('rumour'))).report).toMatch(/probably invalid.*valid types.*question/);
  const { report } = await study('partly', send('rumour') + send('question'));
  expect(report).toContain('Nodes refused 30 messages');
  expect(report).not.toContain('probably invalid');
});

test('a measured fraction has an interval within 0 and 1, and the methods are sentences', async () => {
  const { summary, report, read } = await study(
    'methods',
    "c.measure('informed', index === 0 ? c.random() ** 8 : 0)",
    'topology: { kind: random, degree: 4 }',
  );
  const { informed, deliveredShare } = summary.points[0]!.metrics;
  expect(informed!.deviation).toBeGreaterThan(0);
  expect(informed!.interval.low).toBe(0);
  expect(read('figures/informed-over-time.csv')).not.toContain(',-');
  const methods = /<h2>Methods<\/h2>(.*?)<h2>/s.exec(report)![1];
  expect(methods).toMatch(
    /Erdős–Rényi .* degree of 4\..*between 10 and 150 ms.*“informed”.* are clipped.*c0de, which covers/,
  );
  expect(methods).not.toMatch(/bootMs|\(kind|traces|votes|LLM/);
  expect(deliveredShare!.mean).toBe(1);
  expect(JSON.parse(read('summary.json')).points[0].metrics.handedShare.mean).toBe(1);
  // On a narrow screen, each cell is a line of its own with this label.
  expect(report).toContain('<td data-label="informed">');
});

test('a plot without `x` shows the share of runs with at least each value', async () => {
  const { read } = await study('spread', "c.measure('informed', c.random())", 'plots: [{ y: informed }]');
  const [, ...rows] = read('figures/informed-distribution.csv').trim().split('\n');
  expect(rows.map((row) => Number(row.split(',')[2]).toFixed(2))).toEqual(['1.00', '0.67', '0.33']);
  expect(read('figures/informed-distribution.svg')).toContain('share of runs with at least this value');
});

test('an observer can choose the start of a time, and is told of a misspelt metric', async () => {
  const timed = (name: string, sinceMs: number) =>
    study(name, '', '', `totalOf('infromed'); timeUntil('informed', true, ${sinceMs});`);
  const whole = await timed('whole', 0);
  const later = await timed('later', 70);
  expect(whole.report).toContain('reads the metric infromed');
  const [wholeMs, laterMs] = [whole, later].map(({ summary }) => summary.points[0]!.metrics.informed!.mean);
  expect(wholeMs! - laterMs!).toBe(70);
});

test('no exponent is fitted to censored runs', async () => {
  const keys =
    'parameters: { n: 1 }\nsweep: { n: [1, 2, 3] }\nplots: [{ x: n, y: informed, scale: log-log }]';
  const fitted = await study('fitted', '', keys, "timeUntil('informed', true)");
  expect(fitted.read('figures/informed-by-n-log-log.svg')).toContain('fitted exponent');
  const { report } = await study('censored', '', keys, "timeUntil('informed', false)");
  expect(report).toContain('No power law was fitted');
  expect(report).not.toContain('scales as');
});

test('the axis of values that are never negative begins at 0', () => {
  const lines = [{ name: '', points: [{ x: 1, y: 0.1, low: -0.1, high: 0.9 }] }];
  expect(drawPlot({ title: '', xName: '', yName: '', lines })).not.toMatch(/>−\d/);
});

test('no exponent is fitted and no longer run is advised if every message was refused', async () => {
  const keys =
    'parameters: { n: 1 }\nsweep: { n: [1, 2, 3] }\nplots: [{ x: n, y: informed, scale: log-log }]';
  const send = "c.send({ type: 'question', to: c.neighbours()[0], content: 1 });";
  for (const isReached of [true, false]) {
    const { report } = await study(`number-${isReached}`, send, keys, `timeUntil('informed', ${isReached})`);
    expect(report).toContain('because every message was refused');
    expect(report).not.toMatch(/scales as|fitted exponent|Exponents were|runMs/);
  }
});

test('edge lists of different sizes set `peers`, which can be the x axis of a fit', async () => {
  const paths = [2, 4, 8].map((size) => {
    const path = join(folder, `star-${size}.csv`);
    writeFileSync(path, Array.from({ length: size - 1 }, (_, at) => `1,${at + 2}\n`).join(''));
    return path;
  });
  const keys = `parameters: { edges: ${paths[0]}, k: 1 }\nsweep: { edges: [${paths}], k: [1, 2] }
topology: { kind: file, path: $edges }\nplots: [{ x: peers, y: informed, scale: log-log }]`;
  const { report, read } = await study('sizes', "c.count('informed')", keys, '', '');
  for (const k of [1, 2]) expect(report).toContain(`informed at k=${k} scales as peers^1.00`);
  expect(read('figures/informed-by-peers-log-log.csv')).toMatch(/^edges,k,peers,mean.*star-8\.csv,2,8,8,/s);
  await expect(study('no-size', '', '', '', '')).rejects.toThrow('`peers` is missing');
});

test('questions in a CSV file get an error that lists the supported formats', () => {
  writeFileSync(join(folder, 'questions.csv'), 'ask,answers\nWhy?,So\n');
  expect(() => parseCases(join(folder, 'questions.csv'))).toThrow(/AMP-1502.*YAML.*JSON Lines/);
});

test('a plot against a parameter with one value is reported as left out', async () => {
  const keys = 'parameters: { size: 10 }\nplots: [{ x: size, y: informed }]';
  const { fits } = await study('one-size', "c.count('informed')", keys, '', 'peers: $size');
  expect(fits).toEqual([expect.stringMatching(/against size is left out/)]);
});

test('a fit to single runs also names the exponent of the means, if that is clearly another', () => {
  const plots = [{ x: 'size', y: 'informed', scale: 'log-log' as const }];
  const about = { ...openScenario('peers-faults'), metrics: ['informed'], thresholds: [], plots };
  // Half of the runs stay at 1, like outbreaks that die out.
  const runs = [10, 100, 1_000].flatMap((size) =>
    Array.from({ length: 100 }, (_, seed) => ({
      task: { index: 0, model: 'none', point: { size }, seed, settings: {}, key: '' },
      result: { metrics: { informed: seed % 2 === 0 ? 1 : 2 * size - 1 }, digest: '', eventCount: 0 },
    })),
  );
  const [fit] = describeFits(about, summarise(about, runs), runs);
  expect(fit).toMatch(/scales as size\^0\.5\d .*the means scale as size\^1\.00/);
});
