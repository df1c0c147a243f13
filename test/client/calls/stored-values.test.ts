/** The command of migrations/README.md that deletes the values of calls which older releases have stored. */
import { execSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { makeFolder } from '../../apps/sources/local-share.ts';
import { fromRoot } from '../../harness/integration-mesh.ts';

test.skipIf(process.platform === 'win32')('it deletes large values, and keeps other files', () => {
  const [command] = /^find blobs .*$/m.exec(readFileSync(fromRoot('migrations/README.md'), 'utf8')) ?? [];
  const large = 'x'.repeat(300_000);
  const files = { value: { value: large }, small: { value: 'x' }, attachment: { rows: large } };
  const cwd = makeFolder();
  mkdirSync(join(cwd, 'blobs'));
  for (const [name, content] of Object.entries(files)) {
    writeFileSync(join(cwd, 'blobs', name), JSON.stringify(content));
  }

  execSync(command!, { cwd });
  expect(readdirSync(join(cwd, 'blobs')).sort()).toEqual(['attachment', 'small']);
});
