/** Compares the CPU time of a call and a coalition with 0.11.0. Both releases run at once, so they share the load. */
import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { fromRoot } from '../integrations/integration-mesh.ts';
import { unpackRelease } from '../package/unpack-release.ts';
import { makeFolder } from '../sources/local-share.ts';

test('a call and a coalition of one part cost at most 1.05 times their CPU time in 0.11.0', async () => {
  const folder = makeFolder({});
  unpackRelease('0.11.0', join(folder, 'release'));

  async function measure(root: string): Promise<Record<'call' | 'coalition', number>> {
    const home = mkdtempSync(join(folder, 'home-'));
    const words = [fromRoot('test/votes/measure-votes.ts'), root, home, 'work'];
    const env = { ...process.env, HOME: home, AMPMESH_HOME: home };
    return JSON.parse((await promisify(execFile)(process.execPath, words, { env })).stdout);
  }
  const [before, now] = await Promise.all([measure(join(folder, 'release')), measure(fromRoot('.'))]);

  console.table({ '0.11.0': before, now });
  expect(now.call / before.call).toBeLessThanOrEqual(1.05);
  expect(now.coalition / before.coalition).toBeLessThanOrEqual(1.05);
});
