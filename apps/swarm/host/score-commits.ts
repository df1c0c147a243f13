/** Scores commits in the sandbox. A commit has a score only if it passes the tests, and leaves them and the scorer alone. */
import { type CheckFailure, runCheck } from '../../build/board/run-check.ts';
import { runSetup } from '../../build/board/run-setup.ts';
import { isAncestor, listChangedPaths, type WorkingCopy } from '../../build/git/index.ts';
import type { GpuPool, ShellInit } from '../../build/sandbox/index.ts';
import { findChangedCheck, listEditedFiles } from '../../build/team/guard-tests.ts';
import type { WorkspaceSettings } from '../../build/team/index.ts';
import { findShortfall, readTestCounts } from '../../build/team/test-counts.ts';
import type { ScoreContext } from '../client/index.ts';
import { findMetric, type ReadScore, readScore } from './read-score.ts';
import { mayChange, type RepositoryTerms, type Revision } from './repository-terms.ts';
import type { SearchRepository } from './search-repository.ts';

/** The environment in which a member runs a search's commands. */
export interface SearchPlace {
  readonly repository: SearchRepository;
  readonly terms: RepositoryTerms;
  readonly protect: readonly string[];
  readonly shell: WorkspaceSettings & { readonly signal: AbortSignal };
  /** For the tests, the scorer and the workers' own commands. */
  readonly gpus: GpuPool | undefined;
}

/** Another command than the scorer, such as the holdout. */
export interface ScoreInit extends ScoreContext {
  readonly command?: string;
  readonly sandbox?: WorkspaceSettings['sandbox'];
}

const stdoutCharsMax = 16_000;
/** A command may take this many times as long as for the start. A better solution often computes longer than a trivial one. */
const autoTimeout = { factor: 10, minMs: 60_000 };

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

/** @param copiesMax the number of commits that stay checked out, since a record is measured again */
export function createScorer(
  { repository, terms, protect, shell: own, gpus }: SearchPlace,
  copiesMax: number,
  isAlone: () => boolean,
) {
  const { base, scorer, tests, setup, metric, edit, timeout } = terms;
  const copies = new Map<string, WorkingCopy>();
  /** By command: the output for the start of the search, and the longest time that the start took. */
  const starts = new Map<string, ReadScore & { readonly stdout: string }>();
  const startMs = new Map<string, number>();
  let last: Promise<unknown> = Promise.resolve();

  function limitMsOf(command: string): number {
    if (command === scorer && typeof timeout === 'number') return Math.min(own.timeoutMs, timeout);
    const tookMs = timeout === undefined ? Infinity : (startMs.get(command) ?? Infinity);
    const seconds = Math.ceil(Math.max(autoTimeout.minMs, autoTimeout.factor * tookMs) / 1_000);
    return Math.min(own.timeoutMs, seconds * 1_000);
  }

  async function run(command: string, copy: WorkingCopy, init: Omit<ShellInit, 'cwd'>): Promise<string> {
    const startedAtMs = Date.now();
    const stdout = await readOutput(command, {
      ...init,
      gpus,
      cwd: copy.path,
      timeoutMs: limitMsOf(command),
    });
    if (copy.base === base) {
      startMs.set(command, Math.max(startMs.get(command) ?? 0, Date.now() - startedAtMs));
    }
    return stdout;
  }

  async function checkUnedited(copy: WorkingCopy): Promise<void> {
    const edited = (await listEditedFiles(copy, copy.base)).filter((path) => !mayChange(path, protect, edit));
    if (edited.length > 0) throw new Error(`It changes protected files while it runs: ${edited.join(', ')}.`);
  }

  async function prepare(
    copy: WorkingCopy,
    shell: SearchPlace['shell'],
    { onOutput }: ScoreContext,
  ): Promise<void> {
    const commit = copy.base;
    if (!(await isAncestor(copy.path, base, commit))) throw new Error('It does not descend from the start.');
    const change = await findChangedCheck(
      copy.path,
      { base, commit },
      { protect, tests: [...tests, { command: scorer }] },
    );
    if (change !== undefined) throw new Error(`It is refused, because ${change}.`);
    const outside = (edit ? await listChangedPaths(copy.path, base, commit) : []).filter(
      (path) => !mayChange(path, [], edit),
    );
    if (outside.length > 0) {
      throw new Error(
        `It is refused, because it changes ${outside.join(', ')}. Only ${edit!.join(', ')} may change.`,
      );
    }
    if (setup !== undefined) throwFailure(await runSetup(copy, setup, shell));
    // Tests can leave build results that the scorer uses, so they run in every copy.
    for (const { command, counts } of tests) {
      let shortfall: string | undefined;
      await run(command, copy, {
        ...shell,
        onOutput(log) {
          shortfall = findShortfall(counts, readTestCounts(log));
          onOutput?.(log);
        },
      });
      if (shortfall !== undefined) throw new Error(`"${command}" ${shortfall}.`);
    }
  }

  async function measure(revision: Revision, init: ScoreInit): Promise<number> {
    const { command = scorer, sandbox = own.sandbox, onOutput = () => undefined } = init;
    const shell = { ...own, signal: AbortSignal.any([own.signal, ...(init.signal ? [init.signal] : [])]) };
    shell.signal.throwIfAborted();
    await repository.fetch(revision);
    const { commit } = revision;
    // A copy serves one run at a time.
    const known = copies.get(commit);
    copies.delete(commit);
    const copy = known ?? (await repository.checkOut(commit));
    let spare = [copy];
    try {
      if (known === undefined) await prepare(copy, shell, init);
      const stdout = await run(command, copy, { ...shell, sandbox, onOutput });
      // A holdout may print a bare number.
      const read =
        command === scorer || metric === undefined
          ? readScore(stdout, metric)
          : (findMetric(stdout, metric) ?? readScore(stdout));
      await checkUnedited(copy);
      if (commit === base) starts.set(command, { ...read, stdout });
      // "1.2 s" is not less than "900 ms".
      const { label } = starts.get(command) ?? read;
      if (read.label !== label) {
        throw new Error(`The scorer printed "${read.label}", but "${label}" for the start.`);
      }
      if (!copies.has(commit)) {
        spare = [...copies.set(commit, copy).values()].slice(0, -copiesMax);
        for (const copy of spare) copies.delete(copy.base);
      }
      return read.score;
    } finally {
      for (const copy of spare) await repository.release(copy, sandbox !== undefined);
    }
  }

  return {
    /** Measurements of a time take turns, so that they do not slow each other down. */
    score(revision: Revision, init: ScoreInit = {}): Promise<number> {
      if (!isAlone()) return measure(revision, init);
      const score = last.then(() => measure(revision, init));
      last = Promise.allSettled([score]);
      return score;
    },
    /** The scorer's last run on the start. */
    readStart: () => starts.get(scorer),
    scorerLimitMs: () => limitMsOf(scorer),
  };
}
