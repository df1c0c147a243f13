/** Real package managers lock a project, and install its bundle. The tests of a manager that is not installed are skipped. */
import { execSync, spawnSync } from 'node:child_process';
import { hash } from 'node:crypto';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { packBundle, unpackBundle } from '../../../apps/deploy/bundle/archive.ts';
import { installDependencies, readHostVariables } from '../../../apps/deploy/bundle/install.ts';
import { addInstalledPrograms, findProjectFolder } from '../../../apps/deploy/bundle/layout.ts';
import { readProject } from '../../../apps/deploy/bundle/read-project.ts';
import { writeFiles } from '../documents/owners.ts';

const root = mkdtempSync(join(tmpdir(), 'ampmesh-managers-'));
afterAll(() => rmSync(root, { recursive: true }));

const lacks = (program: string) => spawnSync(program, ['--version'], { cwd: root }).status !== 0;
const toPackage = (name: string, fields: object) => JSON.stringify({ name, version: '1.0.0', ...fields });
const toPyproject = (name: string, dependency: string) =>
  `[project]\nname = "${name}"\nversion = "1"\nrequires-python = ">=3.10"\ndependencies = ["${dependency}"]\n`;
const printSix = 'import six, websockets; print(six.__version__)';

function writeLocked(command: string, files: Readonly<Record<string, string>>): string {
  const folder = writeFiles(mkdtempSync(join(root, 'project-')), files);
  execSync(command, { cwd: folder, stdio: 'pipe' });
  return folder;
}

/** Returns what the entry prints in the installed bundle. */
async function runOnHost(project: string, program: string, entry: string): Promise<string> {
  const packed = packBundle((await readProject(project, { entries: [entry] })).files);
  const bundle = join(mkdtempSync(join(root, 'host-')), 'bundle');
  await unpackBundle(packed, hash('sha256', packed), bundle);
  await installDependencies(bundle, new AbortController().signal, () => undefined);

  const env = addInstalledPrograms(bundle, readHostVariables());
  return execSync(`${program} ${entry}`, { cwd: findProjectFolder(bundle), env, encoding: 'utf8' }).trim();
}

test.for([
  { manager: 'npm', flags: '--package-lock-only --no-audit', range: '*' },
  { manager: 'pnpm', flags: '--lockfile-only', range: 'workspace:*' },
])(
  '$manager installs a member beside husky, and refuses a stale lock',
  async ({ manager, flags, range }, { skip }) => {
    skip(lacks(manager));
    const folder = writeLocked(`${manager} install --ignore-scripts ${flags}`, {
      'package.json': toPackage('top', {
        workspaces: ['parts/*'],
        scripts: { prepare: 'husky' },
        devDependencies: { husky: '9.1.7' },
      }),
      'pnpm-workspace.yaml': 'packages: [parts/*]',
      'parts/app/package.json': toPackage('app', { dependencies: { lib: range } }),
      'parts/app/main.js': "console.log(require('lib')(2000))",
      'parts/lib/package.json': toPackage('lib', { dependencies: { ms: '2.1.3' } }),
      'parts/lib/index.js': "module.exports = require('ms')",
      'parts/other/package.json': toPackage('other', { scripts: { postinstall: 'exit 1' } }),
    });
    const run = () => runOnHost(join(folder, 'parts/app'), 'node', 'main.js');
    expect(await run()).toBe('2s');

    writeFiles(folder, { 'parts/lib/package.json': toPackage('lib', { dependencies: { ms: '2.0.0' } }) });
    await expect(run()).rejects.toMatchObject({ code: 'AMP-2802' });
  },
);

test('uv installs a member, from its folder and from the root, and a stale lock is refused', async ({
  skip,
}) => {
  skip(lacks('uv'));
  const folder = writeLocked('uv lock', {
    'pyproject.toml': `${toPyproject('top', 'IDNA (<9.0, >=3.0-rc1)')}[tool.uv.workspace]\nmembers = ["app"]`,
    'app/pyproject.toml': toPyproject('app', 'six==1.15.0'),
    'app/main.py': printSix,
  });
  const run = () => runOnHost(join(folder, 'app'), 'python', 'main.py');
  expect(await run()).toBe('1.15.0');
  expect(await runOnHost(folder, 'python', 'app/main.py')).toBe('1.15.0');

  writeFiles(folder, { 'app/pyproject.toml': toPyproject('app', 'six==1.16.0') });
  await expect(run()).rejects.toMatchObject({ code: 'AMP-1502' });
});

test('Poetry installs an application, and refuses a stale lock', async ({ skip }) => {
  skip(lacks('poetry'));
  const folder = writeLocked('poetry lock', {
    'pyproject.toml': toPyproject('app', 'six==1.15.0'),
    'poetry.toml': 'virtualenvs.in-project = true',
    'main.py': printSix,
  });
  expect(await runOnHost(folder, 'python', 'main.py')).toBe('1.15.0');

  writeFiles(folder, { 'pyproject.toml': toPyproject('app', 'six==1.16.0') });
  await expect(runOnHost(folder, 'python', 'main.py')).rejects.toMatchObject({ code: 'AMP-2802' });
});
