/** The source of an earlier release, which runs with this tree's dependencies. */
import { execFileSync } from 'node:child_process';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync, symlinkSync } from 'node:fs';
import { dirname, join, relative, resolve } from 'node:path';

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
} as const;

/**
 * Makes `folder` a link to the release, and returns the path of its command. Do not write there. All tests share one copy,
 * because Node.js caches stripped and compiled code by path.
 */
export function unpackRelease(release: keyof typeof commits, folder: string): string {
  const shared = resolve('.scratch/releases', commits[release]);
  if (!existsSync(shared)) unpackCommit(commits[release], shared);

  symlinkSync(shared, folder);
  return join(folder, 'cli/ampmesh.js');
}

function unpackCommit(commit: string, folder: string): void {
  mkdirSync(dirname(folder), { recursive: true });
  const partial = mkdtempSync(`${folder}-`);

  try {
    execFileSync('sh', ['-ec', 'git archive "$1" | tar x -C "$0"', partial, commit]);
    symlinkSync(relative(folder, 'node_modules'), join(partial, 'node_modules'));
    renameSync(partial, folder);
  } catch (error) {
    rmSync(partial, { recursive: true });
    // Another test file may have been faster.
    if (!existsSync(folder)) throw error;
  }
}
