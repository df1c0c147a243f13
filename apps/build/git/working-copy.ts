/** A disposable checkout of one commit. It borrows the objects of a source repository and has no remote to push to. */
import {
  appendFileSync,
  createReadStream,
  existsSync,
  mkdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { readdir, rm } from 'node:fs/promises';
import { join, resolve } from 'node:path';
import { findLfsObject, findLfsStore, storeLfsObject } from './lfs.ts';
import { checkObjects, findGitFolder } from './repository.ts';
import { git, tryGit } from './run-git.ts';
import { takeSnapshot } from './snapshot.ts';

export interface WorkingCopyInit {
  /** The repository that has `commit`. It is only read. */
  readonly source: string;
  readonly commit: string;
  /** The user's clone, which supplies tags, Git LFS content and the URL of `origin`. @default source */
  readonly clone?: string | undefined;
  /** An empty folder, which the caller removes afterwards. */
  readonly folder: string;
  /** The result of `readIdentity`. */
  readonly identity: Readonly<Record<string, string>>;
  /** See {@link readWorkerName}. */
  readonly workerName?: string;
  readonly signal?: AbortSignal;
}

export type WorkingCopy = Awaited<ReturnType<typeof createWorkingCopy>>;

const lfsFilter = `[filter "lfs"]
clean = git-lfs clean -- %f
smudge = git-lfs smudge -- %f
process = git-lfs filter-process
required = true
`;
const workerFile = '.git/ampmesh-worker';

/** The name of the worker that made this working copy, if one did. A file is used because some assistants clear the environment. */
export function readWorkerName(folder: string): string | undefined {
  const file = join(folder, workerFile);
  return existsSync(file) ? readFileSync(file, 'utf8') : undefined;
}

export function markWorkerFolder(folder: string, workerName: string): void {
  mkdirSync(join(folder, '.git'), { recursive: true });
  writeFileSync(join(folder, workerFile), workerName);
}

/** Creates an empty repository for commits with ids like `commit`. It is not bare, because `safe.bareRepository` may forbid that. */
export async function createMirror(path: string, commit: string): Promise<string> {
  mkdirSync(path, { recursive: true });
  await git(path, [
    'init',
    '--quiet',
    '--template=',
    `--object-format=${commit.length === 64 ? 'sha256' : 'sha1'}`,
  ]);
  return path;
}

export async function createWorkingCopy(init: WorkingCopyInit) {
  const { source, clone = source, commit, folder, identity, signal } = init;
  const path = join(folder, 'work');
  // An agent that may only edit files could make git run commands by editing `.git/config`. So its changes are read
  // through a second repository, outside its folder.
  const reader = join(folder, 'reader');
  const nestedFolder = join(folder, 'nested');
  const run = (args: readonly string[], input = '') => git(path, args, { env: identity, signal, input });
  const read = (args: readonly string[], input = '', env = {}) =>
    git(path, [`--git-dir=${join(reader, '.git')}`, `--work-tree=${path}`, ...args], {
      env: { ...identity, ...env },
      signal,
      input,
    });

  function writeToBoth(name: string, content: string, readerContent = content): void {
    appendFileSync(join(path, '.git', name), content);
    appendFileSync(join(reader, '.git', name), readerContent);
  }

  /** Replaces LFS pointers with their content, as far as this machine has it. */
  async function checkOutLfs(): Promise<void> {
    if (!lfsStores.some((store) => existsSync(store))) return;
    const flags = ['--cached', '--text', '-z', '--no-color', '--no-line-number', '--no-column', '-E'];
    const found = await tryGit(path, [
      'grep',
      ...flags,
      '^oid sha256:[0-9a-f]{64}$',
      '--',
      ':(attr:filter=lfs)',
    ]);
    let input = '';
    for (const [, name, oid] of (found ?? '').matchAll(/([^\0]+)\0oid sha256:(\w+)\n?/g)) {
      const content = findLfsObject(lfsStores, oid!);
      if (content === undefined) continue;
      if (!content.startsWith(lfsStore)) await storeLfsObject(lfsStore, oid!, createReadStream(content));
      await rm(join(path, name!), { force: true });
      input += `${name}\0`;
    }
    const env = { GIT_LFS_SKIP_SMUDGE: '0' };
    if (input !== '') await git(path, ['checkout-index', '--index', '-z', '--stdin'], { env, input, signal });
  }

  await checkObjects(source, ['--no-walk', commit]);
  await createMirror(path, commit);
  await createMirror(reader, commit);
  const lenders = [...new Set([source, clone])];
  const gitFolders = await Promise.all(lenders.map(findGitFolder));
  const lfsStore = await findLfsStore(path);
  const lfsStores = [lfsStore, await findLfsStore(reader), ...(await Promise.all(lenders.map(findLfsStore)))];
  const objects = gitFolders.map((gitFolder) => `${join(gitFolder, 'objects')}\n`).join('');
  writeToBoth('objects/info/alternates', objects, `${objects}${join(path, '.git/objects')}\n`);
  const shallow = join(gitFolders[0]!, 'shallow');
  if (existsSync(shallow)) writeToBoth('shallow', readFileSync(shallow, 'utf8'));
  const tags = await git(clone, ['for-each-ref', '--format=%(objectname) %(refname)', 'refs/tags']);
  if (tags !== '') writeFileSync(join(path, '.git/packed-refs'), `${tags}\n`);
  // `git lfs install --local` configures only the clone.
  if (await tryGit(clone, ['config', '--local', '--get', 'filter.lfs.process'])) {
    writeToBoth('config', lfsFilter);
  }
  await run(['checkout', '--quiet', '-b', 'task', commit]);
  if (init.workerName !== undefined) {
    markWorkerFolder(path, init.workerName);
    await run(['config', 'user.name', identity.GIT_AUTHOR_NAME!]);
    await run(['config', 'user.email', identity.GIT_AUTHOR_EMAIL!]);
  }

  return {
    path,
    base: commit,
    /** A repository with all objects of the copy and of its snapshots. */
    reader,
    /** The folders that may hold the LFS content of the copy and of its snapshots. */
    lfsStores,
    /** Exists once a snapshot has moved the `.git` folder of a nested repository there. */
    nestedFolder,
    checkOutLfs,
    /** Leaves exactly the files of a commit: no ignored file, and no content of a submodule. */
    async resetTo(target: string): Promise<void> {
      for (const name of await readdir(path)) {
        await rm(join(path, name === '.git' ? '.git/index' : name), { recursive: true, force: true });
      }
      await run(['checkout', '--quiet', '--force', '--no-recurse-submodules', '--detach', target]);
      await checkOutLfs();
    },
    /**
     * Environment variables that let one command fetch from the clone's remote, as Git LFS and relative submodule URLs
     * require. The URL may contain a password, so it is not written to the copy.
     */
    async lendRemote(): Promise<Record<string, string>> {
      const names = (await git(clone, ['remote'])).split('\n');
      const name = names.includes('origin') ? 'origin' : names[0];
      const url = (await tryGit(clone, ['config', '--get', `remote.${name}.url`])) ?? clone;
      const lfsUrl = await tryGit(clone, ['config', '--get', 'lfs.url']);
      const settings = Object.entries({
        'remote.origin.url': url.includes(':') ? url : resolve(clone, url),
        ...(lfsUrl && { 'lfs.url': lfsUrl }),
      });
      const first = Number(process.env.GIT_CONFIG_COUNT ?? 0);
      return Object.fromEntries([
        ['GIT_CONFIG_COUNT', String(first + settings.length)],
        ...settings.flatMap(([key, value], at) => [
          [`GIT_CONFIG_KEY_${first + at}`, key],
          [`GIT_CONFIG_VALUE_${first + at}`, value],
        ]),
      ]);
    },
    /** Runs git in the copy. Use it only before an agent has worked there. */
    run,
    /** Runs git on the copy's files through `reader`. */
    read,
    /** Keeps the files that are untracked now, such as the output of a setup command, out of later snapshots. */
    async ignoreUntracked(checkedOut = commit): Promise<void> {
      await read(['read-tree', checkedOut]);
      const listed = await read([
        'ls-files',
        '-z',
        '--others',
        '--exclude-standard',
        '--directory',
        '--no-empty-directory',
      ]);
      const patterns = listed
        .split('\0')
        .filter(Boolean)
        .map((name) => `/${name.replaceAll(/[\\*?[ ]/g, '\\$&').replaceAll(/[\r\n]/g, '?')}\n`);
      for (const repository of [path, reader]) mkdirSync(join(repository, '.git/info'), { recursive: true });
      writeToBoth('info/exclude', patterns.join(''));
    },
    snapshot: (stop = signal) => takeSnapshot({ path, base: commit, reader, nestedFolder, signal: stop }),
  };
}
