/** Git repositories for the task board's tests. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

const identity = ['-c', 'user.name=Ada', '-c', 'user.email=ada@example.org'];

export function runGit(folder: string, ...args: string[]): string {
  const env = { PATH: process.env.PATH, GIT_CONFIG_NOSYSTEM: '1' };
  return execFileSync('git', ['-C', folder, ...identity, ...args], {
    env,
    encoding: 'utf8',
    stdio: 'pipe',
  }).trim();
}

/** Writes and commits files, and returns the commit. */
export function commitFiles(
  folder: string,
  message: string,
  files: Readonly<Record<string, string | Buffer>>,
): string {
  for (const [name, content] of Object.entries(files)) {
    mkdirSync(dirname(join(folder, name)), { recursive: true });
    writeFileSync(join(folder, name), content);
  }
  runGit(folder, 'add', '--all');
  runGit(folder, 'commit', '--quiet', '--no-verify', '--cleanup=verbatim', '--message', message);
  return runGit(folder, 'rev-parse', 'HEAD');
}

/** A repository with a root commit of its own, and without a configured identity. */
export function createRepository(
  parent: string,
  files: Readonly<Record<string, string>> = { 'a.txt': 'a\n' },
): string {
  const folder = mkdtempSync(join(parent, 'shop '));
  runGit(folder, 'init', '--quiet', '--initial-branch=main');
  commitFiles(folder, `Start ${folder.slice(-6)}`, files);
  return folder;
}

export function cloneRepository(source: string, ...flags: string[]): string {
  const folder = mkdtempSync(join(dirname(source), 'clone-'));
  runGit(source, 'clone', '--quiet', ...flags, `file://${source}`, folder);
  return folder;
}
