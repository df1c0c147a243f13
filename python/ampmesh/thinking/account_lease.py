"""Keeps an account in a ledger at the keepers, as client/thinking/account-lease.ts does."""

import asyncio
from collections.abc import Awaitable, Callable, Coroutine, Mapping
from typing import Any

from ..protocol.grants import SIZE_KINDS, Amounts
from ..protocol.wire import Message
from .thinking import KINDS

SendRequest = Callable[[Message], Awaitable[Message | None]]
"""Returns the slice, or `None` if another attempt has the task."""
ReadSums = Callable[[], tuple[Amounts, int, Amounts]]
"""What is spent with the number of the running calls, that number, and the size of the calls that have stated none."""


class AccountLease:
    def __init__(
        self, send: SendRequest, budget: Mapping[str, Any], spawn: Callable[[Coroutine[Any, Any, Any]], Any]
    ) -> None:
        self.read_sums: ReadSums | None = None
        self._send = send
        self._budget = dict(budget)
        self._spawn = spawn
        self._lost: dict[str, float] = dict.fromkeys(KINDS, 0)
        """The calls that were running when an earlier attempt ended, and whose size nobody has reported since."""
        self._largest_call: dict[str, float] = {}
        self._serial = 0
        self._turn = asyncio.Lock()
        self._storing: asyncio.Future[bool] | None = None
        self._is_due = False
        """`_storing` has not read the sums yet."""

    @property
    def forfeited(self) -> dict[str, float]:
        """What the lost calls count against the budget."""
        lost = self._lost
        return {kind: max(lost[kind], lost["calls"] * self._largest_call.get(kind, 0)) for kind in SIZE_KINDS}

    @property
    def usual_call(self) -> Amounts | None:
        """What a running call holds if nobody can cap its size."""
        if not self._largest_call or self._budget.keys().isdisjoint(SIZE_KINDS):
            return None
        return {**self._largest_call, "promptTokens": self._largest_call["tokens"]}

    async def adopt(self) -> dict[str, float] | None:
        """Returns what earlier attempts have spent, with the number of their lost calls."""
        stored = await self._send({"serial": 0, "limit": self._budget})
        if stored is None or stored["serial"] == 0:
            return None

        used = stored["used"]
        ceiling = stored["ceiling"]
        self._serial = stored["serial"]
        self._lost = {kind: max(0, ceiling.get(kind, 0) - used.get(kind, 0)) for kind in KINDS}
        self._note_size(used)
        return {**used, "calls": ceiling.get("calls", 0)}

    def forfeit(self, size: Amounts) -> None:
        """Counts a size, or calls of unknown size, that an earlier attempt may have spent without a record."""
        self._lost = {kind: amount + size.get(kind, 0) for kind, amount in self._lost.items()}

    def secure(self) -> Awaitable[bool]:
        """Returns whether the keepers have the present sums. Without a budget, they learn only that calls were made."""
        if self._storing is None or (self._budget and not self._is_due):
            self._is_due = True
            self._storing = self._spawn(self._store())
        return asyncio.shield(self._storing)

    def note(self, added: Amounts, is_adopted: bool) -> None:
        """`is_adopted` says that an earlier attempt has admitted the call whose size this adds."""
        if is_adopted and (count := self._lost["calls"]) > 0:
            self._lost = {kind: amount * (count - 1) / count for kind, amount in self._lost.items()}

        self._note_size(added)
        if self._budget:
            self.secure()

    def _note_size(self, spent: Amounts) -> None:
        if spent.get("calls") and spent.get("tokens"):
            size = {kind: spent.get(kind, 0) / spent["calls"] for kind in SIZE_KINDS}
            self._largest_call = {kind: max(size[kind], self._largest_call.get(kind, 0)) for kind in SIZE_KINDS}

    async def _store(self) -> bool:
        async with self._turn:
            self._is_due = False
            assert self.read_sums is not None
            spent, calling_count, unseen = self.read_sums()
            used = {**spent, "calls": max(0, spent["calls"] - calling_count - self._lost["calls"])}
            uses = {kind: spent[kind] + unseen.get(kind, 0) + self.forfeited.get(kind, 0) for kind in KINDS}

            self._serial += 1
            request = {"serial": self._serial, "limit": self._budget, "used": used, "uses": uses}
            return await self._send(request) is not None
