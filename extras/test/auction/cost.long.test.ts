/** The cost of a task of Ray, beside which `bench teams` can be read. `RAY_PYTHON` names a Python with ray and psutil. */
import { execFile } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { afterAll, expect, test } from 'vitest';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-cost-'));
afterAll(() => rmSync(folder, { recursive: true, force: true }));

/** Prints the figures of a program, and returns its first CPU time. */
async function measure(name: string, program: string, ...words: string[]): Promise<number> {
  const home = mkdtempSync(join(folder, 'home-'));
  const env = { HOME: home, PATH: process.env.PATH, NODE_COMPILE_CACHE: process.env.NODE_COMPILE_CACHE };
  const { stdout } = await promisify(execFile)(program, words, { env });
  console.log(`${name}\n${stdout}`);
  return JSON.parse(/^\{.*/m.exec(stdout)![0]).cpuMs;
}

test.skipIf(!process.env.RAY_PYTHON)('Ray runs its tasks in a namespace with only loopback', async () => {
  const inNamespace = ['--map-root-user', '--net', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh'];
  const script = join(import.meta.dirname, 'measure_ray.py');
  expect(await measure('Ray', 'unshare', ...inNamespace, process.env.RAY_PYTHON!, script)).toBeGreaterThan(0);
});
