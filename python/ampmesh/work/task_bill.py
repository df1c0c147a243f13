"""The account of one task, which its worker holds, as client/work/task-account.ts does.

The award's budget then limits the handler's LLM calls and all nested work, and outlives a requester that moves.
"""

from collections.abc import AsyncIterator, Callable, Mapping
from contextlib import AbstractAsyncContextManager, asynccontextmanager
from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ..protocol.account import AccountAddress
from ..protocol.request_terms import RequestTerms
from ..protocol.wire import CALL_MARK, Message, new_id

if TYPE_CHECKING:
    from ..thinking.account import Account

type OpenAccount = Callable[[Mapping[str, Any], AccountAddress | None], AbstractAsyncContextManager["Account"]]

OVER_BUDGET = "over-budget"
MICROS_PER_UNIT = 1_000_000


class TaskBill:
    def __init__(self, award: Message, name: str, is_metered: bool) -> None:
        """A handler that is not metered may call LLMs without a report."""
        self._name = name
        self._budget = read_budget(award)
        self._is_metered = is_metered
        self._account: Account | None = None

    @property
    def has_refused(self) -> bool:
        """Whether this budget, or an outer one, has refused an LLM call."""
        return self._account is not None and self._account.has_refused

    @asynccontextmanager
    async def charging(self, open_account: OpenAccount, terms: RequestTerms) -> AsyncIterator[RequestTerms]:
        """Yields the terms for the handler."""
        if self._budget is None:
            yield terms
            return

        async with open_account(self._budget, terms.account) as account:
            self._account = account
            try:
                yield replace(terms, account=account.address)
            finally:
                if not self._is_metered:
                    account.unmetered.add(self._name)
                elif terms.account is not None:
                    # The requester takes a worker that has never reported for unknown.
                    await account.answer(
                        {"account": account.id, "step": "end", "thought": new_id(), "name": self._name}
                    )

    def describe(self, shortfall: str | None = None) -> Message:
        """The marks of a result."""
        if self._account is None:
            return {}

        spent = self._account.spent
        usage = self._account.usage
        amount = {"tokens": round(spent["tokens"]), "moneyMicros": round(MICROS_PER_UNIT * spent["cost"]), "timeMs": 0}
        if usage is None or not usage.unknown:
            amount["calls"] = round(spent["calls"])
        return {
            "work": {"spent": amount, "complete": shortfall is None, **({"reason": shortfall} if shortfall else {})}
        }

    def as_budget(self) -> Message | None:
        """The field `spent` of a failure."""
        if self._account is None:
            return None
        spent = self._account.spent
        return {"tokens": round(spent["tokens"]), "money": {"amount": spent["cost"], "currency": "XXX"}}


def read_budget(award: Message) -> dict[str, Any] | None:
    """A call by mail has no budget of its own, and reports to its caller's account."""
    facts = award.get("ext", {}).get(CALL_MARK)
    if "budget" not in award and facts is not None:
        return None

    budget = award.get("budget", {})
    calls = facts.get("callsMax") if isinstance(facts, dict) else None
    limits = {"tokens": budget.get("tokens"), "cost": budget.get("money", {}).get("amount"), "calls": calls}
    return {kind: limit for kind, limit in limits.items() if isinstance(limit, int | float)}
