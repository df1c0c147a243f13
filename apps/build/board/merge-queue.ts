/**
 * The merge queue. It lands one task at a time: integrate and test, store the new commit in the mesh, close the task, and
 * move the local branch. Storing the commit is the atomic step. It also records the task, so a successor closes the task
 * without landing it twice.
 */
import { setTimeout as sleep } from 'node:timers/promises';
import { isPassing, reasonOf } from '../../../client/internal.ts';
import { AmpError, isErrorNamed } from '../../../protocol/errors.ts';
import { findLfsStore, findRootCommit, GitError, listChangedPaths } from '../git/index.ts';
import type { Sandbox } from '../sandbox/index.ts';
import { type Board, stages } from './board.ts';
import {
  type Branch,
  branchQueueOf,
  branchTaskId,
  downloadBundle,
  ensureBranch,
  extendBranch,
  fetchBranch,
  readBranch,
} from './branch.ts';
import { type Checks, type Integration, integrate, testCommit } from './integrate.ts';
import type { LocalBranch } from './local-branch.ts';
import { readSavedWork } from './saved-work.ts';
import { TaskLease } from './task-lease.ts';
import { withWorkingCopy } from './with-working-copy.ts';

export type MergeQueueEvent =
  | {
      readonly type: 'landed';
      readonly id: string;
      readonly commit: string;
      readonly files: readonly string[];
    }
  | { readonly type: 'reopened'; readonly id: string; readonly reason: string }
  | { readonly type: 'notice'; readonly text: string };

export interface MergeQueueInit extends Checks {
  readonly repository: string;
  readonly localBranch: LocalBranch;
  /** Returns as soon as no task waits for the merge queue. */
  readonly isOnce: boolean;
  /** Continues when the tests already fail on the board's commit. */
  readonly allowsFailingBase?: boolean | undefined;
  /** Without `sandbox`, supplies one for a board that has code from a sandboxed worker. */
  readonly openSandbox?: (() => Promise<Sandbox | undefined>) | undefined;
  /** Interrupts the current task and gives it back. */
  readonly signal: AbortSignal;
  readonly onEvent: (event: MergeQueueEvent) => void;
}

const retryMs = 1_000;
const addsNothing =
  'the board already has all of its changes; hand in the real work, or an empty commit if none is needed';

/** True for errors that a later try can overcome: a lost node, leader, lease or file transfer. */
export function isTemporary(error: unknown): boolean {
  if (error instanceof AmpError) {
    return isErrorNamed(error, 'lease-ended', 'blob-not-found') || isPassing(error);
  }
  // `fetch` throws a TypeError with the network error as its cause.
  return error instanceof TypeError && error.cause !== undefined;
}

/** @throws AmpError AMP-1502 if the setup or test command fails on the board's commit */
export function runMergeQueue(board: Board, init: MergeQueueInit): Promise<void> {
  return new MergeQueue(board, init).run();
}

class MergeQueue {
  readonly #board: Board;
  readonly #init: MergeQueueInit;
  #lastNotice = '';
  #hasTestedBase = false;
  #sandbox: Sandbox | undefined;
  /** The last commit of the local branch that was offered to the board. */
  #offered: string | undefined;

  constructor(board: Board, init: MergeQueueInit) {
    this.#board = board;
    this.#init = init;
    this.#sandbox = init.sandbox;
  }

