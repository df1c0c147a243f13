/**
 * Runs one piece of work until it finishes, is cancelled, reaches its deadline, or would exceed its budget. In the last
 * case it returns the partial result, marked as incomplete.
 */
import type { MessageId } from '../../protocol/brand.ts';
import {
  type Amount,
  addAmounts,
  amountMax,
  type Ceiling,
  fitsCeiling,
  mapAmount,
  nothing,
  subtractAmounts,
} from '../../protocol/budget/amount.ts';
import { AmpError } from '../../protocol/errors.ts';
import { reasonOf, type TeamContent } from '../connection/index.ts';

export interface WorkBudget {
  left(): Amount;
  /**
   * Charges an amount to a task. Returns false if it would exceed the grant; then this and all later charges are
   * refused.
   */
  spend(task: MessageId, amount: Amount): boolean;
  /** Returns a task's spending so far, including its nested teams. */
  spentOn(task: MessageId): Amount;
  /** If true, working time counts against the budget and ends the work when it is used up. */
  readonly isTimed: boolean;
}

/** The controls available to a work function. */
export interface WorkHand {
  /** Aborted when the work is taken away, and when its time or its budget is used up. */
  readonly signal: AbortSignal;
  /** Returns the remaining budget. */
  left(): Amount;
  /**
   * Charges the budget. Call it before using the resources.
   * @throws AmpError AMP-1810 if it would exceed the grant. The work then stops, and the last `keep` value is
   * submitted.
   */
  spend(amount: Partial<Amount>): void;
  /** Saves a partial result, which is submitted as incomplete if the budget runs out. */
  keep(content: TeamContent): void;
}

export interface WorkResult {
  readonly content: TeamContent;
  readonly complete: boolean;
  /** Why it is not complete. */
  readonly reason?: string;
  readonly spent: Amount;
}

export type WorkEnd = WorkResult | { readonly reason: string; readonly spent: Amount };

export interface RunningWork {
  stop(reason: string): void;
}

export interface RunWorkInit {
  readonly task: MessageId;
  readonly budget: WorkBudget;
  /** Integer Unix ms. */
  readonly deadlineAt?: number | undefined;
  /** Called once, never before `runWork` has returned. */
  readonly onEnd: (end: WorkEnd) => void;
}

export const overBudget = 'over-budget';
/** The failure reason of work that ran out of time. */
export const deadlineReason = 'deadline';
/** The failure reason of work with side effects that a restart interrupted. */
export const unknownOutcomeReason =
  'was interrupted by a restart. The outcome is unknown, so the task was not run again.';
/** The notice of a worker that repeats a task after a restart. */
export const repeatedTaskNotice = 'was interrupted by a restart, and runs the task again';
/** Ends the text of an LLM that was stopped by its length limit or its budget. */
export const truncationNote =
  '(The text breaks off here: the model reached its limit of length, or the budget.)';
/** The longest delay of the platform's timers, ms. */
const delayMsMax = 2 ** 31 - 1;

export function runWork(
  { task, budget, deadlineAt, onEnd }: RunWorkInit,
  work: (hand: WorkHand) => Promise<TeamContent> | TeamContent,
): RunningWork {
  const abort = new AbortController();
  const startedAtMs = Date.now();
  let kept: TeamContent = '';
  let isExhausted = false;
  let isOver = false;

  function exhaust(): AmpError {
    isExhausted = true;
    const error = new AmpError('AMP-1810', 'The work would exceed its budget.', { left: budget.left() });
    abort.abort(error);
    return error;
  }

  const hand: WorkHand = {
    signal: abort.signal,
    left: () => budget.left(),
    spend(part) {
      const amount = { ...nothing, ...part };
      // An exhausted ledger accepts no more charges, so charge the elapsed time first.
      if (!fitsCeiling(amount, budget.left())) settleTime();
      if (isExhausted || !budget.spend(task, amount)) throw exhaust();
    },
    keep(content) {
      kept = content;
    },
  };

  const leftMs = Math.max(0, (deadlineAt ?? Number.POSITIVE_INFINITY) - Date.now());
  const timers = [
    budget.isTimed ? setTimeout(exhaust, budget.left().timeMs) : undefined,
    leftMs < delayMsMax ? setTimeout(() => stop(deadlineReason), leftMs) : undefined,
  ];

  function end(how: { readonly content: TeamContent } | { readonly error: unknown }): void {
    if (isOver) return;
    isOver = true;
    for (const timer of timers) clearTimeout(timer);
    const spent = settleTime();
    if (isExhausted) onEnd({ content: kept, complete: false, reason: overBudget, spent });
    else if ('content' in how) onEnd({ content: how.content, complete: true, spent });
    else onEnd({ reason: reasonOf(how.error), spent });
  }

  async function run(): Promise<void> {
    try {
      // Reported in the very turn in which it is done: a program that stops then has not lost it.
      end({ content: await work(hand) });
    } catch (error) {
      queueMicrotask(() => end({ error }));
    }
  }

  /** Charges the elapsed time, minus the time already charged for nested teams. */
  function settleTime(): Amount {
    if (budget.isTimed) {
      const booked = budget.spentOn(task).timeMs;
      const timeMs = Math.max(0, Math.min(Date.now() - startedAtMs - booked, budget.left().timeMs));
      budget.spend(task, { ...nothing, timeMs });
    }
    return budget.spentOn(task);
  }

  function stop(reason: string): void {
    abort.abort(new Error(reason));
  }

  // The work may not listen to its signal: then its late answer is dropped.
  abort.signal.addEventListener('abort', () => queueMicrotask(() => end({ error: abort.signal.reason })));
  void run();
  return { stop };
}

/** Creates an in-memory budget for one task. It does not track time, which the deadline limits. */
export function openGrant(granted: Ceiling): WorkBudget {
  let left = mapAmount((kind) => granted[kind] ?? amountMax);
  let spent = nothing;
  return {
    left: () => left,
    spend(_task, amount) {
      if (!fitsCeiling(amount, left)) return false;
      left = subtractAmounts(left, amount);
      spent = addAmounts(spent, amount);
      return true;
    },
    spentOn: () => spent,
    isTimed: false,
  };
}
