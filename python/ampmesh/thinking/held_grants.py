"""The grants that the running LLM calls of one account hold, as in client/thinking/held-grants.ts."""

import asyncio
import time
from collections import Counter
from collections.abc import Mapping

from ..protocol.grants import Amounts, estimate_unseen
from .reports import LEASE_SECONDS


class HeldGrants:
    def __init__(self, heard_at: Mapping[str, float]) -> None:
        self.unseen: Counter[str] = Counter()
        """The estimates for the calls that have stated no size."""
        self._heard_at = heard_at
        self._held: dict[str, tuple[Amounts, Amounts, float]] = {}
        """By thought: its demand, its grant, and since when it has that."""
        self._released = asyncio.Event()

    def list_grants(self) -> list[Amounts]:
        """Those of the thoughts that are still heard."""
        for thought in [*self._held]:
            if time.monotonic() > self._heard_at.get(thought, 0) + LEASE_SECONDS:
                self.release(thought, is_counted=False)
        return [grant for _, grant, _ in self._held.values()]

    def estimate(self, after_seconds: float) -> Amounts:
        """`unseen`, if all running calls were given up so long from now."""
        unseen = self.unseen.copy()
        for demand, grant, since in self._held.values():
            unseen.update(estimate_unseen(demand, grant, time.monotonic() + after_seconds - since))
        return unseen

    def hold(self, thought: str, demand: Amounts, grant: Amounts) -> None:
        self._held[thought] = (demand, grant, time.monotonic())

    def release(self, thought: str, is_counted: bool) -> None:
        """`is_counted` says that the call has stated its size, or was not made."""
        if (held := self._held.pop(thought, None)) is None:
            return

        demand, grant, since = held
        if not is_counted:
            self.unseen.update(estimate_unseen(demand, grant, time.monotonic() - since))
        self.wake()

    def wake(self) -> None:
        self._released.set()
        self._released = asyncio.Event()

    def release_all(self) -> None:
        for thought in [*self._held]:
            self.release(thought, is_counted=False)

    async def await_release(self, seconds: float) -> bool:
        """Returns whether a call has ended within that time."""
        try:
            await asyncio.wait_for(self._released.wait(), seconds)
        except TimeoutError:
            return False
        return True
