/** Records the files of a working copy as a tree, including those that `git add --all` would leave out without an error. */
import { randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { git, tryGit } from './run-git.ts';
import { listSubmodulePaths, parseGitlinks } from './submodules.ts';

export interface Snapshot {
  /** The copy's last commit. */
  readonly head: string;
  /** The copy's files, committed or not. */
  readonly tree: string;
  /** Submodules with changes that `tree` cannot hold, each with a hash of its state. */
  readonly editedSubmodules: ReadonlyMap<string, string>;
}

interface SnapshotInit {
  readonly path: string;
  /** The commit that the copy started from. */
  readonly base: string;
  readonly reader: string;
  /** Receives the `.git` folders of nested repositories, whose files are recorded like any others. */
  readonly nestedFolder: string;
  readonly signal: AbortSignal | undefined;
}

export async function takeSnapshot(init: SnapshotInit): Promise<Snapshot> {
  const { path, base, reader } = init;
  const read = (args: readonly string[], input = '', env = {}) => readFolder(init, path, args, input, env);
  const head = await git(path, ['--git-dir=.git', 'rev-parse', '--verify', 'HEAD^{commit}']);
  await read(['read-tree', head]);
  const committed = parseGitlinks(await read(['ls-files', '--stage', '-z']));
  // Only the copy's own index knows of `git add --force`, and of a new commit for a submodule that is not checked out.
  const changes = await read(['diff-index', '--cached', '-z', '--diff-filter=AM', head, '--'], '', {
    GIT_INDEX_FILE: join(path, '.git/index'),
  });
  const staged = changes.replaceAll(/:\d+ (\d+) \w+ (\w+) \w\0([^\0]+\0)/g, '$1 $2\t$3');
  if (staged !== '') await read(['update-index', '-z', '--index-info'], staged);
  const stagedLinks = parseGitlinks(staged);

  let submodules: Set<string> | undefined;
  async function isSubmodule(name: string): Promise<boolean> {
    submodules ??= new Set([
      ...parseGitlinks(await read(['ls-tree', '-r', '-z', base])).keys(),
      ...(await listSubmodulePaths(reader, `--file=${join(path, '.gitmodules')}`)),
    ]);
    return submodules.has(name);
  }

  for (const name of [...committed.keys(), ...stagedLinks.keys()]) {
    if (!(await isSubmodule(name))) await read(['update-index', '--force-remove', '--', name]);
  }
  for (let hasMoved = true; hasMoved;) {
    hasMoved = false;
    // Git lists a nested repository as a folder, and does not look inside.
    for (const entry of (await read(['ls-files', '-z', '--others', '--exclude-standard'])).split('\0')) {
      if (!entry.endsWith('/') || (await isSubmodule(entry.slice(0, -1)))) continue;
      mkdirSync(join(init.nestedFolder, entry), { recursive: true });
      renameSync(join(path, entry, '.git'), join(init.nestedFolder, entry, '.git'));
      hasMoved = true;
    }
  }
  await read(['add', '--all']);
  const links = parseGitlinks(await read(['ls-files', '--stage', '-z']));
  for (const [name, commit] of stagedLinks) {
    if (links.has(name) && links.get(name) === committed.get(name)) {
      await read(['update-index', '--cacheinfo', '160000', commit, name]);
    }
  }
  const editedSubmodules = new Map<string, string>();
  for (const name of links.keys()) await findEdits(init, name, editedSubmodules);
  return { head, tree: await read(['write-tree']), editedSubmodules };
}

/** A submodule with a change between two snapshots that no commit or patch of its parent can hold. */
export function findEditedSubmodule(before: Snapshot, after: Snapshot): string | undefined {
  return [...after.editedSubmodules].find(
    ([path, state]) => before.editedSubmodules.get(path) !== state,
  )?.[0];
}

/**
 * Adds the submodule `name`, and its nested submodules, to `edited` each if it has uncommitted files or unpushed
 * commits.
 */
async function findEdits(init: SnapshotInit, name: string, edited: Map<string, string>): Promise<void> {
  const folder = join(init.path, name);
  if (!existsSync(folder) || readdirSync(folder).length === 0) return;
  const ask = (...args: string[]) => tryGit(folder, ['--git-dir=.git', ...args]);
  const committed = await ask('rev-parse', '--verify', 'HEAD^{tree}');
  const objects = await ask('rev-parse', '--path-format=absolute', '--git-path', 'objects');
  const env = {
    GIT_INDEX_FILE: join(init.reader, randomUUID()),
    ...(objects && { GIT_ALTERNATE_OBJECT_DIRECTORIES: JSON.stringify(objects) }),
  };
  const read = (...args: string[]) => readFolder(init, folder, args, '', env);
  await read('read-tree', committed ?? '--empty');
  await read('add', '--all');
  const tree = await read('write-tree');
  const inner = parseGitlinks(await read('ls-files', '--stage', '-z'));
  rmSync(env.GIT_INDEX_FILE);
  const unpushed = await ask('rev-list', '-1', '--branches', '--glob=refs/stas[h]', '--not', '--remotes');
  if (tree !== committed || unpushed) edited.set(name, `${tree} ${unpushed}`);
  for (const path of inner.keys()) await findEdits(init, `${name}/${path}`, edited);
}

function readFolder(
  { reader, signal }: SnapshotInit,
  folder: string,
  args: readonly string[],
  input: string,
  env: Readonly<Record<string, string>>,
): Promise<string> {
  return git(folder, [`--git-dir=${join(reader, '.git')}`, `--work-tree=${folder}`, ...args], {
    env,
    input,
    signal,
  });
}
