/** Runs the Python client's tests that use simulated nodes. */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import { expect, test } from 'vitest';
import { ampmesh, fromRoot } from '../integrations/integration-mesh.ts';
import { makeFolder } from '../sources/local-share.ts';
import { openSharedVenv } from './venv.ts';

test.each(['auction', 'beliefs', 'checks', 'endurance', 'thinking', 'topic_gaps'])(
  'pytest passes test_%s.py',
  async (name) => {
    const { python } = await openSharedVenv();
    const command = `--ampmesh-command=${ampmesh.map((word) => JSON.stringify(word)).join(' ')}`;
    const words = ['-m', 'pytest', '-q', '--tb=short', '-p', 'no:cacheprovider', command];
    const file = fromRoot(`python/tests/test_${name}.py`);

    const ended = await promisify(execFile)(python, [...words, file], { cwd: makeFolder() }).catch(
      (error) => error,
    );
    expect(ended.code, ended.stdout).toBeUndefined();
  },
);
