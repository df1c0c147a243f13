/** The host's side runs in a local shell, with a tiny release. */
import { execFileSync, spawnSync } from 'node:child_process';
import {
  mkdirSync,
  mkdtempSync,
  readdirSync,
  realpathSync,
  rmSync,
  truncateSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterEach, beforeEach, describe, expect, test, vi } from 'vitest';
import { installOnHosts } from './install-hosts.ts';
import { selectRelease } from './installed-releases.ts';
import { placeLibraries, type Release } from './pack-release.ts';

let folder: string;

function write(name: string, text: string): string {
  const path = join(folder, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o755 });
  return path;
}

beforeEach(() => {
  folder = realpathSync(mkdtempSync(join(tmpdir(), 'ampmesh-install-')));
  write('my home/.profile', '');
  vi.stubEnv('HOME', join(folder, 'my home'));
});
afterEach(() => {
  vi.unstubAllEnvs();
  rmSync(folder, { recursive: true });
});

describe.skipIf(process.platform === 'win32')('an installation', () => {
  function createRelease(id: string, program = `echo ${id}`) {
    write(`${id}/node`, `#!/bin/sh\n${program}\n`);
    execFileSync('tar', ['-czf', `${id}.tgz`, id], { cwd: folder });
    return { id, hasZstd: false, pack: vi.fn(async () => join(folder, `${id}.tgz`)) };
  }

  const install = (release: Release, hosts = ['web']) =>
    installOnHosts({ hosts, ssh: `sh ${write('ssh', 'for last; do :; done; exec sh -c "$last"')}` }, release);
  const listReleases = () =>
    readdirSync(join(folder, 'my home/.local/share/ampmesh-releases')).filter((name) => !name.includes('-'));

  test('works for hosts with one home, and is not copied again', async () => {
    const release = createRelease('1');
    expect(await install(release, ['a', 'b'])).toEqual([{ host: 'a' }, { host: 'b' }]);
    selectRelease('1');
    release.pack.mockClear();
    expect(await install(release)).toEqual([{ host: 'web', before: '1' }]);
    expect([release.pack.mock.calls, listReleases()]).toEqual([[], ['1']]);
  });

  const canUseZstd = process.platform === 'linux' && spawnSync('zstd', ['--version']).status === 0;
  test.runIf(canUseZstd)('uses zstd if the host can unpack it, and otherwise gzip', async () => {
    const fast = { ...createRelease('1'), hasZstd: true };
    execFileSync('tar', ['--zstd', '-cf', await fast.pack(), '1'], { cwd: folder });
    await install(fast);
    expect(fast.pack).toHaveBeenLastCalledWith('zstd');

    write('my home/.profile', 'tar() { [ "$1" != --version ] && command tar "$@"; }');
    const plain = { ...createRelease('2'), hasZstd: true };
    await install(plain);
    expect(plain.pack).toHaveBeenLastCalledWith('gzip');
    expect(listReleases()).toEqual(['1', '2']);
  });

  test('keeps the last two releases, and the command runs the current one', async () => {
    for (const id of ['1', '2', '3']) {
      await install(createRelease(id));
      selectRelease(id);
    }
    expect(listReleases()).toEqual(['2', '3']);
    expect(String(execFileSync(join(folder, 'my home/.local/bin/ampmesh')))).toBe('3\n');
  });

  test('leaves nothing if the copy is cut, or its Node.js does not run', async () => {
    const cut = createRelease('1');
    truncateSync(await cut.pack(), 60);
    expect((await install(cut))[0]!.failure).toBeDefined();
    const [unfit] = await install(createRelease('2', 'echo GLIBC_2.28 not found >&2; exit 1'));
    expect(unfit!.failure?.health.faults).toEqual([expect.stringContaining('GLIBC')]);
    expect(listReleases()).toEqual([]);
  });

  test('is refused for another platform', async () => {
    write('my home/.profile', 'uname() { echo Linux s390x; }');
    const [other] = await install(createRelease('1'));
    expect(other!.failure?.health.faults).toEqual([expect.stringContaining('s390x')]);
  });
});

test('each library keeps the version that it uses, wherever the package manager has put it', () => {
  const add = (place: string, manifest = {}) =>
    dirname(write(`node_modules/${place}/package.json`, JSON.stringify(manifest)));
  const root = add('ampmesh', { dependencies: { a: '', b: '' }, optionalDependencies: { absent: '' } });
  const expected = new Map([
    [join('node_modules/a'), add('a', { dependencies: { b: '' } })],
    [join('node_modules/b'), add('ampmesh/node_modules/b')],
    [join('node_modules/a/node_modules/b'), add('b', { dependencies: { a: '' } })],
  ]);
  add('unrelated');
  expect(placeLibraries(root)).toEqual(expected);
});
