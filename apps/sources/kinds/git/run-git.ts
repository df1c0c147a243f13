/** Runs git so that a repository's settings neither start programs nor change the format. */
import { spawn } from 'node:child_process';

const settings = [
  'core.quotePath=false',
  'core.fsmonitor=false',
  'core.bigFileThreshold=16m',
  'i18n.logOutputEncoding=UTF-8',
  'log.showSignature=false',
  'log.showRoot=true',
].flatMap((setting) => ['-c', setting]);
const timeMsMax = 600_000;
const errorCharsMax = 1_000;

export class GitTimeout extends Error {}

export interface Repository {
  readonly folder: string;
  readonly deadlineAtMs?: number;
  readonly signal?: AbortSignal;
}

/** @throws Error if git fails. Only its `cause` has git's message, which may name the owner's paths. */
export async function* streamGit(
  { folder, deadlineAtMs = Infinity, signal }: Repository,
  words: readonly string[],
  input: readonly string[] = [],
): AsyncGenerator<Buffer> {
  const git = spawn('git', [...settings, '--literal-pathspecs', ...words], {
    cwd: folder,
    // GIT_DIFF_OPTS would override -U0. Without a protocol, a partial clone fetches nothing.
    env: { ...process.env, GIT_DIFF_OPTS: undefined, GIT_ALLOW_PROTOCOL: '', GIT_FLUSH: '0' },
    timeout: Math.ceil(Math.max(1, Math.min(timeMsMax, deadlineAtMs - Date.now()))),
    signal,
  });
  let cause = '';
  const explain = (reason: unknown) => {
    cause = `${cause}${reason}`.slice(0, errorCharsMax);
  };
  const ended = new Promise((resolve) => git.on('error', explain).on('close', resolve));
  git.stderr.on('data', explain);
  git.stdin.on('error', explain).end(input.map((line) => `${line}\n`).join(''));

  try {
    yield* git.stdout;
    const code = await ended;
    if (code === 0 || (code === 1 && words[0] === 'grep')) return;
    throw git.killed
      ? new GitTimeout('the time ran out. A second attempt is faster')
      : new Error(`git ${words[0]} failed`, { cause });
  } finally {
    git.kill();
  }
}

export async function runGit(repository: Repository, words: readonly string[]): Promise<string> {
  return Buffer.concat(await Array.fromAsync(streamGit(repository, words))).toString();
}

/** Yields the output's parts in batches. Each part ends with `separator`. */
export async function* splitOutput(
  chunks: AsyncIterable<Buffer>,
  separator: string,
): AsyncGenerator<string[]> {
  let pending: Buffer[] = [];
  for await (const chunk of chunks) {
    const end = chunk.lastIndexOf(separator);
    if (end >= 0) {
      yield Buffer.concat([...pending, chunk.subarray(0, end)])
        .toString()
        .split(separator);
      pending = [];
    }
    pending.push(chunk.subarray(end + 1));
  }
}
