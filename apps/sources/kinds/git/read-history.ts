/** Lists a repository's commits with the names of their files. It reads no changed line. */

import { existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';
import { readStamp } from '../read-file.ts';
import { type Repository, runGit, splitOutput, streamGit } from './run-git.ts';

/** The list is kept in memory. */
export const commitsMax = 200_000;

export interface Change {
  /** Git's letter: A, M, D, R or T. */
  readonly status: string;
  readonly file: string;
  readonly oldFile?: string | undefined;
}

export interface Commit {
  readonly hash: string;
  readonly parents: readonly string[];
  readonly at: number;
  /** When a merge or a pull brought it to this branch. */
  readonly arrivedAt: number;
  readonly author: string;
  readonly message: string;
  /** The changes of a merge are relative to its first parent. */
  readonly changes: readonly Change[];
  /** A shallow clone lacks its parents, so it only seems to add every file. */
  readonly isBoundary: boolean;
  /** Set only if a lookup names one of them. */
  readonly tags?: string;
}

export interface Head {
  /** Empty if there is no commit. */
  readonly hash: string;
  readonly isSubfolder: boolean;
  readonly boundaries: readonly string[];
  /** Changes with `.mailmap`, which renames the authors of all commits. */
  readonly mailmap: string;
}

/** @throws Error unless git can read a repository there */
export async function readHead(repository: Repository): Promise<Head> {
  const words = ['rev-parse', '--show-cdup', '--git-path', 'shallow', '--revs-only', 'HEAD'];
  const [up, shallow = '', hash = ''] = (await runGit(repository, words)).split('\n');
  const path = resolve(repository.folder, shallow);
  const boundaries = existsSync(path) ? readFileSync(path, 'utf8').trim().split('\n') : [];
  return {
    hash,
    isSubfolder: up !== '',
    boundaries,
    mailmap: readStamp(resolve(repository.folder, `${up}.mailmap`)),
  };
}

/** Children come before their parents. Only the commits that `earlier` lacks are read. */
export async function readHistory(
  repository: Repository,
  head: Head,
  earlier: readonly Commit[],
): Promise<Commit[]> {
  if (head.hash === '') return [];
  const known = new Map(
    earlier.filter(({ isBoundary }) => !isBoundary).map((commit) => [commit.hash, commit]),
  );
  const listed = await runGit(repository, ['rev-list', '--date-order', `-${commitsMax}`, head.hash, '--']);
  const hashes = listed.trim().split('\n');

  const missing = hashes.filter((hash) => !known.has(hash));
  if (missing.length > 0) {
    for (const commit of await readCommits(repository, head, missing)) known.set(commit.hash, commit);
  }
  return hashes.map((hash) => known.get(hash)!);
}

export const logWords = [
  'log',
  '--no-walk=unsorted',
  '--stdin',
  '--relative',
  '--no-color',
  '--no-notes',
  '-M',
];

async function readCommits(repository: Repository, head: Head, hashes: readonly string[]): Promise<Commit[]> {
  const words = [
    ...logWords,
    '-z',
    '--name-status',
    '--diff-merges=first-parent',
    '--format=%H %ct %P%x00%aN%x00%B',
  ];
  const fields = (await Array.fromAsync(splitOutput(streamGit(repository, words, hashes), '\0')))
    .flat()
    .values();
  const take = () => fields.next().value ?? '';
  const commits: Commit[] = [];
  let changes: Change[] = [];

  for (const field of fields) {
    const status = /^\n?([A-Z])\d*$/.exec(field)?.[1];
    if (status !== undefined) {
      changes.push({ status, oldFile: status === 'R' ? take() : undefined, file: take() });
      continue;
    }
    const [hash = '', seconds, ...parents] = field.trim().split(' ');
    if (hash === '') continue;
    const at = Number(seconds) * 1_000;
    const isBoundary = head.boundaries.includes(hash);
    changes = [];
    commits.push({
      hash,
      parents,
      at,
      arrivedAt: at,
      author: take(),
      message: take().trim(),
      changes,
      isBoundary,
    });
  }
  return commits;
}

/** The names of each commit's tags, separated by spaces. */
export async function readTags(repository: Repository): Promise<Record<string, string>> {
  const text = await runGit(repository, [
    'for-each-ref',
    '--format=%(refname:strip=2) %(objectname) %(*objectname)',
    'refs/tags',
  ]);
  const tags: Record<string, string> = {};
  for (const [, name, own = '', annotated] of text.matchAll(/^(\S+) (\w+) (\w*)$/gm)) {
    const hash = annotated || own;
    tags[hash] = `${tags[hash] ?? ''} ${name}`.trim();
  }
  return tags;
}