  async run(): Promise<void> {
    while (!this.#init.signal.aborted) {
      let lock: TaskLease | undefined;
      try {
        lock = await this.#lockBranch();
        if (lock !== undefined) return await this.#serve(lock);
      } catch (error) {
        if (this.#init.signal.aborted) return;
        if (!isTemporary(error)) throw error;
        this.#notice(`${reasonOf(error)} Trying again.`);
        await sleep(retryMs);
      } finally {
        await lock?.releaseQuietly();
      }
    }
  }

  async #lockBranch(): Promise<TaskLease | undefined> {
    const { mergeQueue } = await ensureBranch(this.#board, this.#init.repository);
    const queue = branchQueueOf(this.#board);
    // Each killed merge queue uses up one of the task's tries.
    if ((await queue.find(branchTaskId))?.endedAt !== undefined) {
      await queue.call('retry', { id: branchTaskId });
    }
    if (mergeQueue !== undefined) {
      this.#notice(
        `The merge queue ${mergeQueue} holds this board. This process takes over when that merge queue stops or its lease ends.`,
      );
    }
    return TaskLease.poll(queue, { stage: stages.land }, this.#init.signal);
  }

  async #serve(lock: TaskLease): Promise<void> {
    const { repository, localBranch, isOnce } = this.#init;
    const signal = AbortSignal.any([this.#init.signal, lock.signal]);
    let branch = await readBranch(this.#board);
    const tasks = await Promise.all(branch.unclosed.map(({ id }) => this.#board.find(id)));
    branch = {
      ...branch,
      unclosed: branch.unclosed.filter((_, at) => (tasks[at]?.state ?? 'done') !== 'done'),
    };
    await fetchBranch(this.#board, branch, repository);
    if (!this.#board.isFor(await findRootCommit(repository, branch.commit))) {
      throw new AmpError(
        'AMP-1524',
        `The queue ${branchQueueOf(this.#board).name} holds the history of another repository.`,
      );
    }
    await this.#moveLocalBranch(branch);
    if (branch.needsSandbox === true) await this.#requireSandbox();
    if (!this.#hasTestedBase && typeof this.#init.test === 'string') await this.#testBase(branch, signal);
    this.#notice(
      `Landing the tasks of ${this.#board.name} on the branch ${localBranch.name} of ${repository}.`,
    );
    for (;;) {
      signal.throwIfAborted();
      branch = await this.#adoptLocalCommits(lock, branch, signal);
      const lease = await TaskLease.poll(
        this.#board,
        { stage: stages.land, ...(isOnce && { waitMs: 0 }) },
        signal,
      );
      if (lease !== undefined) {
        branch = await this.#land(lock, lease, branch, signal).finally(() => lease.releaseQuietly());
      } else if (isOnce && !(await this.#isAnyHeldForLanding())) {
        return;
      } else if (isOnce) {
        await sleep(retryMs);
      } else {
        await this.#moveLocalBranch(branch);
      }
    }
  }

  /** A killed predecessor may still have the lease of a task. */
  async #isAnyHeldForLanding(): Promise<boolean> {
    return (await Array.fromAsync(this.#board.list('working'))).some(({ stage }) => stage === stages.land);
  }

  async #land(lock: TaskLease, lease: TaskLease, before: Branch, outer: AbortSignal): Promise<Branch> {
    const { id } = lease;
    const signal = AbortSignal.any([outer, lease.signal]);
    const work = await readSavedWork(this.#board, await this.#board.call('show', { id }));
    if (work?.needsSandbox === true) await this.#requireSandbox();
    let branch = before;
    let result: Integration | undefined = before.unclosed.find(
      (handIn) => handIn.id === id && handIn.handedIn === work?.commit,
    );
    if (work === undefined) {
      result = { reason: 'it was handed in without commits', log: '' };
    } else {
      result ??= await withWorkingCopy(
        this.#init.repository,
        before.commit,
        signal,
        async (copy): Promise<Integration> => {
          const terms = {
            ...this.#init,
            sandbox: this.#sandbox,
            board: this.#board,
            task: id,
            base: before.commit,
            tip: work.commit,
            signal,
          };
          const made = await downloadBundle(this.#board, copy.path, { ...work, isStrict: true })
            .then(() => integrate(copy, terms))
            .catch((error: unknown) => {
              if (error instanceof GitError) return { reason: 'git cannot use its commits', log: error.what };
              throw error;
            });
          if (!('commit' in made)) return made;
          if (made.commit === before.commit) return { reason: addsNothing, log: '' };
          const unclosed = [...before.unclosed, { id, handedIn: work.commit, commit: made.commit }];
          const next = await extendBranch(
            this.#board,
            { ...before, unclosed, needsSandbox: before.needsSandbox || work.needsSandbox },
            copy.path,
            made.commit,
            copy.lfsStores,
          );
          // A task that was cancelled during its tests must not land.
          await lease.renew();
          branch = await this.#store(lock, next);
          return made;
        },
      );
    }
    if ('commit' in result) {
      await lease.end('finish', { value: { commit: result.commit } });
      await this.#follow(branch);
      const files = await listChangedPaths(this.#init.repository, before.commit, result.commit);
      this.#init.onEvent({ type: 'landed', id, commit: result.commit, files });
      return { ...branch, unclosed: branch.unclosed.filter((handIn) => handIn.id !== id) };
    }
    const { reason, log } = result;
    const short = reason.slice(0, 1_000).toWellFormed();
    if (work !== undefined) {
      const { file, ...saved } = work;
      await lease.checkpoint({ ...saved, rejection: `${short}\n\n${log}`.trim() }, [file]);
    }
    await lease.end('fail', { error: short, stage: stages.work });
    this.#init.onEvent({ type: 'reopened', id, reason: short });
    if ((await this.#board.find(id))?.state === 'dead') {
      this.#notice(`${id} has failed too often and is blocked. To try again, run: ampmesh task retry ${id}`);
    }
    return branch;
  }

  /** Commits that the user put on top of the local branch join the board unchanged, if the last one passes the tests. */
  async #adoptLocalCommits(lock: TaskLease, branch: Branch, signal: AbortSignal): Promise<Branch> {
    const { repository, localBranch } = this.#init;
    const commit = await localBranch.findAhead(branch.commit);
    if (commit === undefined || commit === this.#offered) return branch;
    const failure = this.#board.isFor(await findRootCommit(repository, commit))
      ? await this.#test(commit, signal)
      : { reason: 'they have another root commit' };
    const next = failure
      ? branch
      : await this.#store(
          lock,
          await extendBranch(this.#board, branch, repository, commit, [await findLfsStore(repository)]),
        );
    this.#offered = commit;
    await this.#follow(next);
    this.#notice(
      `Your commits on ${localBranch.name} up to ${commit.slice(0, 12)} ${failure ? `stay off the board: ${failure.reason}` : 'are on the board now'}.`,
    );
    return next;
  }

  /** A mistyped command would otherwise use up the tries of every task. */
  async #testBase({ commit }: Branch, signal: AbortSignal): Promise<void> {
    const failure = await this.#test(commit, signal);
    if (failure !== undefined) {
      const log = failure.log.split('\n').slice(-5).join(' ').slice(-500).trim();
      const what = `${failure.reason} on the board's commit, before any task was applied.${log && ` Its output ends: ${log}`}`;
      if (failure.isUnstartable || this.#init.allowsFailingBase !== true) {
        throw new AmpError(
          'AMP-1502',
          `${what} No task was changed. Correct --test or --setup. If a task is meant to fix the failure, add --allow-failing-base.`,
        );
      }
      this.#notice(`${what} Only a task that fixes this can land.`);
    }
    this.#hasTestedBase = true;
  }

  /** Tests a commit that no worker wrote. */
  #test(commit: string, signal: AbortSignal) {
    const terms = { ...this.#init, sandbox: this.#sandbox, base: commit, signal };
    return withWorkingCopy(this.#init.repository, commit, signal, (copy) => testCommit(copy, commit, terms));
  }

  async #requireSandbox(): Promise<void> {
    if (this.#sandbox !== undefined) return;
    this.#sandbox = await this.#init.openSandbox?.();
    if (this.#sandbox !== undefined) {
      this.#notice('This board has code from a sandboxed worker, so all commands run in a sandbox.');
    }
  }

  async #store(lock: TaskLease, branch: Branch): Promise<Branch> {
    const { format, links, unclosed, needsSandbox, bundles } = branch;
    await lock.checkpoint({ format, links, unclosed, needsSandbox }, bundles);
    return branch;
  }

  async #follow(branch: Branch): Promise<void> {
    await fetchBranch(this.#board, branch, this.#init.repository);
    await this.#moveLocalBranch(branch);
  }

  async #moveLocalBranch({ commit }: Branch): Promise<void> {
    const advice = await this.#init.localBranch.follow(commit);
    if (advice !== undefined) this.#notice(advice);
  }

  #notice(text: string): void {
    if (text !== this.#lastNotice) this.#init.onEvent({ type: 'notice', text });
    this.#lastNotice = text;
  }
}
