/** Puts handed-in commits on top of the board's commit in a disposable copy, and tests each resulting commit. */

import {
  findMissingContent,
  findRootCommit,
  isAncestor,
  listCommits,
  type WorkingCopy,
} from '../git/index.ts';
import type { Sandbox } from '../sandbox/index.ts';
import type { Board } from './board.ts';
import { type CheckFailure, runCheck } from './run-check.ts';
import { runSetup } from './run-setup.ts';

/** Judges the checked-out commit of a task, or one of the user if `task` is not set. `base` is the board's commit. */
export type CommitTest = (
  copy: WorkingCopy,
  subject: {
    readonly commit: string;
    readonly base: string;
    readonly task?: string;
    readonly signal: AbortSignal;
  },
) => Promise<CheckFailure | undefined>;

export interface Checks {
  /** A shell command, or a function that runs its own commands. */
  readonly test: string | CommitTest;
  readonly sandbox?: Sandbox | undefined;
  readonly setup?: string | undefined;
  /** For each run of a command. */
  readonly timeoutMs: number;
}

export type Integration = { readonly commit: string } | Pick<CheckFailure, 'reason' | 'log'>;

interface IntegrateInit extends Checks {
  readonly board: Board;
  readonly task: string;
  readonly base: string;
  readonly tip: string;
  readonly signal: AbortSignal;
}

/** Each one is tested, so an unbounded hand-in could occupy the merge queue for days. */
const commitsMax = 100;

/** Returns the board's next commit, which is `base` if the board has the changes already, or else why there is none. */
export async function integrate(copy: WorkingCopy, init: IntegrateInit): Promise<Integration> {
  const { base, tip } = init;
  if (!init.board.isFor(await findRootCommit(copy.path, tip))) {
    return { reason: 'its commits belong to another repository', log: '' };
  }
  const handedIn = await listCommits(copy.path, base, tip);
  if (handedIn.length > commitsMax) {
    return { reason: `it has ${handedIn.length} commits, and the limit is ${commitsMax}`, log: '' };
  }
  if (handedIn.length === 0) return { commit: base };
  const missing = await findMissingContent({
    repository: copy.path,
    base,
    commit: tip,
    lfsStores: copy.lfsStores,
  });
  if (missing !== undefined) return { reason: missing, log: '' };
  let commit = tip;
  if (!(await isAncestor(copy.path, base, tip))) {
    // A rebase would drop merge commits together with their conflict resolutions.
    const combine = handedIn.some(({ isMerge }) => isMerge)
      ? ['merge', '--no-ff', '--no-log', '--message', `Merge task ${init.task}\n`, tip]
      : ['rebase', '--merge', '--no-autosquash', '--no-fork-point', '--empty=drop', base, tip];
    try {
      await copy.run(combine);
    } catch (error) {
      const files = await listConflicts(copy);
      if (files.length === 0) throw error;
      const log = await copy.run(['diff', '--no-color', '--no-ext-diff']);
      return { reason: `it conflicts with the board in ${files.join(', ')}`, log: cut(log) };
    }
    commit = await copy.run(['rev-parse', 'HEAD']);
  }
  const commits = await listCommits(copy.path, base, commit);
  for (const landed of commits) {
    const failure = await testCommit(copy, landed.commit, init);
    if (failure === undefined) continue;
    const advice = landed.commit === commit ? '' : '; every commit must pass, so amend or squash it';
    return { reason: `${failure.reason} at the commit "${landed.subject}"${advice}`, log: failure.log };
  }
  return { commit };
}

/** Starts from the commit's files alone, because a build result of an earlier commit could let a broken one pass. */
export async function testCommit(
  copy: WorkingCopy,
  commit: string,
  terms: Checks & Omit<Parameters<CommitTest>[1], 'commit'>,
): Promise<CheckFailure | undefined> {
  const { setup, test, timeoutMs, signal, sandbox } = terms;
  await copy.resetTo(commit);
  const init = { cwd: copy.path, signal, timeoutMs, sandbox };
  const failure =
    setup === undefined ? undefined : await runSetup(copy, setup, { ...init, env: await copy.lendRemote() });
  return failure ?? (typeof test === 'string' ? runCheck(test, init) : test(copy, { ...terms, commit }));
}

export async function listConflicts(copy: WorkingCopy): Promise<string[]> {
  return (await copy.run(['diff', '--name-only', '-z', '--diff-filter=U'])).split('\0').filter(Boolean);
}

function cut(log: string): string {
  return log.length > 8_000 ? `${log.slice(0, 8_000).toWellFormed()}\n[later output omitted]` : log;
}
