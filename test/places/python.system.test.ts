/** The cases of this folder with Python agents, in virtual time. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ampmesh, fromRoot } from '../integrations/integration-mesh.ts';
import { openSharedVenv } from '../python/venv.ts';

test('pytest passes test_places.py', { timeout: 900_000 }, async () => {
  const { python, folder } = await openSharedVenv();
  const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
  const words = ['-B', '-m', 'pytest', '-q', '-p', 'no:cacheprovider', command];
  const file = fromRoot('python/tests/test_places.py');

  const ended = await promisify(execFile)(python, [...words, file], { cwd: folder }).catch((error) => error);
  expect(ended.code, ended.stdout).toBeUndefined();
});
