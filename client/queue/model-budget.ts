/** A shared model's spent budget is no fault of a task. `python/ampmesh/queue/model_budget.py` does the same. */
import { isRepetition, listCauses } from '../../protocol/calls/index.ts';

/** Its owner can raise a budget at any time, so the worker does not wait for the end of the period. */
export const budgetPauseMs = 60_000;

/** Only the text of a refusal survives the libraries of LLMs, nested calls and a program's output. */
const refusal = /AMP-2703\W+The common budget/;

/** Whether the budget that all callers of a shared model have together has refused a call. */
export function isCommonBudgetSpent(error: unknown): boolean {
  // A stored failure stays, also when the budget has returned.
  return !isRepetition(error) && listCauses(error).some(({ message }) => refusal.test(message));
}
