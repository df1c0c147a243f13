/**
 * `run-tests.ts TIER [ARGUMENTS OF VITEST]` runs one tier of tests. The tier `check` is the linter and the type checker,
 * and then the quick tier. `gate` is a chosen part of the system tier. It is a program because npm's shell on Windows has
 * neither `wait` nor `NAME=value command`.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import { gateFiles } from '../test/gate-files.ts';

const [tier = 'check', ...words] = process.argv.slice(2);
const vitest = fileURLToPath(new URL('../node_modules/vitest/vitest.mjs', import.meta.url));

if (tier === 'check') {
  const checks = ['lint', 'types'].map((name) => spawn(`npm run ${name}`, { shell: true, stdio: 'inherit' }));
  const ends = await Promise.all(checks.map((child) => once(child, 'exit')));
  if (ends.some(([code]) => code !== 0)) process.exit(1);
}
const env = { ...process.env, AMPMESH_TEST_TIER: tier === 'check' ? 'quick' : tier };
const files = tier === 'gate' ? gateFiles : [];
const tests = spawn(process.execPath, [vitest, 'run', ...files, ...words], { env, stdio: 'inherit' });
process.on('SIGTERM', () => tests.kill());
// Ctrl-C reaches vitest too, which then stops its workers.
process.on('SIGINT', () => undefined);
process.exitCode = (await once(tests, 'exit'))[0] ?? 1;
