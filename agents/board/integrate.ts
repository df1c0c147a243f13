/** Puts handed-in commits on top of the board's commit in a disposable copy, and tests each resulting commit. */
import {
  findMissingContent,
  findRootCommit,
  isAncestor,
  listCommits,
  type WorkingCopy,
} from '../git/index.ts';
import { nameOfBoard } from './board.ts';
import { type CheckFailure, runCheck } from './run-check.ts';

export interface Checks {
  readonly test: string;
  readonly setup?: string | undefined;
  /** For each run of a command. */
  readonly timeoutMs: number;
}

export type Integration = { readonly commit: string } | Pick<CheckFailure, 'reason' | 'log'>;

interface IntegrateInit extends Checks {
  readonly board: string;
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
  if (nameOfBoard(await findRootCommit(copy.path, tip)) !== init.board)
    return { reason: 'its commits belong to another repository', log: '' };
  const handedIn = await listCommits(copy.path, base, tip);
  if (handedIn.length > commitsMax)
    return { reason: `it has ${handedIn.length} commits, and the limit is ${commitsMax}`, log: '' };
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
  for (const one of commits) {
    const failure = await testCommit(copy, one.commit, init);
    if (failure === undefined) continue;
    const advice = one.commit === commit ? '' : '; every commit must pass, so amend or squash it';
    return { reason: `${failure.reason} at the commit "${one.subject}"${advice}`, log: failure.log };
  }
  return { commit };
}

/** Starts from the commit's files alone, because a build result of an earlier commit could let a broken one pass. */
export async function testCommit(
  copy: WorkingCopy,
  commit: string,
  { setup, test, timeoutMs, signal }: Checks & { readonly signal: AbortSignal },
): Promise<CheckFailure | undefined> {
  await copy.resetTo(commit);
  const init = { cwd: copy.path, signal, timeoutMs };
  const failure =
    setup === undefined ? undefined : await runCheck(setup, { ...init, env: await copy.lendRemote() });
  return failure ?? runCheck(test, init);
}

export async function listConflicts(copy: WorkingCopy): Promise<string[]> {
  return (await copy.run(['diff', '--name-only', '-z', '--diff-filter=U'])).split('\0').filter(Boolean);
}

function cut(log: string): string {
  return log.length > 8_000 ? `${log.slice(0, 8_000).toWellFormed()}\n[later output omitted]` : log;
}
