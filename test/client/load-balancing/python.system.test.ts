/** The cases of this folder with Python agents, in virtual time. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ampmesh, fromRoot } from '../../harness/integration-mesh.ts';
import { openSharedVenv } from '../../python/venv.ts';
import { isLong, listSeeds } from '../../tiers.ts';

async function runPytest(file: string, env: NodeJS.ProcessEnv = {}): Promise<void> {
  const { python, folder } = await openSharedVenv();
  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  const words = ['-B', '-m', 'pytest', '-q', '--tb=short', '-p', 'no:cacheprovider', command, fromRoot(file)];

  const options = { cwd: folder, env: { ...process.env, ...env } };
  const ended = await promisify(execFile)(python, words, options).catch((error) => error);
  expect(ended.code, ended.stdout).toBeUndefined();
}

test('pytest passes test_places.py', { timeout: 900_000 }, () => runPytest('python/tests/test_places.py'));

test('among faults, no call runs twice and none is lost', { timeout: 3_600_000 }, () => {
  const seeds = listSeeds(1, isLong ? 100 : 3);
  return runPytest('test/client/load-balancing/play_faults.py', { SEEDS: JSON.stringify(seeds) });
});
