/**
 * Shows that the property test needs each guard: removes one at a time in a copy of the project, and expects a failure.
 * Run it with `node test/apps/privacy/remove-guards.ts [NAME…]`.
 */
import { execFileSync, spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { guards } from './guards.ts';

const copy = mkdtempSync(join(tmpdir(), 'ampmesh-guards-'));
try {
  for (const file of execFileSync('git', ['ls-files', '-z'], { encoding: 'utf8' })
    .split('\0')
    .filter(Boolean)) {
    cpSync(file, join(copy, file));
  }
  symlinkSync(join(process.cwd(), 'node_modules'), join(copy, 'node_modules'), 'junction');
  for (const name of process.argv.length > 2 ? process.argv.slice(2) : Object.keys(guards)) {
    const [file, code, replacement] = guards[name]!;
    const text = readFileSync(file, 'utf8');
    if (!text.includes(code)) throw new Error(`${file} no longer has the guard ${name}.`);
    writeFileSync(join(copy, file), text.replace(code, replacement));
    const args = [
      'node_modules/vitest/vitest.mjs',
      'run',
      '--bail=1',
      ...(name === 'label'
        ? ['test/apps/privacy/equality.system.test.ts']
        : ['test/apps/privacy/histories.system.test.ts', '--testNamePattern=simulated']),
    ];
    const env = { PRIVACY_HISTORIES: '200', ...process.env };
    const { stdout, stderr } = spawnSync(process.execPath, args, { cwd: copy, env, encoding: 'utf8' });
    const failure = /AssertionError: .{0,60}/.exec(stdout + stderr)?.[0];
    console.log(`${name}: ${failure ?? 'NOT DETECTED'}`);
    if (failure === undefined) process.exitCode = 1;
    writeFileSync(join(copy, file), text);
  }
} finally {
  rmSync(copy, { recursive: true });
}
