/** Measures the routing among servers that swap models, beside that of 0.9.0 in the same run. */
import { createHash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { unpackRelease } from '../../package/unpack-release.ts';
import { useScene } from './scene.ts';
import { shareSwappingServers } from './swapping-server.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-swaps-'));
afterAll(() => rmSync(folder, { recursive: true }));
unpackRelease('0.9.0', join(folder, 'release'));
const older: { useScene: typeof useScene } = await import(join(folder, 'release/test/sharing/scene.ts'));
const scenes = [useScene(), older.useScene()];

const seed = process.env.AMPMESH_TEST_SEED ?? 3;
const runMs = 300_000;
const workloads = [3, 1].flatMap((modelCount) =>
  [3, 6, 12].map((clientCount) => ({ modelCount, clientCount, isEmpty: false })),
);
// Two nodes then choose at once where each model loads, and must recover from their conflicts.
workloads.push({ modelCount: 3, clientCount: 12, isEmpty: true });

async function prepare(side: number, { modelCount, clientCount, isEmpty }: (typeof workloads)[number]) {
  const models = ['a', 'b', 'c'].map((name) => `${name}-${side}-${modelCount}-${clientCount}-${isEmpty}`);
  const { ask, countSwaps } = await shareSwappingServers(
    scenes[side]!,
    {
      models,
      swapMs: 15_000,
      callMs: 2_000,
    },
    isEmpty,
  );
  const timesMs: number[] = [];

  async function runClient(_: unknown, client: number): Promise<void> {
    for (let count = 0, endsAt = Date.now() + runMs; Date.now() < endsAt; count++) {
      const drawn = createHash('sha256').update(`${seed} ${client} ${count}`).digest().readUInt32BE();
      const startedAt = Date.now();
      await ask(models[drawn % modelCount]!, client % 2);
      timesMs.push(Date.now() - startedAt);
    }
  }

  return async () => {
    await Promise.all(Array.from({ length: clientCount }, runClient));
    const meanMs = Math.round(timesMs.reduce((sum, ms) => sum + ms) / timesMs.length);
    return { meanMs, calls: timesMs.length, swaps: countSwaps() };
  };
}

test('mixed requests cause fewer swaps than in 0.9.0', { timeout: 3 * runMs }, async () => {
  for (const scene of scenes) await scene.start(2, []);
  const pairs = await Promise.all(
    workloads.map((workload) => Promise.all([prepare(0, workload), prepare(1, workload)])),
  );
  const results = await Promise.all(pairs.map(([own, old]) => Promise.all([own(), old()])));

  for (const [at, [own, old]] of results.entries()) {
    process.stdout.write(`${JSON.stringify({ ...workloads[at], own, old })}\n`);
    expect.soft(own.swaps).toBeLessThanOrEqual(workloads[at]!.modelCount === 1 ? old.swaps : old.swaps / 2);
  }
});
