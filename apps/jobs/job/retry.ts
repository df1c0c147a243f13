/** Bounded retries with growing delays. */

import { deadlineIn, readWorkScope, retryWhile } from '../../../client/internal.ts';
import { BudgetUsedUp } from './member/member-budget.ts';

/** Retries `attempt` with growing delays. An exhausted budget is not retried. */
export function withRetries<T>(
  signal: AbortSignal,
  attempt: () => Promise<T>,
  onFailure?: (error: unknown) => void,
): Promise<T> {
  const limits = { signal, deadlineAt: deadlineIn(readWorkScope()) };
  return retryWhile((error) => !(error instanceof BudgetUsedUp), limits, attempt, onFailure);
}

/** Returns the message of an error or any other thrown value. */
export function errorTextOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
