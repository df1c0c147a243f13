/**
 * Git LFS content, which lies beside a repository's objects. Commits contain only pointers to it.
 * @see https://github.com/git-lfs/git-lfs/blob/main/docs/spec.md
 */
import { createHash, randomUUID } from 'node:crypto';
import { createReadStream, createWriteStream, existsSync } from 'node:fs';
import { mkdir, rm } from 'node:fs/promises';
import { dirname, join, resolve } from 'node:path';
import type { Readable } from 'node:stream';
import { pipeline } from 'node:stream/promises';
import { renameFlushed } from '../../../node/internal.ts';
import { findGitFolder } from './repository.ts';
import { GitError, git, tryGit } from './run-git.ts';

/** A pointer in the output of `git cat-file --batch`. The specification limits a pointer to 1,024 bytes. */
const pointerPattern =
  /^(\w+) blob \d+\nversion https:\/\/git-lfs\.github\.com\/spec\/v1\r?\n(?:ext-.*\r?\n)*oid sha256:([0-9a-f]{64})\r?\nsize [1-9]/gm;

/** The folder for a repository's LFS content. It may not exist. */
export async function findLfsStore(repository: string): Promise<string> {
  const storage = await tryGit(repository, ['config', '--get', 'lfs.storage']);
  return resolve(await findGitFolder(repository), storage || 'lfs', 'objects');
}

export function pathOfLfsObject(store: string, oid: string): string {
  return join(store, oid.slice(0, 2), oid.slice(2, 4), oid);
}

/** The file with this content in the first store that has it. */
export function findLfsObject(stores: readonly string[], oid: string): string | undefined {
  return stores.map((store) => pathOfLfsObject(store, oid)).find((path) => existsSync(path));
}

/** The LFS content that the commits from `base` to `tip` add, each with a path that refers to it. */
export async function listLfsObjects(repository: string, base: string, tip: string) {
  const listed = await git(repository, [
    'rev-list',
    '--objects',
    '--filter=blob:limit=1024',
    tip,
    `^${base}`,
  ]);
  const described = await git(repository, ['cat-file', '--batch-check=%(objecttype) %(objectname) %(rest)'], {
    input: listed,
  });
  const paths = new Map(Array.from(described.matchAll(/^blob (\w+) (.*)/gm), ([, id, path]) => [id!, path!]));
  if (paths.size === 0) return [];
  const blobs = await git(repository, ['cat-file', '--batch'], { input: [...paths.keys()].join('\n') });
  return Array.from(blobs.matchAll(pointerPattern), ([, id, oid]) => ({ oid: oid!, path: paths.get(id!)! }));
}

/** Adds content to a store. @throws GitError if it does not have the hash `oid` */
export async function storeLfsObject(store: string, oid: string, content: Readable): Promise<void> {
  const path = pathOfLfsObject(store, oid);
  const partial = join(store, '../tmp', randomUUID());
  for (const file of [path, partial]) await mkdir(dirname(file), { recursive: true });
  try {
    await pipeline(content, createWriteStream(partial, { flush: true }));
    const hash = createHash('sha256');
    await pipeline(createReadStream(partial), hash);
    if (hash.digest('hex') !== oid) throw new GitError(`The Git LFS content ${oid} is damaged.`);
    renameFlushed(partial, path);
  } finally {
    await rm(partial, { force: true });
  }
}
