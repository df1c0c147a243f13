"""What a handler does with its place while it waits for other work, a stream's reader or offers."""

import asyncio
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from dataclasses import replace

from ..calls.outgoing import Request
from ..calls.place import Place
from ..protocol.trace_context import read_trace_id
from .scope import read_scope, waiting_in_scope

# A stream that stands still for so long may be part of a deadlock: its reader may wait for a third agent.
STALLED_STREAM_SECONDS = 5
# An item that has arrived reaches its reader within this time.
READY_SECONDS = 0.001


def _read_place() -> Place | None:
    return scope.place if (scope := read_scope()) else None


@asynccontextmanager
async def freeing_place(resumes: bool = True) -> AsyncIterator[None]:
    """Wraps a wait for other agents or a person."""
    # The wait includes the time to regain the place, which is not the handler's own.
    with waiting_in_scope():
        if (place := _read_place()) is not None:
            place.begin_wait()
        try:
            yield
        finally:
            if place is not None:
                await place.end_wait(resumes)


@asynccontextmanager
async def lending_to_listeners() -> AsyncIterator[None]:
    """Wraps a broadcast. Its listeners continue the handler's trace."""
    scope = read_scope()
    if scope is None or scope.place is None:
        yield
        return
    with scope.place.lending(read_trace_id(scope.traceparent) or ""):
        async with freeing_place():
            yield


@asynccontextmanager
async def lending_to_reader(reader: str) -> AsyncIterator[None]:
    """Wraps a stream's wait for its reader, which may wait for another skill that shares the handler's places."""
    place = _read_place()
    if place is None:
        yield
        return

    place.limiter.paused_count += 1
    try:
        if not place.limiter.is_shared:
            yield
            return
        with place.lending(reader, STALLED_STREAM_SECONDS):
            async with freeing_place():
                yield
    finally:
        place.limiter.paused_count -= 1


@asynccontextmanager
async def freeing_place_for(request: Request) -> AsyncIterator[Request]:
    """Frees the place during a call. Under a limit that the program has given, a stream's loop body regains it."""
    if read_scope() is None:
        yield request
        return

    place = _read_place()
    on_item = request.on_item
    if on_item is None or place is None or not place.limiter.is_chosen:
        async with freeing_place():
            yield request
        return

    loop_place = _LoopPlace(place)

    async def take(item: object) -> None:
        await loop_place.regain()
        await on_item(item)
        loop_place.free_soon()

    loop_place.free()
    try:
        with waiting_in_scope():
            yield replace(request, on_item=take)
    finally:
        await loop_place.regain()


class _LoopPlace:
    """A loop keeps its place while items are ready. Otherwise all loops would take turns, and all would end late."""

    def __init__(self, place: Place) -> None:
        self._place = place
        self._is_free = False
        self._timer: asyncio.TimerHandle | None = None

    def free(self) -> None:
        self._is_free = True
        self._place.begin_wait()

    def free_soon(self) -> None:
        self._timer = asyncio.get_running_loop().call_later(READY_SECONDS, self.free)

    async def regain(self) -> None:
        if self._timer is not None:
            self._timer.cancel()
        if self._is_free:
            self._is_free = False
            await self._place.end_wait()
