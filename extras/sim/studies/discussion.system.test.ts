/**
 * Personas with a scripted model: the same figures however often and on however many workers, and no question asked twice.
 * Each commit: five of them; the long tier takes fifty.
 */
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test } from 'vitest';
import { createModelCaller } from '../../../cli/sim/call-model.ts';
import { openScenario } from '../../../sim/scenario/built-in.ts';
import { runExperiment } from '../../../sim/scenario/experiment.ts';
import { type ModelServer, startModelServer } from '../../../test/harness/model-server.ts';
import { isLong } from '../../../test/tiers.ts';

const personas = isLong ? 50 : 5;
const folder = mkdtempSync(join(tmpdir(), 'ampmesh-discussion-'));
const before = process.cwd();
let server: ModelServer;
beforeAll(async () => {
  process.chdir(import.meta.dirname);
  server = await startModelServer();
});
afterAll(async () => {
  await server.stop();
  process.chdir(before);
  rmSync(folder, { recursive: true });
});

/** The scenario with a file for answers of this name. */
function open(answers: string) {
  const path = join(folder, `${answers}.yaml`);
  const study = join(import.meta.dirname, 'discussion.yaml');
  writeFileSync(path, `extends: ${study}\nanswers: ${join(folder, `${answers}.jsonl`)}\n`);
  return openScenario(path);
}

async function discuss(answers: string, workerCount: number, out: string, isReachable = true) {
  const { summary, results } = await runExperiment(open(answers), {
    folder: join(folder, out),
    workerCount,
    grid: { url: [server.url], model: ['debating'], personas: [personas] },
    seeds: '1..2',
    callModel: isReachable ? createModelCaller('discussion.yaml') : undefined,
  });
  return { summary: summary!, results };
}

const asked = () => server.calls.map(({ prompt }) => JSON.stringify(prompt));

test('personas give the same metrics on one worker and on two, and each question is asked once', {
  timeout: 600_000,
}, async () => {
  const { summary: first } = await discuss('one', 1, 'first');
  const calls = asked();
  expect(first.points[0]!.metrics.inFavour!.count).toBe(2);
  // Each thinks once for itself and twice after reading the others.
  expect(calls.length).toBeGreaterThan(2 * personas);
  expect(new Set(calls).size).toBe(calls.length);

  expect((await discuss('one', 2, 'again')).summary).toEqual(first);
  expect((await discuss('one', 0, 'without a server', false)).summary).toEqual(first);
  expect(asked().length).toBe(calls.length);

  expect((await discuss('two', 2, 'again')).summary).toEqual(first);
  expect(asked().slice(calls.length).sort()).toEqual(calls.sort());
});

test('a kept answer that is changed repeats the runs that depend on it', { timeout: 600_000 }, async () => {
  const path = join(folder, 'one.jsonl');
  const text = readFileSync(path, 'utf8');
  const figure = async () => (await discuss('one', 1, 'first')).summary.points[0]!.metrics.inFavour!.mean;
  const kept = await figure();
  writeFileSync(path, text.replaceAll('"text":"no', '"text":"yes'));
  expect(kept).toBeLessThan(1);
  expect(await figure()).toBe(1);
});
