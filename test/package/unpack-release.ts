/** The source of an earlier release, with the libraries that it needs. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const commits = {
  '0.3.0': '95d2d7fd',
  '0.4.0': '9bf99ce7',
  '0.5.0': '8bbe645e',
  '0.6.0': 'ffc86d32',
  '0.7.0': 'e00df28a',
  '0.8.0': 'd076cec8',
  '0.9.0': 'c9350055',
  '0.10.0': '0de02f5b',
  '0.11.0': '7c88ff17',
  '0.12.0': '4a157e5a7',
} as const;

/**
 * Makes `folder` a link to the release, and returns the path of its command. Do not write there. All tests share one copy,
 * because Node.js caches stripped and compiled code by path.
 */
export function unpackRelease(release: keyof typeof commits, folder: string): string {
  const shared = prepareOnce(commits[release], (partial) => {
    unpackCommit(commits[release], partial);
    const libraries = installDependencies(release === '0.12.0' ? release : '0.11.0');
    symlinkSync(libraries, join(partial, 'node_modules'));
  });

  symlinkSync(shared, folder);
  return join(folder, 'cli/ampmesh.js');
}

/** Returns the `node_modules` of a release. All releases before 0.11.0 run with its libraries too. */
export function installDependencies(release: '0.11.0' | '0.12.0'): string {
  const project = prepareOnce(`dependencies-${release}`, (partial) => {
    const files = ['package.json', 'package-lock.json', '.npmrc', 'scripts/own-node'];
    unpackCommit(commits[release], partial, files);
    execFileSync('npm', ['ci', '--ignore-scripts'], { cwd: partial });
  });
  return join(project, 'node_modules');
}

function unpackCommit(commit: string, folder: string, paths: readonly string[] = []): void {
  execFileSync('sh', ['-ec', 'git archive "$@" | tar x -C "$0"', folder, commit, ...paths]);
}

/** Returns the shared folder `name`, which `fill` has completed now or in an earlier test. */
function prepareOnce(name: string, fill: (folder: string) => void): string {
  const folder = resolve('.scratch/releases', name);
  if (existsSync(folder)) return folder;

  mkdirSync(dirname(folder), { recursive: true });
  const partial = mkdtempSync(`${folder}-`);
  try {
    fill(partial);
    renameSync(partial, folder);
  } catch (error) {
    rmSync(partial, { recursive: true });
    // Another test file may have been faster.
    if (!existsSync(folder)) throw error;
  }
  return folder;
}
