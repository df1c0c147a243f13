"""The account of one input of a batch, within a lease of the batch's budget, as in client/thinking/tab.ts."""

from collections.abc import Awaitable, Callable, Mapping
from typing import Literal

from ..connection.connection import Connection
from ..protocol.grants import ROUNDING, SIZE_KINDS, SMALLEST_CALL, UNKNOWN_CALL, Amounts
from ..protocol.wire import Message
from .account import Account
from .thinking import KINDS


class Tab:
    def __init__(
        self,
        connection: Connection,
        lease: Message | None,
        request_lease: Callable[[Message], Awaitable[Message | str]],
        news: Message,
    ) -> None:
        """`news` learns whether the models' services work. `request_lease` never raises."""
        self._connection = connection
        self._lease = lease
        self._request_lease = request_lease
        self._news = news
        self._unstated: set[str] = set()
        self._largest_call: dict[str, float] = {}
        self._state: Literal["open", "asking", "away"] = "open"
        """With "away", no runner has answered."""
        self._last_kinds: set[str] = set()
        """The kinds in which the ceiling is all that the budget has left."""
        self._owes_report = False
        self._serial = 0
        self._is_closed = False
        self.account = Account(connection, {}, None, None, self)

    @property
    def ceiling(self) -> Amounts:
        return self._lease["ceiling"] if self._lease else {}

    @property
    def usual_call(self) -> Amounts | None:
        """What a call counts as if nobody can cap its size."""
        if self._lease is None or self.ceiling.keys().isdisjoint(SIZE_KINDS):
            return None
        size = _max_amounts(self._lease.get("callSize", {}), self._largest_call)
        return {"cost": 0, **size, "promptTokens": size["tokens"]} if "tokens" in size else UNKNOWN_CALL

    @property
    def report(self) -> Message:
        account = self.account
        if (bill := account.bill) is None and not account.has_refused:
            return {}

        report = {"gone": account.gone, "hasRefused": account.has_refused, "unstated": sorted(self._unstated)}
        return report | {name: part for name, part in {"bill": bill, "callSize": self._largest_call}.items() if part}

    def judge(self, demand: Amounts | None) -> str:
        """Whether the ceiling is high enough for one more LLM call. If it is not, this raises it."""
        if self._lease is None:
            return "open"
        # The runner would answer `held` at once, again and again. The next ask learns that the account has closed.
        if self._is_closed:
            return "wait"

        wanted = demand or self.usual_call or {}
        needs = {kind: used + max(SMALLEST_CALL[kind], wanted.get(kind, 0)) for kind, used in self.account.uses.items()}
        if not (lacks := self._list_lacks(needs)):
            return "open"

        if lacks <= self._last_kinds:
            # The account waits for its running calls, and gives the rest to a call that can be capped.
            may_fit = demand is not None or wanted is UNKNOWN_CALL or self.account.is_calling
            return "open" if may_fit else "used-up"
        if self._state == "away":
            self._state = "open"
            return "wait"
        if self._state == "open":
            self._request(needs)
        return "held"

    def note(self, report: Message, added: Amounts) -> None:
        self._unstated.update(kind for kind in SIZE_KINDS if kind in (report.get("unstated") or ()))
        if isinstance(outage := report.get("outage"), str):
            self._news["outage"] = outage[:1000]

        if added["calls"] > 0 and added["tokens"] > 0:
            self._news["isAccepted"] = True
            size = {kind: added[kind] / added["calls"] for kind in SIZE_KINDS}
            self._largest_call = _max_amounts(self._largest_call, size)

        is_call_over = added["calls"] > 0 or report["step"] in ("end", "failed")
        if self._lease and self._lease.get("isTight") and is_call_over:
            self.give_back()

    def give_back(self) -> None:
        """Returns the part of the lease that no running LLM call holds."""
        if self._lease is None or self._is_closed:
            return

        uses = self.account.uses
        if self._state == "asking":
            self._owes_report = True
        elif any(amount > uses[kind] for kind, amount in self.ceiling.items()):
            self._request(None)

    def close(self) -> Message:
        self._is_closed = True
        self.account.close("closed")
        return self.report

    def _list_lacks(self, needs: Amounts) -> set[str]:
        """The kinds in which the ceiling is too low."""
        return {kind for kind, amount in self.ceiling.items() if needs.get(kind, 0) > amount + ROUNDING}

    def _request(self, needs: Amounts | None) -> None:
        uses = self.account.uses
        self._lease = {**(self._lease or {}), "ceiling": {kind: uses[kind] for kind in self.ceiling}}
        self._state = "asking"
        self._last_kinds = set()
        self._owes_report = False
        self._serial += 1

        request = {"serial": self._serial, "uses": uses, "report": self.report, **({"needs": needs} if needs else {})}
        self._connection.spawn(self._await_lease(request, needs))

    async def _await_lease(self, request: Message, needs: Amounts | None) -> None:
        answer = await self._request_lease(request)
        if isinstance(answer, str):
            self._state = "away" if answer == "wait" and needs else "open"
        else:
            self._lease = answer
            self._state = "open"
            self._last_kinds = self._list_lacks(needs or {})

        # A call that waits takes the lease, and gives it back at its own end.
        if self._owes_report and needs is None:
            self.give_back()
        self.account.wake()


def _max_amounts(a: Mapping[str, float], b: Mapping[str, float]) -> dict[str, float]:
    return {kind: max(a.get(kind, 0), b.get(kind, 0)) for kind in KINDS if kind in a or kind in b}
