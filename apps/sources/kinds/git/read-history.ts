/** Reads the commits of a shared folder's repository, with the lines that they changed. */

import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import type { MaskInit } from '../../../host/release/credentials.ts';
import type { Entry } from '../../scan/scan.ts';
import { maskDiffs, parseDiff, showDiff } from './mask-diffs.ts';

export const historyName = 'git history';
const commitsMax = 2_000;
const outputBytesMax = 32 * 2 ** 20;
const commitCharsMax = 16_000;
const timeMsMax = 60_000;

export interface Commit {
  readonly hash: string;
  readonly at: number;
  readonly author: string;
  readonly message: string;
  /** `file` is relative to the folder. It is `undefined` if git had to escape the name. `lines` are masked, or too long. */
  readonly changes: readonly { readonly file: string | undefined; readonly lines: string | undefined }[];
}

export interface History {
  readonly commits: readonly Commit[];
  readonly isCut: boolean;
}

/** A repository's settings must neither start programs nor change the format. */
const settings = [
  'core.quotePath=false',
  'core.fsmonitor=false',
  'log.showSignature=false',
  'log.showRoot=true',
];
const diffFlags = [
  '-U0',
  '--inter-hunk-context=0',
  '--full-index',
  '--no-renames',
  '--no-ext-diff',
  '--no-textconv',
  '--no-color',
  '--no-prefix',
];

function runGit(folder: string, words: readonly string[]) {
  return promisify(execFile)('git', [...settings.flatMap((one) => ['-c', one]), ...words], {
    cwd: folder,
    // This variable would override -U0.
    env: { ...process.env, GIT_DIFF_OPTS: undefined },
    maxBuffer: outputBytesMax,
    timeout: timeMsMax,
  });
}

/** The newest commit, or the empty text if there is none. @throws Error unless git can read a repository there */
export async function readHead(folder: string): Promise<string> {
  return (await runGit(folder, ['rev-list', '-1', '--ignore-missing', 'HEAD', '--'])).stdout.trim();
}

/** The newest commits up to `head`. Those of an `earlier` result are not masked again. */
export async function readHistory(
  folder: string,
  head: string,
  init: MaskInit = {},
  earlier?: History,
): Promise<History> {
  if (head === '') return { commits: [], isCut: false };
  const format = '--format=%x00%x00%H %ct %an%n%B%x00';
  const words = [
    'log',
    `-${commitsMax + 1}`,
    format,
    '--relative',
    '--submodule=short',
    ...diffFlags,
    head,
    '--',
    '.',
  ];
  let isTooLong = false;
  const { stdout } = await runGit(folder, words).catch((error: { code?: string; stdout: string }) => {
    isTooLong = error.code === 'ERR_CHILD_PROCESS_STDIO_MAXBUFFER';
    if (!isTooLong) throw error;
    return error;
  });

  const texts = `\n${stdout}`.split('\n\0\0').slice(1);
  const isCut = isTooLong || texts.length > commitsMax;
  const parsed = (isCut ? texts.slice(0, -1) : texts).map(parseCommit);
  const known = new Map(earlier?.commits.map((commit) => [commit.hash, commit]));
  await maskDiffs(
    folder,
    parsed.flatMap(({ hash, diffs }) => (known.has(hash) ? [] : diffs)),
    init,
  );

  const commits = parsed.map(
    ({ diffs, ...commit }) =>
      known.get(commit.hash) ?? {
        ...commit,
        changes: diffs.map((diff) => ({ file: diff.file, lines: showDiff(diff) })),
      },
  );
  // A slice of git's output would keep all of it in memory.
  return { commits: structuredClone(commits), isCut };
}

function parseCommit(text: string) {
  const [head = '', hash = '', seconds, author = '', message = ''] =
    /^(\w+) (\d+) ([^\n]*)\n([^\0]*)\0/.exec(text) ?? [];
  const diffs = text
    .slice(head.length)
    .split('\ndiff --git ')
    .slice(1)
    .map((diff) => parseDiff(diff, commitCharsMax));
  return { hash, at: Number(seconds) * 1_000, author, message: message.trim(), diffs };
}

/** An `omitted` file is left out. A `withheld` one also hides its commit's message, which may describe it. */
export type JudgeFile = (file: string) => 'shared' | 'omitted' | 'withheld';

/** The commits as far as the share's rules allow. */
export function selectShared(commits: readonly Commit[], judge: JudgeFile): Commit[] {
  return commits.flatMap(({ changes: all, message, ...commit }) => {
    const verdicts = all.map(({ file }) => (file === undefined ? 'withheld' : judge(file)));
    const changes = all.filter((_, position) => verdicts[position] === 'shared');
    if (changes.length === 0) return [];
    return {
      ...commit,
      changes,
      message: verdicts.includes('withheld') ? '(the message is withheld)' : message,
    };
  });
}

/** `identifiers` may abbreviate the hashes. */
export function toEntries(commits: readonly Commit[], identifiers: readonly string[]): Entry[] {
  return commits.map(({ hash, at, author, message, changes: shared }) => {
    const name = identifiers.find((one) => one.length >= 7 && hash.startsWith(one)) ?? hash.slice(0, 7);
    let charsLeft = commitCharsMax;
    const diffs = shared.map(({ file, lines }) => {
      if (lines === undefined || lines.length > charsLeft) return `${file}: (too long to show)`;
      charsLeft -= lines.length;
      return `${file}:\n${lines}`;
    });
    const title = `commit ${name}: ${message}`;
    const place = `commit ${hash.slice(0, 12)} by ${author.slice(0, 100)}`;
    return { text: [title, ...diffs].join('\n'), file: historyName, place, at, isChange: true };
  });
}
