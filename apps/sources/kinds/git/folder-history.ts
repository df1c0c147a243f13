/** The history of one repository in a shared folder, under the folder's own rules. */

import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { Gap } from '../../../../protocol/sources/index.ts';
import type { MaskInit } from '../../../host/release/credentials.ts';
import { openExit, type SendingShare } from '../../../host/release/exit.ts';
import type { GitInput } from './git-input.ts';
import { readArrivals } from './read-arrivals.ts';
import { type Commit, commitsMax, type Head, readHead, readHistory, readTags } from './read-history.ts';
import { judgePaths, listPaths, selectShared, type Verdict } from './select-shared.ts';
import { createWordIndex } from './word-index.ts';

export const historyName = 'git history';

export interface FolderHistoryInit extends SendingShare, MaskInit {
  readonly folder: string;
  readonly wantsDeleted: boolean;
  readonly onProblem: (problem: string) => void;
  readonly signal?: AbortSignal;
}

export interface HistoryRequest {
  /** Those of a lookup. */
  readonly identifiers?: readonly string[] | undefined;
  /** That of a query. */
  readonly sql?: string | undefined;
  readonly deadlineAtMs: number;
}

/** `prefix` is empty, or the repository's path in the folder with a final `/`. */
export function openFolderHistory(init: FolderHistoryInit, prefix = '') {
  const folder = join(init.folder, prefix);
  const repository = { folder, ...(init.signal && { signal: init.signal }) };
  const empty = {
    kind: 'git',
    file: prefix + historyName,
    folder,
    prefix,
    head: '',
    rules: '',
    commits: [],
    moves: [],
    files: [],
  } as const;
  let known: { readonly key: string; readonly history: ReturnType<typeof load> } | undefined;
  let index: { readonly key: string; readonly find: ReturnType<typeof createWordIndex> } | undefined;
  let nextHead: Promise<Head> | undefined;
  let latest: readonly Commit[] = [];

  async function load(head: Head) {
    const all = await readHistory(repository, head, latest);
    latest = all;
    const { commits, moves } = await readArrivals(repository, all);
    return {
      commits: commits.filter(({ changes }) => !head.isSubfolder || changes.length > 0),
      moves,
      paths: listPaths(all),
      gaps: listGaps(all),
    };
  }

  function createJudge(listed: ReadonlySet<string>): (file: string) => Verdict {
    const exit = openExit('mesh', { root: init.folder, share: init });
    return (file) => {
      if (listed.has(prefix + file)) return 'shared';
      const rule = exit.checkRelativePath(prefix + file)?.rule;
      if (rule !== undefined) return rule === 'hidden' ? 'hidden' : 'withheld';
      // A file that is there is one that the share does not serve.
      return existsSync(join(folder, file)) ? 'withheld' : 'deleted';
    };
  }

  async function read(
    listed: ReadonlySet<string>,
    { identifiers, sql, deadlineAtMs }: HistoryRequest,
  ): Promise<GitInput> {
    // Another query needs only the names of the tables.
    if (sql !== undefined && !/commit|diffs/i.test(sql)) return { ...empty, gaps: [] };

    // Requests that arrive together share one process.
    nextHead ??= readHead(repository).finally(() => {
      nextHead = undefined;
    });
    const head = await nextHead;
    const key = JSON.stringify(head);
    if (known?.key !== key) known = { key, history: load(head) };
    const history = await waitUntil(known.history, deadlineAtMs);
    if (history === undefined)
      return { ...empty, gaps: [], problem: 'its commits are still being listed. Ask again' };

    const { paths, moves, gaps } = history;
    const leftOut = judgePaths(paths, createJudge(listed), init.wantsDeleted);
    const rules = hash('sha256', JSON.stringify([[...leftOut].sort(), head.boundaries]));
    const shared = selectShared(history.commits, leftOut);
    const input = { ...empty, ...shared, head: head.hash, rules, moves, gaps };
    if (sql !== undefined) return { ...input, tags: await readTags(repository) };
    if (identifiers === undefined) return input;

    if (index?.key !== rules) index = { key: rules, find: createWordIndex() };
    const candidates = await index.find({ ...repository, deadlineAtMs }, shared.commits, identifiers);
    return { ...input, candidates, files: [...paths.keys()].filter((file) => listed.has(prefix + file)) };
  }

  /** `listed` are the files that the share serves now. */
  return (listed: ReadonlySet<string>, request: HistoryRequest): Promise<GitInput> =>
    read(listed, request).catch((error: Error) => {
      known = undefined;
      if (!init.signal?.aborted)
        init.onProblem(`cannot read its ${empty.file}: ${error.cause || error.message}`);
      return { ...empty, gaps: [], problem: 'git cannot read it' };
    });
}

function listGaps(commits: readonly Commit[]): Gap[] {
  if (commits.length >= commitsMax)
    return [{ severity: 'cut', text: `only the newest ${commitsMax} commits are read.` }];
  if (!commits.some(({ isBoundary }) => isBoundary)) return [];
  const text =
    'it is a shallow clone, so earlier commits and the changes of its oldest one are missing. Its owner can run git fetch --unshallow.';
  return [{ severity: 'cut', text }];
}

/** The work goes on after the deadline, for the next request. */
function waitUntil<Value>(work: Promise<Value>, deadlineAtMs: number): Promise<Value | undefined> {
  const late = Promise.withResolvers<undefined>();
  const timer = setTimeout(late.resolve, Math.max(0, deadlineAtMs - Date.now()), undefined);
  return Promise.race([work, late.promise]).finally(() => clearTimeout(timer));
}
