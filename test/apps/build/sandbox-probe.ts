import { spawnSync } from 'node:child_process';

/** Some containers forbid user namespaces. Tests then run without a sandbox, or check only the refusal. */
export const hasSandbox =
  spawnSync('bwrap', ['--unshare-all', '--ro-bind', '/', '/', '--proc', '/proc', 'true']).status === 0;
if (!hasSandbox) console.warn('No sandbox starts on this machine, so the tests of the sandbox are skipped.');
