/** Three nodes, each with a supplier of one folder; its agents are real processes. The long tier runs all, and holds the time. */
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, test, vi } from 'vitest';
import { findCapacity, measureMachine } from '../../../apps/launch/autoscaler/host-capacity.ts';
import { judgeVersion } from '../../../apps/launch/autoscaler/plan-scaling.ts';
import { runAutoscaler } from '../../../apps/launch/autoscaler/run-autoscaler.ts';
import { readScalingFile } from '../../../apps/launch/autoscaler/scaling-file.ts';
import { type Agent, ask, composeAnswer, getDone } from '../../../client.ts';
import { RandomStream } from '../../../sim/clock/random.ts';
import { nodesInProcess, until } from '../../harness/nodes.ts';
import { isLong } from '../../tiers.ts';

vi.setConfig({ testTimeout: 120_000, hookTimeout: 120_000 });
const mesh = nodesInProcess();
const folder = join(mesh.folder, 'agents');
const capability = 'Transcribes recorded speech';
const stop = new AbortController();
const lines: string[] = [];
const said = (pattern: RegExp) => lines.filter((line) => pattern.test(line));
const write = (name: string, can: string, script: string, rest: object) =>
  writeFileSync(join(folder, `${name}.yaml`), JSON.stringify({ can, run: ['sh', '-c', script], ...rest }));
const writeScribe = (script: string, serve = {}) =>
  write('scribe', capability, script, { needs: { tools: ['whisper'] }, serve });
const long = test.runIf(isLong);
let suppliers: Promise<void>[];
let asker: Agent;

beforeAll(async () => {
  vi.stubEnv('AMPMESH_HOME', join(mesh.folder, 'home'));
  mkdirSync(folder);
  writeScribe('echo first');
  write('poet', 'Writes poems and sonnets', 'echo Roses are red, and so on.', {});
  write('painter', 'Paints pictures in oil', 'echo', { needs: { gpuMemory: '9999GB' } });
  for (const has of [[], [], ['tool=whisper']]) await mesh.start({ has });
  suppliers = mesh.nodes.map(({ agentUrl, httpUrl, agentToken: token }, at) =>
    runAutoscaler({
      folder,
      nodes: [{ agentUrl, httpUrl, token, name: `n${at}` }],
      signal: stop.signal,
      note: (line) => lines.push(`n${at} ${line}`),
    }),
  );
  asker = await mesh.attach(0, 'asker');
  await until(async () => (await asker.listAgents()).length === 4);
});
afterAll(async () => {
  stop.abort();
  await Promise.all(suppliers);
  await mesh.stop();
  if (isLong) console.log(lines.filter((line) => !line.includes('failed:')).join('\n'));
});

test('an unmet need starts an agent on the one machine that has what it needs', async () => {
  const offers: unknown[] = [];
  asker.on('message', ({ type, name }) => type === 'capability_match' && offers.push(name));
  await asker.askNode({
    type: 'claim',
    space: 'commons',
    claim: { type: 'need', text: 'transcribe this speech' },
  });
  const tookMs = await until(() => offers.length > 0);
  lines.push(`offered after ${Math.round(tookMs)} ms`);
  expect(said(/started/)).toEqual([expect.stringMatching(/^n2 scribe: started scribe-0/)]);
  if (isLong) expect(tookMs).toBeLessThan(5_000);
});

long('a version that fails half its tasks is rolled back', async () => {
  const work = async () => (await getDone(asker, { capability }, 'x', { pauseMs: 1, tries: 9 })).content;
  expect(await work()).toBe('first');
  writeScribe('rm turn || { touch turn; exit 1; }; echo second');
  await until(() => said(/started scribe/).length === 2);
  while (said(/is rolled/).length === 0) await work();
  expect(said(/is rolled/)).toEqual([expect.stringContaining('rolled back')]);
});

long('a good version replaces the old one, and a killed agent comes back', async () => {
  writeScribe('echo third', { trial: 3 });
  await until(() => said(/started scribe/).length === 3);
  while (said(/rolled out/).length === 0) await getDone(asker, { capability }, 'x');
  process.kill(
    Number(
      said(/started scribe/)[2]!
        .split(' ')
        .at(-1),
    ),
    'SIGKILL',
  );
  await until(() => said(/started scribe/).length === 4);
  expect((await getDone(asker, { capability }, 'x')).content).toBe('third');
});

long('an ask waits for the agent that is started for it, or hears what the machines lack', async () => {
  const told: unknown[] = [];
  const result = await ask(asker, { query: 'Write a poem', onJudging: (_, doing) => told.push(doing) });
  expect(composeAnswer(result).text).toContain('Roses');
  expect(told).toContain('starts poet');
  expect(said(/started poet/)).toHaveLength(1);
  await expect(ask(asker, { query: 'Paint a picture' })).rejects.toThrow(
    /n1: could start painter, but this machine lacks \d+ free MiB of GPU/,
  );
});

long('a backlog starts agents up to the bound, on several machines, and idle ones stop', async () => {
  const ids = await asker.queue('work').addAll(Array(20).fill('x'));
  write('hand', 'Works', 'until test -e go; do sleep 0.1; done', {
    queue: 'work',
    serve: { max: 2, idle: 1 },
  });
  await until(async () => (await asker.queue('work').stats()).working >= 2);
  writeFileSync(join(folder, 'go'), '');
  await Promise.all(ids.map((id) => asker.queue('work').result(id)));
  await until(() => said(/stops hand.*idle/).length === 2);
  expect(new Set(said(/stops hand.*idle/).map((line) => line.slice(0, 2))).size).toBe(2);
  expect(said(/started hand/)).toHaveLength(2);
});

test('GPU memory is what nvidia-smi calls free, less what agents here have reserved', async () => {
  writeFileSync(join(mesh.folder, 'nvidia-smi'), '#!/bin/sh\necho "24564, 20000"\n', { mode: 0o755 });
  const { PATH } = process.env;
  vi.stubEnv('PATH', mesh.folder);
  const machine = await measureMachine({ ...mesh.nodes[0]!, name: 'n0' }).finally(() =>
    vi.stubEnv('PATH', PATH),
  );
  const needing = (size: string) =>
    readScalingFile('a.yaml', `{ can: Paints, run: [sh], needs: { gpuMemory: ${size} } }`);
  const fits = (size: string, ...running: string[]) =>
    findCapacity(machine, running.map(needing), needing(size)).capacity > 0;
  expect([fits('16GB'), fits('22GB'), fits('16GB', '16GB')]).toEqual([true, false, false]);
});

test('of 1,000 trials nearly all roll back a version that fails half, and few one that is as good as the old', () => {
  const random = RandomStream.fromSeed(1);
  function isRolledBack(failureShare: number): boolean {
    for (const fresh = { done: 0, failed: 0 }; ; fresh[random.chance(failureShare) ? 'failed' : 'done']++) {
      const verdict = judgeVersion({ done: 95, failed: 5 }, fresh, 30);
      if (verdict !== undefined) return verdict === 'worse';
    }
  }
  expect(Array(1_000).fill(0.5).filter(isRolledBack).length).toBeGreaterThan(990);
  expect(Array(1_000).fill(0.05).filter(isRolledBack).length).toBeLessThan(30);
});
