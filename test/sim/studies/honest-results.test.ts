/** A study reports only what happened: no invented zeros, no verdict on a run that was cut off, and its theory. */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { listCaveats } from '../../../sim/scenario/caveats.ts';
import { runExperiment } from '../../../sim/scenario/experiment.ts';
import { describeFits } from '../../../sim/scenario/figures.ts';

/** One agent on three nodes runs `onStart`, once for each `size`. */
async function study(onStart: string, keys: object) {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-honest-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const program = join(folder, 'agents.ts');
  writeFileSync(
    program,
    `import { defineAgent } from 'ampmesh';
export const settings = { size: 1 };
export const idle = defineAgent({ name: 'idle', onStart: (self) => self.sample('age', 9) });
export const agent = defineAgent({ name: 'agent', async onStart(self) { const { size } = settings; ${onStart} } });`,
  );
  const scenario = {
    name: 'study',
    question: '?',
    model: 'peers',
    parameters: { size: 1 },
    sweep: { size: [1, 2] },
    seeds: 1,
    peers: 3,
    program,
    settings: { size: '$size' },
    phases: { bootMs: 500, runMs: 8_000, settleMs: 0 },
    until: 'finishedMs',
    ...keys,
  };
  writeFileSync(join(folder, 'study.yaml'), JSON.stringify(scenario));

  const init = { folder: join(folder, 'out'), workerCount: 0, code: 'c0de' };
  const { summary, results } = await runExperiment(openScenario(join(folder, 'study.yaml')), init);
  const { record, runs } = results;
  return {
    summary: summary!,
    about: record.about,
    caveats: listCaveats(record.about, runs),
    sentences: describeFits(record.about, summary!, runs),
    read: (file: string) => readFileSync(join(init.folder, file), 'utf8'),
    listMeans: (metric: string) => summary!.points.map(({ metrics }) => metrics[metric]?.mean),
  };
}

test('a metric with the name of a built-in one behaves like any other', async () => {
  const { listMeans, about, read } = await study(
    `if (size === 2) return;
    for (const name of ['grade', 'score', 'retries']) self.sample(name, 10);
    for (const name of ['hits', 'directPackets']) self.count(name, 3);`,
    { metrics: ['grade', 'score', 'retries', 'hits', 'directPackets', 'answers'] },
  );

  for (const name of ['grade', 'score', 'retries']) expect(listMeans(name), name).toEqual([10, undefined]);
  for (const name of ['hits', 'directPackets']) expect(listMeans(name), name).toEqual([3, 0]);
  expect(listMeans('answers')).toEqual([undefined, undefined]);
  expect([about.meanings.retries, about.meanings.crashes]).toEqual([undefined, 'node crashes']);

  const rows = read('metrics.csv').split('\n');
  const ofSecondRun = rows.filter((row) =>
    /^1,1,2,,(grade|score|retries|directPackets|answers|crashes),/.test(row),
  );
  expect(ofSecondRun).toEqual(['1,1,2,,crashes,0', '1,1,2,,directPackets,0']);
});

test('a sample on only some nodes gets no warning', async () => {
  const { caveats } = await study("self.sample('age', 40);", { metrics: ['age'] });
  expect(caveats).toEqual([]);
});

test('a run that was cut off passes no threshold', async () => {
  const { summary, read } = await study('if (size === 2) await self.sleep(60_000);', {
    metrics: ['age'],
    thresholds: [{ metric: 'age', atLeast: 1 }],
  });

  expect(summary.thresholds.map(({ value, ok, cutOffCount }) => [value, ok, cutOffCount])).toEqual([
    [9, true, undefined],
    [9, false, 1],
  ]);
  expect(summary.ok).toBe(false);
  expect(read('report.html')).toContain('1 run ended at the time limit');
});

test('a plot draws a theory as a dashed line, names it, and says where it fits', async () => {
  const { read, sentences } = await study("self.sample('area', size ** 2); self.sample('guess', size);", {
    seeds: '1..2',
    metrics: ['area'],
    plots: ['guess', 'gess'].map((theory) => ({ x: 'size', y: 'area', theory })),
  });

  expect(read('figures/area-by-size-guess.csv')).toBe(
    'size,mean,low,high,runs,theory\n1,1,1,1,2,1\n2,4,4,4,2,2\n',
  );
  expect(read('figures/area-by-size-guess.svg')).toMatch(
    /<polyline [^>]*dasharray="6 4".*"dashed".*theory: guess/s,
  );
  expect(read('figures/area-by-size-gess.svg')).not.toContain('dasharray="6 4"');
  expect(sentences).toEqual([
    expect.stringContaining('at 1 of 2 points'),
    expect.stringContaining('No run recorded gess'),
  ]);

  await expect(study('', { metrics: ['age'], plots: [{ y: 'age', theory: 'age' }] })).rejects.toMatchObject({
    code: 'AMP-1902',
  });
});
