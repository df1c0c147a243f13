/** Compares the CPU time of a coalition with 0.8.0, which had no timeline. Both run at once, so they share the load. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';
import { unpackRelease } from '../package/unpack-release.ts';

test('a coalition costs at most 1.1 times its CPU time in 0.8.0', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'ampmesh-cost-'));
  onTestFinished(() => rmSync(folder, { recursive: true, force: true }));
  unpackRelease('0.8.0', join(folder, 'release'));

  async function measure(root: string): Promise<number> {
    const home = mkdtempSync(join(folder, 'home-'));
    const words = [join(import.meta.dirname, 'measure-coalitions.ts'), root, home];
    const env = { HOME: home, NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE };
    return Number((await promisify(execFile)(process.execPath, words, { env })).stdout);
  }
  const [oldMs, newMs] = await Promise.all([
    measure(join(folder, 'release')),
    measure(join(import.meta.dirname, '../..')),
  ]);

  console.log(`CPU time of a coalition: ${oldMs.toFixed(1)} ms in 0.8.0, and ${newMs.toFixed(1)} ms now.`);
  expect(newMs / oldMs).toBeLessThanOrEqual(1.1);
});
