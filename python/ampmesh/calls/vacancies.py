"""The idle side of `Overflow`: offers a worker's free places to the replicas that have a queue. It holds no place."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass

from ..protocol.auction.forms import read_number
from ..protocol.wire import Message
from .limiter import PlaceCounts, Refusal

# How long a request waits for a free place. It ends before its caller's first probe is due.
REQUEST_SECONDS = 0.7
# A place is not offered twice within this time. Any work may still take it.
OFFER_SECONDS = 0.5
PLACES_PER_OFFER_MAX = 64
# Work that fails at once has failed within this time.
QUICK_FAILURE_SECONDS = 0.05


@dataclass(eq=False)
class _OpenRequest:
    sender: str
    since: float
    """When the request's oldest work began to wait."""
    count: int
    offered: asyncio.Future[int]


@dataclass(frozen=True)
class _Offer:
    to: str
    until: float


class Vacancies:
    """`is_closed` holds while the worker stops or fails.

    A worker that fails quickly would otherwise attract all work.
    """

    def __init__(self, terms: str | None, describe: Callable[[], PlaceCounts], is_closed: Callable[[], bool]) -> None:
        self._terms = terms
        self._describe = describe
        self._is_closed = is_closed
        self._started_count = 0
        self._requests: list[_OpenRequest] = []
        self._offers: list[_Offer] = []
        """One entry for each offered place whose work has not arrived."""

    async def answer(self, sender: str, request: Message) -> Message:
        """Replies as soon as a place is free, and at the latest after `REQUEST_SECONDS`."""
        if request.get("terms") != self._terms:
            raise Refusal("invalid", "its version of the skill differs")
        count = int(read_number(request, "count"))

        offered_count = 0
        if count == 0:
            self._offers = [offer for offer in self._offers if offer.to != sender]
        elif not self._is_closed():
            offered_count = await self._await_places(sender, count, read_number(request, "waitedMs") / 1000)
        self.note_free()

        # Any reply says that this replica stays, so a stopping worker relies on it.
        if self._is_closed():
            raise Refusal("overloaded", "it takes no work of others")
        places = self._describe()
        return {"count": offered_count, "queuedCount": places.queued_count, "usualMs": places.usual_ms}

    async def _await_places(self, sender: str, count: int, waited: float) -> int:
        request = _OpenRequest(sender, time.monotonic() - waited, count, asyncio.get_running_loop().create_future())
        self._requests.append(request)
        try:
            self.note_free()
            if not request.offered.done():
                await asyncio.wait([request.offered], timeout=REQUEST_SECONDS)
            return request.offered.result() if request.offered.done() else 0
        finally:
            self._requests.remove(request)

    def note_start(self) -> None:
        """Counts a start, and uses up one offer. Call this when work has taken a place."""
        self._started_count += 1
        if not self._offers:
            return
        del self._offers[0]
        if self._describe().free_count > 0:
            asyncio.get_running_loop().call_later(QUICK_FAILURE_SECONDS, self.note_free)

    def note_free(self) -> None:
        """Offers free places to the work that has waited longest. Call it when a place may have become free."""
        if not (requests := [pending for pending in self._requests if not pending.offered.done()]):
            return
        now = time.monotonic()
        self._offers = [offer for offer in self._offers if offer.until > now]
        # A new replica doubles its work step by step, so a broken one fails one call and not one for each place.
        free_count = min(self._describe().free_count, max(1, self._started_count))

        for request in sorted(requests, key=lambda request: request.since):
            count = min(request.count, free_count - len(self._offers), PLACES_PER_OFFER_MAX)
            if count <= 0:
                return
            self._offers += [_Offer(request.sender, now + OFFER_SECONDS)] * count
            request.offered.set_result(count)
