/** Finished results can be read anywhere, whatever became of the scenario that made them. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { openScenario } from './built-in.ts';
import { runExperiment, writeResults } from './experiment.ts';
import { openResults } from './results-folder.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-results-'));
afterAll(() => rmSync(folder, { recursive: true }));

const scenario = join(folder, 'votes.yaml');
const text = `name: votes
question: Who is right?
model: votes
parameters: { voters: 3 }
voters: $voters
options: 2
competence: 0.6
correlation: 0
elections: 50
rule: majority
metrics: [right]
thresholds: [{ metric: right, atLeast: 0.1, where: { voters: 5 } }]
`;

async function make(name: string) {
  writeFileSync(scenario, text);
  const out = join(folder, name);
  const { summary } = await runExperiment(openScenario(scenario), {
    folder: out,
    grid: { voters: [3, 5] },
    seeds: '1..3',
  });
  return { out, summary, bytes: readFileSync(join(out, 'summary.json'), 'utf8') };
}

test('give the same summary and report after being moved without their scenario', async () => {
  const { out, bytes } = await make('moved');
  const page = readFileSync(join(out, 'report.html'), 'utf8');
  const elsewhere = join(folder, 'elsewhere');
  cpSync(out, elsewhere, { recursive: true });
  rmSync(scenario);
  writeResults(openResults(elsewhere), elsewhere);
  expect(readFileSync(join(elsewhere, 'summary.json'), 'utf8')).toBe(bytes);
  expect(readFileSync(join(elsewhere, 'report.html'), 'utf8')).toBe(page);
  expect(JSON.parse(bytes)).toMatchObject({ format: 1 });
});

test('name a run that was reused from another experiment by their own parameters', async () => {
  writeFileSync(scenario, text);
  await runExperiment(openScenario(scenario), { folder: join(folder, 'swept'), seeds: '2..2' });
  const { out, summary } = await make('swept');
  expect(writeResults(openResults(out), out)).toEqual(summary);
  expect(openResults(join(out, 'earlier/1')).runs.map(({ task }) => task.point)).toEqual([{}]);
});

test('without a format number open with the same, a changed or no scenario', async () => {
  const { out, summary } = await make('old');
  const path = join(out, 'experiment.json');
  const { scenario: name, grid, seeds, code } = JSON.parse(readFileSync(path, 'utf8'));
  writeFileSync(path, JSON.stringify({ scenario: name, grid, seeds, code }));
  const again = () => writeResults(openResults(out), out);
  expect(again()).toEqual(summary);
  writeFileSync(scenario, text.replace('elections: 50', 'elections: 60'));
  expect(again()).toEqual(summary);
  rmSync(scenario);
  expect(again()).toEqual(summary);
});

test('a run that failed is named in them, and tried again by the same command', async () => {
  const own = join(folder, 'unlucky.ts');
  const behaviour = (end: string) =>
    `export default (index) => ({ start(c) { if (c.random() < 0.3) ${end} c.count('score'); }, on() {} });`;
  writeFileSync(own, behaviour("throw new Error('no luck');"));
  const path = join(folder, 'unlucky.yaml');
  const yaml = `name: unlucky
question: Who fails?
model: peers
peers: 1
network: { latency: { kind: constant, ms: 10 } }
phases: { bootMs: 10, runMs: 10, settleMs: 10 }
behaviour: ${own}
metrics: [score]
`;
  writeFileSync(path, yaml);
  const out = join(folder, 'unlucky');
  const run = () => runExperiment(openScenario(path), { folder: out, seeds: '1..8' });
  const { results, summary } = await run();
  expect(results.runs.length + results.failed.length).toBe(8);
  expect(summary).toMatchObject({ ok: false, runCount: results.runs.length });
  expect(summary!.failed![0]!.what).toMatch(/a0 threw: no luck .*unlucky\.ts:1/);
  expect(writeResults(openResults(out), out)).toEqual(summary);
  expect(readFileSync(join(out, 'report.html'), 'utf8')).toContain(
    `${results.failed.length} of 8 runs ended with an error`,
  );
  writeFileSync(own, behaviour("throw new Error('no luck'); else throw new Error('no luck');"));
  await runExperiment(openScenario(path), { folder: out, seeds: '1..12' });
  expect(() => openResults(out)).toThrow(/0 of 12 runs succeeded: 10 failed, and 2 did not run.*no luck/);
});

test('those of a newer version are refused by name', async () => {
  const { out } = await make('newer');
  const path = join(out, 'experiment.json');
  writeFileSync(path, readFileSync(path, 'utf8').replace('"format": 1', '"format": 2'));
  expect(() => openResults(out)).toThrow(/AMP-1903 .*format 2, but this version of ampmesh reads format 1/);
});

test('another experiment in the same folder moves them away whole, and says so', async () => {
  const { out, summary } = await make('reused');
  const page = readFileSync(join(out, 'report.html'), 'utf8');
  writeFileSync(join(out, 'figures/mine.png'), '');
  const notices: string[] = [];
  const onMoved = (sentence: string) => notices.push(sentence);
  const run = () => runExperiment(openScenario(scenario), { folder: out, seeds: '1', onMoved });
  await run();
  await run();
  const earlier = join(out, 'earlier/1');
  expect(notices).toEqual([expect.stringContaining(earlier)]);
  expect(readdirSync(join(out, 'figures'))).toEqual(['mine.png']);
  expect(readdirSync(join(earlier, 'figures'))).toEqual(['right.csv', 'right.svg']);
  expect(readFileSync(join(earlier, 'report.html'), 'utf8')).toBe(page);
  expect(writeResults(openResults(earlier), earlier)).toEqual(summary);
  // A folder that an earlier release has mixed.
  cpSync(join(earlier, 'figures'), join(out, 'figures'), { recursive: true });
  await run();
  expect(readdirSync(join(out, 'figures'))).toEqual(['mine.png']);
  expect(readdirSync(join(out, 'earlier/2/figures'))).toHaveLength(2);
});
