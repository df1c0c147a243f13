/**
 * Writes and reads git bundles. `git bundle` needs refs in both repositories. These functions need none, so they take no
 * locks and leave nothing behind when they are killed.
 *
 * Git LFS content follows the pack, where `git index-pack --stdin` ignores it: the files, a JSON list of their ids and
 * sizes, and a last line with the length of that list.
 * @see https://git-scm.com/docs/gitformat-bundle
 */
import { createReadStream, createWriteStream } from 'node:fs';
import { appendFile, stat, writeFile } from 'node:fs/promises';
import { buffer, json, text } from 'node:stream/consumers';
import { pipeline } from 'node:stream/promises';
import * as z from 'zod';
import { findLfsObject, findLfsStore, listLfsObjects, storeLfsObject } from './lfs.ts';
import type { CommitRange } from './missing-content.ts';
import { checkObjects, hasCommit } from './repository.ts';
import { GitError, git } from './run-git.ts';

const headerBytesMax = 64 * 1024;
const lfsListSchema = z.array(z.tuple([z.string().regex(/^[0-9a-f]{64}$/), z.int().positive()]));

/** Writes the history of `tip` to `file`, without the history of `base`. */
export async function createBundle(
  repository: string,
  file: string,
  tip: string,
  base?: string,
): Promise<void> {
  const revisions = base === undefined ? [tip] : [tip, `^${base}`];
  await checkObjects(repository, revisions);
  const signature = tip.length === 64 ? '# v3 git bundle\n@object-format=sha256' : '# v2 git bundle';
  await writeFile(file, `${signature}\n${base === undefined ? '' : `-${base}\n`}${tip} HEAD\n\n`);
  await git(repository, ['pack-objects', '--revs', '--thin', '--delta-base-offset', '--stdout', '--quiet'], {
    input: `${revisions.join('\n')}\n`,
    output: createWriteStream(file, { flags: 'a' }),
  });
}

/** Appends the LFS content of the commits to their bundle, as far as the stores have it. Returns false if there is none. */
export async function appendLfsContent(
  file: string,
  { repository, base, commit, lfsStores }: CommitRange,
): Promise<boolean> {
  const sizes = new Map<string, number>();
  for (const { oid } of await listLfsObjects(repository, base, commit)) {
    const path = findLfsObject(lfsStores, oid);
    if (path === undefined || sizes.has(oid)) continue;
    sizes.set(oid, (await stat(path)).size);
    await pipeline(createReadStream(path), createWriteStream(file, { flags: 'a' }));
  }
  const list = JSON.stringify([...sizes]);
  if (sizes.size > 0) await appendFile(file, `${list}\nampmesh-lfs ${list.length}\n`);
  return sizes.size > 0;
}

/**
 * Adds a bundle's objects and LFS content to a repository, and ignores its refs. With `isStrict`, git rejects malformed objects, paths such
 * as `.git`, and links to missing objects. Old histories often contain harmless errors, so they are read without it.
 * @throws GitError for a file that is not a bundle, is damaged, or does not contain `tip`
 */
export async function readBundle(
  repository: string,
  file: string,
  tip: string,
  isStrict: boolean,
): Promise<void> {
  const head = (await buffer(createReadStream(file, { end: headerBytesMax }))).toString('latin1');
  const packAt = head.indexOf('\n\n') + 2;
  if (!/^# v[23] git bundle\n/.test(head) || packAt < 2) throw new GitError('The file is not a git bundle.');
  const packEnd = await readLfsContent(repository, file, packAt);
  await git(repository, ['index-pack', '--stdin', '--fix-thin', ...(isStrict ? ['--strict'] : [])], {
    input: createReadStream(file, { start: packAt, end: packEnd - 1 }),
  });
  if (!(await hasCommit(repository, tip))) {
    throw new GitError(`The git bundle does not contain the commit ${tip}.`);
  }
}

/** Stores the LFS content at the end of a bundle, and returns where the pack ends. */
async function readLfsContent(repository: string, file: string, packAt: number): Promise<number> {
  const { size } = await stat(file);
  const slice = (start: number, length: number) => createReadStream(file, { start, end: start + length - 1 });
  const [lastLine, digits] =
    /\nampmesh-lfs ([1-9]\d{0,7})\n$/.exec(await text(slice(Math.max(0, size - 32), 32))) ?? [];
  if (lastLine === undefined) return Math.max(size, packAt + 1);
  const listAt = size - lastLine.length - Number(digits);
  const parsed = await json(slice(Math.max(0, listAt), Number(digits))).catch(() => undefined);
  const list = lfsListSchema.safeParse(parsed).data;
  const packEnd = list?.reduce((at, [, bytes]) => at - bytes, listAt) ?? 0;
  if (list === undefined || packEnd <= packAt) throw new GitError('The git bundle is damaged.');
  const store = await findLfsStore(repository);
  let at = packEnd;
  for (const [oid, bytes] of list) {
    if (findLfsObject([store], oid) === undefined) await storeLfsObject(store, oid, slice(at, bytes));
    at += bytes;
  }
  return packEnd;
}
