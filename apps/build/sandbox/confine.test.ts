/** The mounts that bubblewrap is asked for. `test/apps/deploy/confinement.system.test.ts` runs confined programs. */
import { mkdirSync, mkdtempSync, realpathSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { confine } from './confine.ts';

const root = realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-confine-')));
afterAll(() => rmSync(root, { recursive: true }));

const toPath = (name: string) => join(root, name);
for (const name of ['data/app', 'data2']) mkdirSync(toPath(name), { recursive: true });
for (const name of ['key', 'key2', 'data/token']) writeFileSync(toPath(name), '');
symlinkSync(toPath('key'), toPath('link'));

function describeMounts(hidden: readonly string[], kept: readonly string[] = []): string {
  const words = confine(['node'], root, { hidden: hidden.map(toPath), kept: kept.map(toPath) });
  const mounts = words.slice(words.indexOf('--die-with-parent') + 1, words.indexOf('--chdir'));
  return mounts.join(' ').replaceAll(`${root}/`, '');
}

test.each([
  ['a hidden file is empty', ['key'], '--ro-bind /dev/null key'],
  ['a hidden folder is empty and read-only', ['data'], '--tmpfs data --remount-ro data'],
  ['a hidden folder covers the secrets in it', ['data/token', 'data'], '--tmpfs data --remount-ro data'],
  ['a link is hidden at its target', ['link'], '--ro-bind /dev/null key'],
  ['a missing secret needs no mount', ['missing'], ''],
  [
    'a file is hidden although its name begins like that of another secret',
    ['key', 'key2'],
    '--ro-bind /dev/null key --ro-bind /dev/null key2',
  ],
  [
    'a folder is hidden although its name begins like that of another secret',
    ['data', 'data2'],
    '--tmpfs data --tmpfs data2 --remount-ro data --remount-ro data2',
  ],
])('%s', (_, hidden, mounts) => {
  expect(describeMounts(hidden)).toBe(mounts);
});

test('a kept folder stays usable inside a hidden one', () => {
  expect(describeMounts(['data'], ['data/app'])).toBe(
    '--tmpfs data --bind data/app data/app --remount-ro data',
  );
});

test('the words of a command are never options of bubblewrap', () => {
  const words = confine(['--bind', 'a b'], root, { hidden: [], kept: [] });
  expect(words.slice(-5)).toEqual(['--chdir', root, '--', '--bind', 'a b']);
});
