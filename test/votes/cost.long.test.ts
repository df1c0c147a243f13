/** Compares the CPU time of repeated votes with 0.9.0. Both releases run at once, so they share the load. */
import { execFile } from 'node:child_process';
import { mkdtempSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { unpackRelease } from '../package/unpack-release.ts';
import { makeFolder } from '../sources/local-share.ts';

test('a majority vote costs at most 0.5 of its CPU time in 0.9.0, and a BFT vote 0.65', async () => {
  const folder = makeFolder({});
  unpackRelease('0.9.0', join(folder, 'release'));

  async function measure(root: string): Promise<Record<'calls' | 'majority' | 'byzantine', number>> {
    const home = mkdtempSync(join(folder, 'home-'));
    const words = [join(import.meta.dirname, 'measure-votes.ts'), root, home];
    const env = { ...process.env, HOME: home, AMPMESH_HOME: home };
    return JSON.parse((await promisify(execFile)(process.execPath, words, { env })).stdout);
  }
  const [before, now] = await Promise.all([
    measure(join(folder, 'release')),
    measure(join(import.meta.dirname, '../..')),
  ]);

  console.table({ '0.9.0': before, now });
  expect(now.majority / before.majority).toBeLessThanOrEqual(0.5);
  expect(now.byzantine / before.byzantine).toBeLessThanOrEqual(0.65);
});
