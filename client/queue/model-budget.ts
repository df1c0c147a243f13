/** A shared model's spent budget is no fault of a task. `python/ampmesh/queue/model_budget.py` does the same. */
import { causeOf, isRepetition } from '../../protocol/calls/index.ts';

/** Its owner can raise a budget at any time, so the worker does not wait for the end of the period. */
export const budgetPauseMs = 60_000;

/** Whether the budget that all callers of a shared model have together, or its provider's account, has refused a call. */
export function isCommonBudgetSpent(error: unknown): boolean {
  // A stored failure stays, also when the budget has returned.
  return !isRepetition(error) && causeOf(error)?.isCommon === true;
}
