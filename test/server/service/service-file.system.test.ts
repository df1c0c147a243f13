/** Commands that edit the state file at the same time. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test, vi } from 'vitest';
import { editServiceFile, readServiceState } from '../../../server/service/service-file.ts';

const home = mkdtempSync(join(tmpdir(), 'ampmesh-edits-'));
vi.stubEnv('AMPMESH_HOME', home);
afterAll(() => rmSync(home, { recursive: true }));

/** Resolves once another process is in the middle of adding a part, where it stays for `pauseMs`. */
async function beginEdit(name: string, pauseMs: number) {
  const program = `import { writeSync } from 'node:fs';
    import { editServiceFile } from '${new URL('../../../server/service/service-file.ts', import.meta.url)}';
    await editServiceFile((document) => {
      writeSync(1, 'editing');
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, ${pauseMs});
      document.setIn(['parts', '${name}'], { folder: '/${name}' });
    });`;
  const child = spawn(process.execPath, ['--input-type=module', '-e', program]);
  await once(child.stdout, 'data');
  return child;
}

const add = (name: string) =>
  editServiceFile((document) => document.setIn(['parts', name], { folder: `/${name}` }));

test('a slow edit loses no other edit, and a killed one blocks none', async () => {
  await Promise.all([once(await beginEdit('slow', 7_000), 'exit'), add('first')]);
  (await beginEdit('killed', 600_000)).kill('SIGKILL');
  await add('second');
  expect(Object.keys(readServiceState().parts)).toEqual(['slow', 'first', 'second']);
});
