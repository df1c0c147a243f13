"""Work waits in its worker's queue, and moves only to a replica that is idle.

This is the busy side, and `vacancies.py` is the idle side. `client/calls/overflow.ts` follows the same rules.
"""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from itertools import islice
from typing import Any

from ..define.directory import Replica
from ..protocol.auction.forms import read_number
from ..protocol.moves import VACANCY_SKILL, MoveScope
from ..protocol.wire import AmpError
from .failover import call_replicas, draw_past_time, failure_of
from .limiter import PlaceCounts
from .outgoing import OutgoingCalls, Request
from .vacancies import REQUEST_SECONDS, Vacancies

# A shorter wait costs no message.
FIRST_ASK_SECONDS = 0.01
REPLY_SECONDS = 3 * REQUEST_SECONDS
# The pause after a replica has refused a request, or has not answered it.
REFUSED_SECONDS = 5
# Open requests beyond one for each piece of waiting work.
SPARE_REQUEST_COUNT = 3
REQUESTS_MAX = 64
# Short work moves in batches of about this duration.
BATCH_MS = 500
# Durations are noisy, so only a replica that is this many times slower is passed over.
SLOWDOWN_MAX = 3


@dataclass(frozen=True)
class OverflowInit:
    name: str
    """The same at all replicas."""
    terms: str | None
    describe: Callable[[], PlaceCounts]
    list_replicas: Callable[[], Awaitable[Mapping[str, bool]]]
    """By DID: whether the replica is an instance of the same agent."""
    is_failing: Callable[[], bool]
    is_retiring: Callable[[], bool]
    """This agent has withdrawn the skill, so it takes no work and passes its queue on."""


@dataclass(frozen=True)
class MovableWork:
    sender: str | None
    """The agent that would send it again. An agent never calls itself."""
    scope: MoveScope


@dataclass(eq=False)
class _QueuedWork:
    work: MovableWork
    since: float
    move: Callable[[str], None]


@dataclass
class _KnownReplica:
    did: str
    is_instance: bool
    due_at: float
    """When the replica may be asked again."""
    is_asked: bool = False
    answered_at: float = -math.inf

    def may_take(self, work: MovableWork) -> bool:
        return self.did != work.sender and (work.scope == "any" or self.is_instance)


@dataclass(frozen=True)
class _Offer:
    count: int
    queued_count: int
    usual_ms: float


