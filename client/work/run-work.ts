/**
 * Runs one piece of work until it finishes, is cancelled, reaches its deadline, or would exceed its budget. In the last
 * case it returns the partial result, marked as incomplete.
 */

import { type Amount, nothing } from '../../protocol/budget/amount.ts';
import type { Spending } from '../../protocol/budget/spending.ts';
import { causeOf, type FailureCause } from '../../protocol/calls/index.ts';
import { AmpError } from '../../protocol/errors.ts';
import { reasonOf, type TeamContent } from '../connection/index.ts';
import type { TaskAccount } from './task-account.ts';

/** The controls available to a work function. */
export interface WorkHand {
  /** Aborted when the work is taken away, and when its time or its budget is used up. */
  readonly signal: AbortSignal;
  /** Returns the remaining budget. */
  left(): Amount;
  /**
   * Charges the budget. Call it before using the resources.
   * @throws AmpError AMP-1810 if it would exceed the budget. The work then stops, and the last `keep` value is
   * submitted.
   */
  spend(amount: Partial<Amount>): void;
  /** Saves a partial result, which is submitted as incomplete if the budget runs out. */
  keep(content: TeamContent): void;
  /** @internal Counts what the work has spent before a restart. */
  readonly resume?: (spent: Spending) => void;
}

export interface WorkResult {
  readonly content: TeamContent;
  readonly complete: boolean;
  /** Why the result is not complete. */
  readonly reason?: string;
}

export type WorkEnd = WorkResult | { readonly reason: string; readonly cause?: FailureCause | undefined };

export interface RunningWork {
  readonly signal: AbortSignal;
  /** Work that ignores its signal has ended too, and its late result is dropped. */
  readonly ended: Promise<WorkEnd>;
  stop(reason: string): void;
}

/** In the `ext` of a `failure`: its cause. */
export const causeMark = 'amp/cause';

export const overBudget = 'over-budget';
/** The failure reason of work that ran out of time. */
export const deadlineReason = 'deadline';
/** The failure reason of work with side effects that a restart interrupted. */
export const unknownOutcomeReason =
  'was interrupted by a restart. The outcome is unknown, so the task was not run again';
/** Workers differ in whether they end a reason with a full stop. */
export const isUnknownOutcome = (reason: unknown): boolean => String(reason).startsWith(unknownOutcomeReason);
/** The notice of a worker that repeats a task after a restart. */
export const repeatedTaskNotice = 'was interrupted by a restart, and runs the task again';
/** Ends the text of an LLM that was stopped by its length limit or its budget. */
export const truncationNote =
  '(The text breaks off here: the model reached its limit of length, or the budget.)';
/** The longest delay of the platform's timers, ms. */
const delayMsMax = 2 ** 31 - 1;

/** @param deadlineAt integer Unix ms */
export function runWork(
  account: TaskAccount,
  deadlineAt: number | undefined,
  work: (hand: WorkHand) => Promise<TeamContent> | TeamContent,
): RunningWork {
  const abort = new AbortController();
  const { signal } = abort;
  const ended = Promise.withResolvers<WorkEnd>();
  let kept: TeamContent = '';
  let isExhausted = false;

  const hand: WorkHand = {
    signal,
    left: () => account.left(),
    resume: (spent) => account.resume(spent),
    spend(part) {
      if (!isExhausted && account.spend({ ...nothing, ...part })) return;

      isExhausted = true;
      const error = new AmpError('AMP-1810', 'The work would exceed its budget.', { left: account.left() });
      abort.abort(error);
      throw error;
    },
    keep(content) {
      kept = content;
    },
  };

  const stop = (reason: string) => abort.abort(new Error(reason));
  const leftMs = Math.max(0, (deadlineAt ?? Number.POSITIVE_INFINITY) - Date.now());
  const timer = leftMs < delayMsMax ? setTimeout(stop, leftMs, deadlineReason) : undefined;

  function end(how: WorkEnd): void {
    clearTimeout(timer);
    ended.resolve(how);
  }

  function fail(error: unknown): void {
    const isOverBudget = isExhausted || (account.hasRefused && !signal.aborted);
    if (isOverBudget) end({ content: kept, complete: false, reason: overBudget });
    else end({ reason: reasonOf(error), cause: causeOf(error) });
  }

  async function run(): Promise<void> {
    try {
      end({ content: await work(hand), complete: true });
    } catch (error) {
      fail(error);
    }
  }

  signal.addEventListener('abort', () => fail(signal.reason));
  void run();
  return { signal, ended: ended.promise, stop };
}
