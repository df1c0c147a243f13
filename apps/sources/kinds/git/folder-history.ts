/** The history of one repository in a shared folder, under the folder's own rules. */

import { hash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { laterHistory, selectFirstFormat } from '../../../../migrations/apps/share-consent.ts';
import { type Gap, hasWhole } from '../../../../protocol/sources/index.ts';
import { openExit, type SendingShare } from '../../../masking/exit.ts';
import { toWaitingGaps } from '../../consent/describe-waiting.ts';
import type { FolderConsentInit } from '../../consent/folder-consent.ts';
import { formatLevels } from '../../consent/formats.ts';
import { hasChoices } from '../../consent/judge-tables.ts';
import { isOrdinaryFile } from '../../consent/read-shape.ts';
import { withLinesMax } from './describe-commit.ts';
import type { GitInput } from './git-input.ts';
import { narrowCommits } from './narrow-commits.ts';
import { readArrivals } from './read-arrivals.ts';
import { type Commit, commitsMax, type Head, readHead, readHistory, readTags } from './read-history.ts';
import { judgePaths, listPaths, selectShared, type Verdict } from './select-shared.ts';
import { createWordIndex } from './word-index.ts';

export const historyName = 'git history';
/** One lookup reads new diffs for this share of its time, so that it still has time to answer. */
const indexingShare = 0.6;
/** The lookups of one question share the verdicts on all paths. A new listing of the folder ends them at once. */
const verdictAgeMsMax = 3_000;

export interface FolderHistoryInit extends SendingShare, FolderConsentInit {
  readonly folder: string;
  readonly wantsDeleted: boolean;
  readonly onProblem: (problem: string) => void;
  readonly signal?: AbortSignal;
}

export interface HistoryRequest {
  /** The identifiers that a lookup searches for. */
  readonly identifiers?: readonly string[] | undefined;
  readonly skipsDiffsFor?: readonly string[] | undefined;
  /** The words that a match searches for in the whole history. */
  readonly words?: readonly string[] | undefined;
  /** That of a query. */
  readonly sql?: string | undefined;
  readonly deadlineAtMs: number;
}

/** What the rules allow of these commits, while these files are served. */
interface Selection {
  readonly commits: readonly Commit[];
  readonly listed: ReadonlySet<string>;
  readonly rules: string;
  readonly shared: ReturnType<typeof selectShared>;
  /** A part of the history is held back until the owner consents to the whole. */
  readonly awaitsConsent: boolean;
  readonly judgedAtMs: number;
}

export function hasWholeHistory({ consent }: FolderConsentInit): boolean {
  return consent === undefined || consent.read().formats >= formatLevels.wholeHistory;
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
  let selected: Selection | undefined;
  let nextHead: Promise<Head> | undefined;
  let latest = { mailmap: '', all: [] as readonly Commit[] };

  async function load(head: Head) {
    const all = await readHistory(repository, head, latest.mailmap === head.mailmap ? latest.all : []);
    latest = { mailmap: head.mailmap, all };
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
      // No mask is known to fit a table that has been deleted or renamed.
      if (hasChoices(init) && !isOrdinaryFile(file)) return 'withheld';
      // A file that is there is one that the share does not serve.
      return existsSync(join(folder, file)) ? 'withheld' : 'deleted';
    };
  }

  function select(
    history: Awaited<ReturnType<typeof load>>,
    head: Head,
    listed: ReadonlySet<string>,
  ): Selection {
    const earlier = selected?.commits === history.commits ? selected : undefined;
    if (earlier?.listed === listed && performance.now() - earlier.judgedAtMs < verdictAgeMsMax) {
      return earlier;
    }

    const isWhole = hasWholeHistory(init);
    const judge = createJudge(listed);
    const paths = isWhole ? history.paths : new Map(history.paths.keys().map((file) => [file, undefined]));
    const leftOut = judgePaths(paths, judge, init.wantsDeleted);
    const commits = isWhole ? history.commits : selectFirstFormat(history.commits);
    const awaitsConsent =
      commits.length < history.commits.length ||
      (!isWhole && leftOut.keys().some((file) => history.paths.get(file)));

    const rules = hash(
      'sha256',
      JSON.stringify([[...leftOut].sort(), head.boundaries, head.mailmap, isWhole]),
    );
    const shared = earlier?.rules === rules ? earlier.shared : selectShared(commits, leftOut);
    selected = {
      commits: history.commits,
      listed,
      rules,
      shared,
      awaitsConsent,
      judgedAtMs: performance.now(),
    };
    return selected;
  }

  async function read(
    listed: ReadonlySet<string>,
    { identifiers, skipsDiffsFor = [], words, sql, deadlineAtMs }: HistoryRequest,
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
    if (history === undefined) {
      return { ...empty, gaps: [], problem: 'its commits are still being listed. Ask again' };
    }

    const { paths, moves } = history;
    const { rules, shared, awaitsConsent } = select(history, head, listed);
    const gaps = [...history.gaps, ...toWaitingGaps(awaitsConsent ? [laterHistory] : [])];
    const input = { ...empty, ...shared, head: head.hash, rules, moves, gaps };
    if (sql !== undefined) return { ...input, tags: await readTags(repository) };
    if (words !== undefined) {
      return { ...input, commits: narrowCommits(input, words, (_, at) => at < withLinesMax) };
    }
    if (identifiers === undefined) return input;

    if (index?.key !== rules) index = { key: rules, find: createWordIndex() };
    const turn = { ...repository, deadlineAtMs: Date.now() + indexingShare * (deadlineAtMs - Date.now()) };
    const inDiffs = identifiers.filter((identifier) => !skipsDiffsFor.includes(identifier));
    const candidates = await index.find(turn, inDiffs.length === 0 ? [] : shared.commits, inDiffs);
    // Any commit may have written the line of a stack frame.
    const hasFrame = identifiers.some((identifier) => /:\d+$/.test(identifier));
    // Listing the tags costs more than a lookup of plain words.
    const mayBeTag = inDiffs.length > 0 || identifiers.some((identifier) => /\d/.test(identifier));
    const tagged = addTags(input.commits, mayBeTag ? await readTags(repository) : {}, identifiers);
    const commits = narrowCommits(
      { prefix, commits: tagged },
      identifiers,
      (commit) => hasFrame || candidates.byHash.has(commit.hash),
      hasWhole,
    );
    return {
      ...input,
      commits,
      candidates,
      files: [...paths.keys()].filter((file) => listed.has(prefix + file)),
    };
  }

  /** `listed` are the files that the share serves now. */
  return (listed: ReadonlySet<string>, request: HistoryRequest): Promise<GitInput> =>
    read(listed, request).catch((error: Error) => {
      known = undefined;
      if (!init.signal?.aborted) {
        init.onProblem(`cannot read its ${empty.file}: ${error.cause || error.message}`);
      }
      return { ...empty, gaps: [], problem: 'git cannot read it' };
    });
}

/** A log names a release by its tag, which is in no message or diff. */
function addTags(
  commits: readonly Commit[],
  tags: Readonly<Record<string, string>>,
  identifiers: readonly string[],
): readonly Commit[] {
  const wanted = new Set(identifiers);
  const named = new Map(
    Object.entries(tags).filter(([, names]) => names.split(' ').some((name) => wanted.has(name))),
  );
  if (named.size === 0) return commits;
  return commits.map((commit) =>
    named.has(commit.hash) ? { ...commit, tags: named.get(commit.hash)! } : commit,
  );
}

function listGaps(commits: readonly Commit[]): Gap[] {
  if (commits.length >= commitsMax) {
    return [{ severity: 'cut', text: `only the newest ${commitsMax} commits are read.` }];
  }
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
