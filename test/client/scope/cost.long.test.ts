/**
 * Compares the CPU time of a call and a coalition with 0.11.0. The releases take short turns, because a machine's speed
 * drifts, and two meshes that run at once disturb each other unequally. Two meshes of one release can differ by
 * almost a tenth, so the result is the sum over several new pairs.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { fromRoot } from '../../harness/integration-mesh.ts';
import { unpackRelease } from '../../package/unpack-release.ts';

const countPerTurn = { call: 200, coalition: 20 };
const turnCounts = { warmUp: 15, measured: 30 };
const pairCount = 8;
const kinds = ['call', 'coalition'] as const;

type Kind = (typeof kinds)[number];

interface Cost {
  readonly kind: Kind;
  readonly beforeMs: number;
  readonly nowMs: number;
}

async function startMesh(root: string, folder: string): Promise<ChildProcess> {
  const home = mkdtempSync(join(folder, 'home-'));
  const env = { ...process.env, HOME: home, AMPMESH_HOME: home };
  const mesh = fork(fromRoot('test/client/scope/measure-work.ts'), [root, home], { env, execArgv: [] });
  onTestFinished(() => stopMesh(mesh));
  await once(mesh, 'message');
  return mesh;
}

async function stopMesh(mesh: ChildProcess): Promise<void> {
  if (!mesh.connected) return;
  mesh.disconnect();
  await once(mesh, 'exit');
}

/** Returns the CPU ms of one request, for each mesh. */
async function takeTurns(meshes: readonly ChildProcess[], kind: Kind, turnCount: number) {
  const count = countPerTurn[kind];
  const costs = meshes.map(() => 0);
  for (let turn = 0; turn < turnCount; turn++) {
    for (const at of turn % 2 === 0 ? [0, 1] : [1, 0]) {
      meshes[at]!.send({ kind, count });
      const [cpuMs] = await once(meshes[at]!, 'message');
      costs[at]! += cpuMs / (count * turnCount);
    }
  }
  return costs;
}

async function measurePair(roots: readonly string[], folder: string): Promise<readonly Cost[]> {
  const meshes = await Promise.all(roots.map((root) => startMesh(root, folder)));
  const costs: Cost[] = [];
  for (const kind of kinds) {
    await takeTurns(meshes, kind, turnCounts.warmUp);
    const [beforeMs = 0, nowMs = 0] = await takeTurns(meshes, kind, turnCounts.measured);
    costs.push({ kind, beforeMs, nowMs });
  }
  await Promise.all(meshes.map(stopMesh));
  return costs;
}

const average = (values: readonly number[]) => values.reduce((sum, value) => sum + value, 0) / values.length;

test('a call and a coalition of one part cost at most 1.05 times their CPU time in 0.11.0', async () => {
  const folder = makeFolder({});
  unpackRelease('0.11.0', join(folder, 'release'));

  const costs: Cost[] = [];
  for (let pair = 0; pair < pairCount; pair++) {
    costs.push(...(await measurePair([join(folder, 'release'), fromRoot('.')], folder)));
  }

  for (const kind of kinds) {
    const own = costs.filter((cost) => cost.kind === kind);
    const beforeMs = average(own.map((cost) => cost.beforeMs));
    const nowMs = average(own.map((cost) => cost.nowMs));
    const ratios = own.map((cost) => (cost.nowMs / cost.beforeMs).toFixed(2));
    console.log(
      `A ${kind} takes ${nowMs.toFixed(3)} ms, against ${beforeMs.toFixed(3)} ms in 0.11.0. The pairs' ratios are ${ratios.join(', ')}.`,
    );
    expect.soft(nowMs / beforeMs, kind).toBeLessThanOrEqual(1.05);
  }
});
