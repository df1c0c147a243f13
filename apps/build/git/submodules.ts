/** Submodules and nested repositories. A commit records only a commit id for such a folder (a gitlink), and none of its files. */
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { git, tryGit } from './run-git.ts';

/** The gitlinks in the output of `git ls-files --stage -z` or `git ls-tree -r -z`, as path and commit. */
export function parseGitlinks(listing: string): Map<string, string> {
  // Captures the commit and the path of each entry with the mode 160000, which marks a submodule.
  const entries = listing.matchAll(/(?:^|\0)160000 (?:commit )?(\w+)(?: \d)?\t([^\0]+)/g);
  return new Map(Array.from(entries, ([, commit, path]) => [path!, commit!]));
}

/** The submodule paths in a `.gitmodules` file. `source` is `--file=PATH` or `--blob=REVISION`. */
export async function listSubmodulePaths(repository: string, source: string): Promise<string[]> {
  const entries = await tryGit(repository, [
    'config',
    source,
    '-z',
    '--get-regexp',
    '^submodule\\..*\\.path$',
  ]);
  return (entries ?? '').split('\0').map((entry) => entry.slice(entry.indexOf('\n') + 1));
}

/** The gitlinks that the commits from `base` to `tip` add or change. Without an entry in `.gitmodules`, nobody can fetch one. */
export async function listNewGitlinks(repository: string, base: string, tip: string) {
  const flags = ['--stdin', '-r', '-c', '-z', '--no-commit-id', '--ignore-submodules=none'];
  const commits = await git(repository, ['rev-list', tip, `^${base}`]);
  const fields = (await git(repository, ['diff-tree', ...flags], { input: `${commits}\n` })).split('\0');
  const links = [];
  for (let at = 0; at + 1 < fields.length; at += 2) {
    const [, commit] = /^:[:\d ]* 160000 (?:\w{40,} )+(\w{40,}) \w+$/.exec(fields[at]!) ?? [];
    if (commit !== undefined) links.push({ path: fields[at + 1]!, commit });
  }
  if (links.length === 0) return [];
  const known = [
    ...(await listSubmodulePaths(repository, `--blob=${tip}:.gitmodules`)),
    ...(await listSubmodulePaths(repository, `--blob=${base}:.gitmodules`)),
  ];
  return links.map((link) => ({ ...link, isSubmodule: known.includes(link.path) }));
}

/** True if the repository in `folder` has `commit`, but no branch of its remotes is known to contain it. */
export async function isUnpushed(folder: string, commit: string): Promise<boolean> {
  if (!existsSync(join(folder, '.git'))) return false;
  return Boolean(await tryGit(folder, ['--git-dir=.git', 'rev-list', '-1', commit, '--not', '--remotes']));
}
