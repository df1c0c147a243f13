/**
 * Compares the CPU time of a call and a coalition with 0.11.0. The releases take short turns, because a machine's speed
 * drifts, and two meshes that run at once disturb each other unequally.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { fromRoot } from '../integrations/integration-mesh.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { makeFolder } from '../sources/local-share.ts';

const countPerTurn = { call: 200, coalition: 20 };
const turnCounts = { warmUp: 15, measured: 30 };

async function startMesh(root: string, folder: string): Promise<ChildProcess> {
  const home = mkdtempSync(join(folder, 'home-'));
  const env = { ...process.env, HOME: home, AMPMESH_HOME: home };
  const mesh = fork(fromRoot('test/votes/measure-votes.ts'), [root, home, 'work'], { env, execArgv: [] });
  onTestFinished(() => mesh.disconnect());
  await once(mesh, 'message');
  return mesh;
}

/** Returns the CPU ms of one request, for each mesh. */
async function takeTurns(
  meshes: readonly ChildProcess[],
  kind: keyof typeof countPerTurn,
  turnCount: number,
) {
  const count = countPerTurn[kind];
  const costs = meshes.map(() => 0);
  for (let turn = 0; turn < turnCount; turn++)
    for (const at of turn % 2 === 0 ? [0, 1] : [1, 0]) {
      meshes[at]!.send({ kind, count });
      const [cpuMs] = await once(meshes[at]!, 'message');
      costs[at]! += cpuMs / (count * turnCount);
    }
  return costs;
}

test('a call and a coalition of one part cost at most 1.05 times their CPU time in 0.11.0', async () => {
  const folder = makeFolder({});
  unpackRelease('0.11.0', join(folder, 'release'));
  const meshes = await Promise.all(
    [join(folder, 'release'), fromRoot('.')].map((root) => startMesh(root, folder)),
  );

  for (const kind of ['call', 'coalition'] as const) {
    await takeTurns(meshes, kind, turnCounts.warmUp);
    const [beforeMs = 0, nowMs = 0] = await takeTurns(meshes, kind, turnCounts.measured);
    console.log(`A ${kind} takes ${nowMs.toFixed(2)} ms, against ${beforeMs.toFixed(2)} ms in 0.11.0.`);
    expect.soft(nowMs / beforeMs, kind).toBeLessThanOrEqual(1.05);
  }
});
