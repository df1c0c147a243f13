/** Runs every benchmark at its tiny size, so that one that crashes is noticed. */
import { execFile } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { benches } from '../../bench/index.ts';
import type { BenchReport } from '../../bench/report.ts';

const command = fileURLToPath(new URL('../../../cli/ampmesh.js', import.meta.url));
// Two benchmarks measure the embedding model, which other tests turn off.
const env = { ...process.env, AMPMESH_EMBEDDER: 'auto' };

test.each(Object.keys(benches))('bench %s runs and reports metrics', { timeout: 300_000 }, async (name) => {
  const { stdout } = await promisify(execFile)(
    process.execPath,
    [command, 'bench', name, '--size', 'tiny', '--json'],
    { env },
  );
  const { figures }: BenchReport = JSON.parse(stdout.trim().split('\n').at(-1)!);
  expect(Object.values(figures).filter((value) => value > 0)).not.toEqual([]);
});
