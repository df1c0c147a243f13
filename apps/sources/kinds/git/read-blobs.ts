/** Reads versions of files from a git repository, through one process. */
import { type Repository, streamGit } from './run-git.ts';

const blobBytesMax = 16 * 2 ** 20;

/** Yields one text for each id, or `undefined` if the blob is missing or too large. @throws Error if git ends early */
export async function* readBlobs(
  repository: Repository,
  ids: readonly string[],
): AsyncGenerator<string | undefined> {
  if (ids.length === 0) return;
  const chunks = streamGit(repository, ['cat-file', '--batch', '--buffer'], ids);
  let rest: Buffer = Buffer.alloc(0);

  async function readMore(): Promise<void> {
    const { done, value } = await chunks.next();
    if (done) throw new Error('git cat-file ended early');
    rest = Buffer.concat([rest, value]);
  }

  /** Also consumes the line break that follows. */
  async function take(bytes: number): Promise<string | undefined> {
    const parts: Buffer[] | undefined = bytes <= blobBytesMax ? [] : undefined;
    for (let left = bytes + 1; left > 0;) {
      if (rest.length === 0) await readMore();
      const part = rest.subarray(0, left);
      parts?.push(part);
      rest = rest.subarray(part.length);
      left -= part.length;
    }
    return parts && Buffer.concat(parts, bytes).toString();
  }

  try {
    for (const _ of ids) {
      while (!rest.includes('\n')) await readMore();
      const [, , size] = (await take(rest.indexOf('\n')))!.split(' ');
      yield size === undefined ? undefined : await take(Number(size));
    }
  } finally {
    await chunks.return(undefined);
  }
}
