"""A shared model's spent budget is no fault of a task. `client/queue/model-budget.ts` does the same."""

import re

from ..calls.error_origin import is_repetition, list_causes

# Its owner can raise a budget at any time, so the worker does not wait for the end of the period.
BUDGET_PAUSE_SECONDS = 60
# Only the text of a refusal survives the libraries of LLMs, nested calls and a program's output.
REFUSAL = re.compile(r"AMP-2703\W+The common budget")


def is_common_budget_spent(error: BaseException) -> bool:
    """Whether the budget that all callers of a shared model have together has refused a call."""
    # A stored failure stays, also when the budget has returned.
    return not is_repetition(error) and any(REFUSAL.search(str(one)) for one in list_causes(error))
