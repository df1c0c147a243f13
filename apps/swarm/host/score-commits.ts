/** Scores commits in the sandbox. A commit has a score only if it passes the tests, and leaves them and the scorer alone. */
import { type CheckFailure, runCheck } from '../../build/board/run-check.ts';
import { runSetup } from '../../build/board/run-setup.ts';
import { isAncestor, type WorkingCopy } from '../../build/git/index.ts';
import type { ShellInit } from '../../build/sandbox/index.ts';
import { findChangedCheck, isProtected, listEditedFiles } from '../../build/team/guard-tests.ts';
import type { WorkspaceSettings } from '../../build/team/index.ts';
import { findShortfall, readTestCounts } from '../../build/team/test-counts.ts';
import { readScore } from './read-score.ts';
import type { RepositoryTerms, Revision } from './repository-terms.ts';
import type { SearchRepository } from './search-repository.ts';

/** What a member needs to run a search's commands. */
export interface SearchPlace {
  readonly repository: SearchRepository;
  readonly terms: RepositoryTerms;
  readonly protect: readonly string[];
  readonly shell: WorkspaceSettings & { readonly signal: AbortSignal };
}

const stdoutCharsMax = 16_000;

export function throwFailure(failure: CheckFailure | undefined): void {
  if (failure !== undefined) throw new Error(`${failure.reason}: ${failure.log.slice(-400).toWellFormed()}`);
}

/** Returns the end of its stdout. @throws Error if it fails */
export async function readOutput(command: string, init: ShellInit): Promise<string> {
  let stdout = '';
  const onStdout = (text: string) => {
    stdout = (stdout + text).slice(-stdoutCharsMax);
  };
  throwFailure(await runCheck(command, { ...init, onStdout }));
  return stdout;
}

/** @param copiesMax the number of commits that stay checked out, since each is measured many times */
export function createScorer({ repository, terms, protect, shell }: SearchPlace, copiesMax: number) {
  const { base, scorer, tests, setup } = terms;
  const copies = new Map<string, WorkingCopy>();
  /** The text around the start's score, by command. */
  const labels = new Map<string, string>();
  let last: Promise<unknown> = Promise.resolve();

  async function checkUnedited(copy: WorkingCopy): Promise<void> {
    const edited = (await listEditedFiles(copy, copy.base)).filter((path) => isProtected(path, protect));
    if (edited.length > 0) throw new Error(`It changes protected files while it runs: ${edited.join(', ')}.`);
  }

  async function prepare(copy: WorkingCopy): Promise<void> {
    const commit = copy.base;
    if (!(await isAncestor(copy.path, base, commit))) throw new Error('It does not descend from the start.');
    const change = await findChangedCheck(
      copy.path,
      { base, commit },
      { protect, tests: [...tests, { command: scorer }] },
    );
    if (change !== undefined) throw new Error(`It is refused, because ${change}.`);
    if (setup !== undefined) throwFailure(await runSetup(copy, setup, shell));
    // Tests can leave build results that the scorer uses, so they run in every copy.
    for (const { command, counts } of tests) {
      let shortfall: string | undefined;
      const onOutput = (log: string) => {
        shortfall = findShortfall(counts, readTestCounts(log));
      };
      throwFailure(await runCheck(command, { ...shell, cwd: copy.path, onOutput }));
      if (shortfall !== undefined) throw new Error(`"${command}" ${shortfall}.`);
    }
  }

  async function measure(
    revision: Revision,
    command: string,
    sandbox: WorkspaceSettings['sandbox'],
  ): Promise<number> {
    shell.signal.throwIfAborted();
    await repository.fetch(revision);
    const { commit } = revision;
    const known = copies.get(commit);
    const copy = known ?? (await repository.checkOut(commit));
    copies.delete(commit);
    try {
      if (known === undefined) await prepare(copy);
      const { score, label } = readScore(await readOutput(command, { ...shell, sandbox, cwd: copy.path }));
      await checkUnedited(copy);
      if (commit === base) labels.set(command, label);
      // "1.2 s" is not less than "900 ms".
      if (label !== (labels.get(command) ?? label))
        throw new Error(`The scorer printed "${label}", but "${labels.get(command)}" for the start.`);
      copies.set(commit, copy);
      return score;
    } finally {
      const spare = copies.has(commit) ? [...copies.values()].slice(0, -copiesMax) : [copy];
      for (const one of spare) {
        copies.delete(one.base);
        await repository.release(one, sandbox !== undefined);
      }
    }
  }

  /** Measurements take turns, so that they do not slow each other down. */
  return (revision: Revision, command = scorer, sandbox = shell.sandbox): Promise<number> => {
    const score = last.then(() => measure(revision, command, sandbox));
    last = Promise.allSettled([score]);
    return score;
  };
}
