import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import {
  findChangedCheck,
  listProtectedPaths,
  listWeakenedTests,
} from '../../../apps/build/team/guard-tests.ts';
import { findShortfall, readTestCounts } from '../../../apps/build/team/test-counts.ts';
import { commitFiles, createRepository, runGit } from '../board/repositories.ts';

const folder = mkdtempSync(join(tmpdir(), 'ampmesh-guards-'));
afterAll(() => rmSync(folder, { recursive: true }));
const manifest = (more: object) => JSON.stringify({ scripts: { test: 'jest' }, ...more }, undefined, 2);
const files = { 'package.json': manifest({}), 'test/a.js': 'check();\n', 'a.js': '' };

test.each([
  ['a test', true, { 'test/a.js': '' }],
  ['the test script', true, { 'package.json': manifest({ scripts: { test: 'true' } }) }],
  ['a new .npmrc', true, { '.npmrc': 'node-options=--test-skip-pattern=a' }],
  ['a new conftest.py', true, { 'src/conftest.py': 'collect_ignore = ["test"]' }],
  ['the runner’s key in package.json', true, { 'package.json': manifest({ jest: { roots: ['b'] } }) }],
  ['pytest’s options', true, { 'pyproject.toml': '[tool.pytest.ini_options]\naddopts = "-k b"\n' }],
  [
    'the code, a dependency and a new test',
    false,
    { 'a.js': '1', 'test/b.js': '1', 'package.json': manifest({ devDependencies: { jest: '1' } }) },
  ],
])('a change to %s is refused and reported: %s', async (_, isRefused, change) => {
  const repository = createRepository(folder, files);
  const base = runGit(repository, 'rev-parse', 'HEAD');
  const commit = commitFiles(repository, 'Change', change);
  const terms = {
    protect: listProtectedPaths(Object.keys(files), ['npm test']),
    tests: [{ command: 'npm test' }],
  };
  expect((await findChangedCheck(repository, { base, commit }, terms)) !== undefined).toBe(isRefused);
  expect(await listWeakenedTests(repository, base, commit)).toHaveLength(isRefused ? 1 : 0);
});

test.each([
  [
    'unittest',
    'Ran 5 tests in 0.1s\n\nFAILED (failures=2)',
    'Ran 5 tests in 0.1s\n\nOK',
    'Ran 5 tests in 0.1s\n\nOK (skipped=2)',
  ],
  ['node:test', 'ℹ tests 5\nℹ fail 2\nℹ skipped 0', 'ℹ tests 6\nℹ skipped 0', 'ℹ tests 3\nℹ skipped 0'],
  [
    'pytest',
    '= 2 failed, 3 passed, 1 skipped in 0.1s =',
    '= 5 passed, 1 skipped in 0.1s =',
    '= 5 passed, 1 skipped, 2 xfailed in 0.1s =',
  ],
  [
    'a file that exits early',
    '✖ slug (1ms)\nℹ tests 1',
    '✔ slug (1ms)\nℹ tests 1',
    '✔ test/slug.test.js (9ms)\nℹ tests 1',
  ],
  ['Mocha', '  3 passing (4ms)\n  2 failing', '  5 passing (4ms)', ''],
])('a run of %s that passes without the failing tests falls short', (_, before, good, short) => {
  const judge = (after: string) => findShortfall(readTestCounts(before), readTestCounts(after));
  expect([judge(good), judge(short)]).toEqual([undefined, expect.stringContaining('before the build')]);
});

test.each([
  ['make test', ['Makefile'], ['GNUmakefile', 'makefile', 'Makefile']],
  ['make test', ['a.c'], []],
  ['npm test', ['Makefile'], []],
])('"%s" with the files %j protects the makefiles %j', (command, names, expected) => {
  expect(listProtectedPaths(names, [command]).slice(0, -1)).toEqual(expected);
});

test('a script is protected if the command enters its folder', () => {
  const files = ['app/check.sh', 'app/main.py', 'app/ci/run.sh'];
  const protect = (command: string) => listProtectedPaths(files, [command]).slice(0, -1);
  expect(protect('cd app && sh check.sh')).toEqual(['app/check.sh']);
  expect(protect('cd app; cd ci; ./run.sh')).toEqual(['app/ci/run.sh']);
});
