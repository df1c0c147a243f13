import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test, vi } from 'vitest';
import { openScenario } from '../../sim/scenario/built-in.ts';
import { runExperiment } from '../../sim/scenario/experiment.ts';
import type { OpenedResults } from '../../sim/scenario/results-folder.ts';
import { conclude, describeUnfinished } from './conclude.ts';

test('an unfinished experiment names its folder, and mentions shards only if it has them', () => {
  const results = { record: { runs: ['a', 'b'] }, runs: [], failed: [] } as unknown as OpenedResults;
  expect(describeUnfinished(results, 'none', false)).toMatch(/^(?!.*shard).*0 of 2 runs.*folder is "none"/);
  expect(describeUnfinished(results, 'one', true)).toContain('sim merge');
});

test('the output ends with each unknown metric and its nearest name, and the exit code stays', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-conclude-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const path = join(folder, 'typos');
  writeFileSync(
    `${path}.ts`,
    "export default () => ({ start(c) { c.measure('reached', 1); c.count('errors'); }, on() {} });",
  );
  writeFileSync(
    `${path}.yaml`,
    `name: typos\nquestion: Why?\nmodel: peers\nmode: light\npeers: 4\nseeds: 1..2\nbehaviour: ${path}.ts
phases: { bootMs: 100, runMs: 100, settleMs: 0 }\nmetrics: [reachd, reached]\nthresholds: [{ metric: erors, atMost: 0 }]`,
  );
  const { results, summary } = await runExperiment(openScenario(`${path}.yaml`), {
    folder: path,
    workerCount: 0,
    code: 'c0de',
  });
  const { exitCode } = process;
  vi.spyOn(process.stdout, 'write').mockReturnValue(true);
  const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
  conclude(results, path, summary!, false);
  expect(write.mock.calls.slice(-2).map(([line]) => line)).toEqual([
    expect.stringMatching(/reachd.*"reached"/s),
    expect.stringMatching(/erors.*"errors"/s),
  ]);
  expect(process.exitCode).toBe(exitCode);
});
