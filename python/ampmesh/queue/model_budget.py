"""A shared model's spent budget is no fault of a task. `client/queue/model-budget.ts` does the same."""

from ..calls.error_origin import is_repetition
from ..calls.failure_cause import cause_of

# An owner can raise a budget at any time, so the worker tries again after this pause, not at the end of the period.
BUDGET_PAUSE_SECONDS = 60


def is_common_budget_spent(error: BaseException) -> bool:
    """Whether the common budget of a shared model, or its provider's account, has refused a call."""
    # A stored failure stays, also when the budget has returned.
    return not is_repetition(error) and (cause_of(error) or {}).get("isCommon") is True