class Overflow:
    def __init__(self, outgoing: OutgoingCalls, init: OverflowInit) -> None:
        self._outgoing = outgoing
        self._init = init
        self._queue: dict[_QueuedWork, None] = {}
        self._replicas: dict[str, _KnownReplica] = {}
        self._request_count = 0
        self._timer: asyncio.TimerHandle | None = None
        self._review_at = math.inf
        self.vacancies = Vacancies(init.terms, init.describe, self._is_closed)

    def add(self, work: MovableWork, move: Callable[[str], None]) -> Callable[[], None]:
        """Notes work that has begun to wait. Call the result as it leaves the queue, so started work never moves."""
        queued = _QueuedWork(work, time.monotonic(), move)
        self._queue[queued] = None
        self._review_in(FIRST_ASK_SECONDS)
        return lambda: self._queue.pop(queued, None)

    def find_successor(self, work: MovableWork) -> str | None:
        """Returns a replica that may take the work, and that has just answered, so it is not stopping."""
        since = time.monotonic() - REPLY_SECONDS
        answering = [other for other in self._replicas.values() if other.answered_at > since and other.may_take(work)]
        return max(answering, key=lambda replica: replica.answered_at).did if answering else None

    def _is_closed(self) -> bool:
        workload = self._outgoing.connection.workload
        return workload.draining.is_set() or self._init.is_retiring() or self._init.is_failing()

    @property
    def _waited_ms(self) -> int:
        oldest = next(iter(self._queue), None)
        return 0 if oldest is None else round(1000 * (time.monotonic() - oldest.since))

    def _review_in(self, seconds: float) -> None:
        if time.monotonic() + seconds >= self._review_at or not self._queue:
            return
        if self._timer is not None:
            self._timer.cancel()

        connection = self._outgoing.connection
        self._review_at = time.monotonic() + seconds
        self._timer = connection.loop.call_later(seconds, self._start_review)

    def _start_review(self) -> None:
        if self._queue:
            self._outgoing.connection.spawn(self._review())
        else:
            self._review_at = math.inf

    async def _review(self) -> None:
        """Looks for other replicas. The review repeats while work waits, because no event announces a new replica."""
        is_due = self._waited_ms >= 1000 * FIRST_ASK_SECONDS
        if is_due:
            await self._refresh_replicas()
        self._review_at = math.inf
        self._review_in(REQUEST_SECONDS if is_due else FIRST_ASK_SECONDS)
        if not is_due or not self._queue:
            return

        now = time.monotonic()
        due = [other for other in self._replicas.values() if not other.is_asked and other.due_at <= now]
        wanted_count = min(REQUESTS_MAX, len(self._queue) + SPARE_REQUEST_COUNT) - self._request_count
        for replica in sorted(due, key=lambda replica: replica.due_at)[: max(0, wanted_count)]:
            replica.is_asked = True
            self._request_count += 1
            self._outgoing.connection.spawn(self._ask(replica))

    async def _refresh_replicas(self) -> None:
        try:
            listed = await self._init.list_replicas()
        except AmpError:
            # Without its node, the worker moves nothing, and the work stays in its queue.
            listed = {}

        # A new replica gets a random due time, so that the workers do not all ask the same replicas first.
        self._replicas = {
            did: self._replicas.get(did) or _KnownReplica(did, is_instance, draw_past_time())
            for did, is_instance in listed.items()
        }

    async def _ask(self, replica: _KnownReplica) -> None:
        try:
            offer = await self._send(replica, max(1, len(self._queue)))
        finally:
            replica.is_asked = False
            self._request_count -= 1

        now = time.monotonic()
        replica.due_at = now + (REFUSED_SECONDS if offer is None else 0)
        replica.answered_at = -math.inf if offer is None else now
        moved_count = 0 if offer is None else self._accept(replica, offer)

        if offer is not None and offer.count > 0 and moved_count == 0:
            if self._queue:
                replica.due_at = now + REQUEST_SECONDS
            self._outgoing.connection.spawn(self._send(replica, 0))
        self._review_in(FIRST_ASK_SECONDS)

    async def _send(self, replica: _KnownReplica, count: int) -> _Offer | None:
        """Returns `None` if the replica refuses, or does not answer. A `count` of 0 returns an unused offer."""
        terms = {} if self._init.terms is None else {"terms": self._init.terms}
        value = {"count": count, "waitedMs": self._waited_ms, **terms}
        request = Request(f"{VACANCY_SKILL}{self._init.name}", value, REPLY_SECONDS, {}, is_idempotent=True)
        request.waits = False

        async def list_replicas(is_retry: bool) -> list[Replica]:
            return [Replica(replica.did, replica.did, {})]

        async def refuse_mail(*_: object) -> Any:
            raise failure_of(replica.did, request.skill, {"kind": "unsupported", "message": "it takes only mail"})

        try:
            _, reply = await call_replicas(
                self._outgoing.connection, self._outgoing, request, list_replicas, refuse_mail, lambda *_: None
            )
            counts = [int(read_number(reply, name)) for name in ("count", "queuedCount")]
            return _Offer(counts[0], counts[1], read_number(reply, "usualMs"))
        except AmpError:
            return None

    def _accept(self, replica: _KnownReplica, offer: _Offer) -> int:
        """Moves the work that the offer has room for, and returns its count."""
        places = self._init.describe()
        if offer.usual_ms > SLOWDOWN_MAX * (places.wait_ms + places.usual_ms):
            return 0

        fitting = (waiter for waiter in self._queue if replica.may_take(waiter.work))
        if self._init.is_retiring():
            # A retiring agent passes on all work that would have no more work ahead of it at the other replica.
            chosen = list(islice(fitting, offer.queued_count, None))
        else:
            chosen = list(islice(fitting, self._count_batch(offer)))

        for queued in chosen:
            self._queue.pop(queued, None)
            queued.move(replica.did)
        return len(chosen)

    def _count_batch(self, offer: _Offer) -> int:
        """A replica that has not yet ended any work gets no batch, because it may be broken."""
        fair_share = len(self._queue) / (len(self._replicas) + 1)
        quick_count = offer.count * BATCH_MS / (offer.usual_ms or math.inf)
        return max(offer.count, math.floor(min(fair_share, quick_count)))
