"""Gives a handler the outcomes of its steps in their recorded order, like client/define/journal/step-order.ts."""

import asyncio
import contextvars
import math
from collections.abc import Callable
from contextlib import suppress

from ...protocol.wire import Message, now_ms

# A wrong guess stops the call, so the code has this long to reach its next step.
STOP_STALL_SECONDS = 10
# Half of the default deadline.
STALL_SECONDS_MAX = 30
# Each task between a step and its handler takes about two turns of the event loop.
SETTLE_TURNS_MAX = 50

Waiters = list[tuple[float, asyncio.Future[None]]]


class StepOrder:
    def __init__(
        self,
        recorded: dict[str, Message],
        stall_seconds: float,
        on_stall: Callable[[Message], bool],
        is_guarded: Callable[[str], bool],
    ) -> None:
        """`on_stall` gets a step that the code has not reached in time, and returns whether to continue without it."""
        self.unreached = dict(recorded)
        self.guarded = {id: note for id, note in recorded.items() if is_guarded(id)}
        """The unreached steps before which no new effect may begin."""
        self.delivered = 0
        """The `order` of the last outcome that the code got."""
        self.delivered_at = now_ms()
        self._stall_seconds = stall_seconds
        self._on_stall = on_stall
        self._pending = {note["order"]: True for note in recorded.values() if "begins" not in note}
        """The outcomes that the code has yet to get, in order, and whether each is from an earlier attempt."""
        self._ready: dict[int, asyncio.Future[None]] = {}
        self._items: Waiters = []
        self._overdue: Waiters = []
        self._blocked: Waiters = []
        self._changed = asyncio.Event()
        self._reached = asyncio.Event()
        self._pump: asyncio.Future[None] | None = None
        self._has_stalled = False

    def reach(self, id: str) -> None:
        if self.unreached.pop(id, None):
            self.guarded.pop(id, None)
            self._reached.set()
        self._changed.set()

    def append(self, order: int) -> None:
        self._pending[order] = False

    def drop(self, order: int) -> None:
        """For an outcome that nobody waits for any more."""
        self._pending.pop(order, None)
        self._ready.pop(order, None)
        self._changed.set()

    async def await_turn(self, order: int) -> None:
        if order in self._pending:
            self._ready[order] = turn = self._open_wait()
            await turn

    async def await_delivery(self, order: int) -> None:
        """For a stream's item that came after the outcome `order`."""
        if self.delivered < order:
            await self._wait_in(self._items, order)

    async def await_overdue(self, ended_at: float) -> None:
        """Orders the waits that have ended while the call had no worker, by the time at which they did."""
        await self._wait_in(self._overdue, ended_at)

    async def await_replay(self) -> None:
        """Returns when the code has begun all recorded steps, or continues without them."""
        if self.unreached:
            await self._wait_in(self._blocked, 0)

    async def find_missed(self) -> Message | None:
        """Waits until the code has begun all guarded steps. Returns the first of them if it does not come."""
        while missing := next(iter(self.guarded.values()), None):
            self._reached.clear()
            try:
                await asyncio.wait_for(self._reached.wait(), _plan_stall(STOP_STALL_SECONDS, missing))
            except TimeoutError:
                return missing
        return None

    def close(self) -> None:
        for waiter in [*self._ready.values(), *(entry for _, entry in self._items + self._overdue + self._blocked)]:
            waiter.cancel()
        if self._pump is not None:
            self._pump.cancel()

    async def _wait_in(self, waiters: Waiters, rank: float) -> None:
        waiters.append((rank, turn := self._open_wait()))
        await turn

    def _open_wait(self) -> asyncio.Future[None]:
        self._changed.set()
        if self._pump is None or self._pump.done():
            # The pump gets an empty context, so that its timer does not count as one of the handler's.
            self._pump = contextvars.Context().run(asyncio.create_task, self._release_all())
        return asyncio.get_running_loop().create_future()

    async def _release_all(self) -> None:
        while self._ready or self._items or self._overdue or self._blocked:
            await _settle()
            self._changed.clear()
            if not self._release_next() and not await self._await_change():
                return

    def _release_next(self) -> bool:
        first = next(iter(self._pending), math.inf)
        if _release_first(self._items, first):
            return True

        if first in self._ready:
            self.delivered = int(first)
            self.delivered_at = now_ms()
            del self._pending[first]
            _release(self._ready.pop(self.delivered))
            return True

        is_stuck = self._has_stalled and not self._pending
        if self._blocked and (not self.unreached or is_stuck):
            return _release_first(self._blocked, math.inf)
        return not self._pending and _release_first(self._overdue, math.inf)

    async def _await_change(self) -> bool:
        """Returns false if the call stops."""
        first, is_recorded = next(iter(self._pending.items()), (0, True))
        has_waiters = self._ready or self._items or self._overdue or self._blocked
        if not is_recorded or not has_waiters:
            return await self._changed.wait()

        missing = next((record for record in self.unreached.values() if first in (0, record["order"])), {})
        seconds = _plan_stall(self._stall_seconds, missing)
        if not self._has_stalled:
            with suppress(asyncio.TimeoutError):
                return await asyncio.wait_for(self._changed.wait(), seconds)
        if self._changed.is_set():
            return True
        if missing and not self._on_stall(missing):
            return False

        self._has_stalled |= bool(missing)
        self.drop(first)
        return True


def _plan_stall(base_seconds: float, missing: Message) -> float:
    lead_ms: float = missing.get("leadMs", 0)
    return min(STALL_SECONDS_MAX, base_seconds + lead_ms / 500)


async def _settle() -> None:
    """Lets the handler act on the last outcome. Only the standard event loop shows when nothing else is ready."""
    for _ in range(SETTLE_TURNS_MAX):
        await asyncio.sleep(0)
        if not getattr(asyncio.get_running_loop(), "_ready", True):
            return


def _release(waiter: asyncio.Future[None]) -> None:
    if not waiter.done():
        waiter.set_result(None)


def _release_first(waiters: Waiters, limit: float) -> bool:
    waiters.sort(key=lambda waiter: waiter[0])
    if not waiters or waiters[0][0] >= limit:
        return False
    _release(waiters.pop(0)[1])
    return True
