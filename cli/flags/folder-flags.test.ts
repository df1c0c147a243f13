import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { afterAll, expect, onTestFinished, test } from 'vitest';
import { listFolder } from '../../apps/documents/host/list-folder.ts';
import { readFolderFlags } from './folder-flags.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-exclude-'));
const secret = join(folder, 'hr [2026]');
mkdirSync(secret);
for (const file of [join(secret, 'pay.md'), join(folder, 'open.md')]) writeFileSync(file, 'text');
afterAll(() => rmSync(folder, { recursive: true }));

test.each([
  ['an absolute path', secret],
  ['a path from the current folder', relative('.', secret)],
  ['a path from the shared folder', './hr [2026]/'],
  ['a name with brackets', 'hr [2026]'],
  ['a pattern', 'pay.*'],
])('--exclude accepts %s', async (_, given) => {
  const { exclude } = await readFolderFlags({ exclude: [given] }, folder);
  const { files } = listFolder(folder, undefined, { isSkipped: () => false, exclude });
  expect(files.map(({ file }) => file)).toEqual(['open.md']);
});

test.each(['#1 bonus.md', '!urgent.md'])('--exclude accepts the file name %s', async (name) => {
  writeFileSync(join(folder, name), 'text');
  onTestFinished(() => rmSync(join(folder, name)));
  const { exclude } = await readFolderFlags({ exclude: [name, secret] }, folder);
  const { files } = listFolder(folder, undefined, { isSkipped: () => false, exclude });
  expect(files.map(({ file }) => file)).toEqual(['open.md']);
  expect(exclude).toHaveLength(2);
});

test.each([
  ['NFC', 'NFD'],
  ['NFD', 'NFC'],
])('a name typed as %s excludes a file saved as %s', async (typed, saved) => {
  const name = 'Gehälter [1].md';
  writeFileSync(join(folder, name.normalize(saved)), 'text');
  onTestFinished(() => rmSync(join(folder, name.normalize(saved))));
  const { exclude } = await readFolderFlags(
    { exclude: [name.normalize(typed), relative('.', secret)] },
    folder,
  );
  const { files } = listFolder(folder, undefined, { isSkipped: () => false, exclude });
  expect(files.map(({ file }) => file)).toEqual(['open.md']);
});

test('a pattern that matches nothing needs --force', async () => {
  const exclude = [secret, '!Trash', 'hrr/'];
  await expect(readFolderFlags({ exclude }, folder)).rejects.toThrow(/"hrr\/" matches no file.*--force/s);
  expect((await readFolderFlags({ exclude, force: true }, folder)).exclude).toContain('hrr/');
});
