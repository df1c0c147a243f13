"""Flow control for a skill."""

import asyncio
import math
import time
from collections import defaultdict
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from itertools import chain
from typing import Protocol

from ..protocol.auction.assign_parts import UNKNOWN_TASK_MS
from ..protocol.wire import Message, now_ms
from .place_claim import Claim
from .turn_queue import TurnQueue

# The weight of the latest duration in the moving averages.
LATEST_WEIGHT = 0.2
# The share of a call's time that waiting and working may take. The rest is for the reply and for a wrong estimate.
SHARE_ON_ARRIVAL = 0.9
SHARE_AT_ITS_TURN = 0.95


class Refusal(Exception):
    """Raised before the work begins, so that the caller may try another replica."""

    def __init__(self, kind: str, message: str, to: str | None = None) -> None:
        super().__init__(message)
        self.kind = kind
        self.to = to
        """For the kind `moved`: the replica that the worker suggests."""


class UserRefusal(Refusal):
    """The request lacks the user that its skill needs, or has one that the skill does not believe."""

    def __init__(self, message: str) -> None:
        super().__init__("denied", message)


@dataclass(frozen=True)
class PlaceCounts:
    """The places as one of their skills finds them."""

    free_count: int
    queued_count: int
    wait_ms: float
    usual_ms: float


@dataclass(eq=False)
class Loan:
    """A concurrency slot that a waiting handler lends out. Only the borrower's calls of other skills may use it."""

    skill: str | None
    """The skill of the lending handler."""
    borrower: str | None
    """A caller, or the id of a trace. If `None`, the slot is lent to all callers."""
    admitted: set[str]
    """The callers that used the slot while it was lent to all.

    These callers may use the handler's later loans at once, because the reader of the handler's stream may be
    waiting for them again.
    """
    paused_at: float = math.inf
    """When the lending handler's stream began to wait for its reader."""

    def admits(self, skill: str | None, origins: tuple[str | None, ...]) -> bool:
        is_known = self.borrower in origins or not self.admitted.isdisjoint(origins)
        return skill != self.skill and (self.borrower is None or is_known)


class PlaceWatcher(Protocol):
    def note_start(self) -> None: ...
    def note_free(self) -> None: ...


@dataclass
class _Durations:
    """Moving averages, in seconds: how long work holds its place, and how long it takes."""

    held: float = 0
    took: float = 0

    def record(self, held: float, took: float, is_cut_short: bool) -> None:
        # Work that was cut short says only that it takes at least this long.
        if not is_cut_short or took > self.took:
            weight = LATEST_WEIGHT if self.took else 1
            self.took += weight * (took - self.took)
            self.held += weight * (held - self.held)


class Limiter:
    """A concurrency limit, a bounded queue in which callers take turns, and the refusal of work that would be late."""

    def __init__(self, concurrency: int, is_shared: bool = False, is_chosen: bool = True) -> None:
        self.concurrency = concurrency
        self.is_chosen = is_chosen
        """The program has given the limit, so it may rely on it. The default limit only admits new work."""
        self.paused_count = 0
        """The streams that wait for their readers."""
        self.loans: dict[object, list[Loan]] = {}
        """By the place that is lent."""
        self.is_shared = is_shared
        """Several skills may use its places."""
        self.watchers: list[PlaceWatcher] = []
        """Watchers learn when work takes a place, and when a place is free that nothing waits for."""
        self._queue: dict[asyncio.Future[None], Claim] = {}
        self._turns: TurnQueue[asyncio.Future[None]] = TurnQueue()
        # Handlers that have finished waiting. They go before the queue.
        self._resuming: dict[asyncio.Future[None], Claim] = {}
        self._on_left: dict[asyncio.Future[None], Callable[[], None]] = {}
        # Sums over the queue: its promised seconds, and by skill its tasks without a promise.
        self._queued_seconds = 0.0
        self._queued_counts: defaultdict[str | None, float] = defaultdict(float)
        # When each claim got its place.
        self._holders: dict[Claim, float] = {}
        self._usual = _Durations()
        self._usual_by_skill: defaultdict[str | None, _Durations] = defaultdict(_Durations)
        self._used_at = 0

    @property
    def is_full(self) -> bool:
        return len(self._holders) >= self.concurrency

    def is_full_for(self, skill: str | None, origins: tuple[str | None, ...] = ()) -> bool:
        return len(self._holders) + self._count_barred(skill, origins) >= self.concurrency

    def _count_barred(self, skill: str | None, origins: tuple[str | None, ...]) -> int:
        """The lent places that such work may not borrow."""
        return sum(not any(loan.admits(skill, origins) for loan in own) for own in self.loans.values())

    def usual_seconds_of(self, skill: str | None) -> float:
        """The usual duration of the skill's work, or 0 until some has ended."""
        return self._usual_by_skill[skill].took

    def _has_room(self, claim: Claim) -> bool:
        return not (self.is_full if claim.is_lender else self.is_full_for(claim.skill, claim.origins))

    async def resume(self, claim: Claim) -> None:
        """Takes a place for a handler that has waited for other work. It goes before the queue."""
        if self.is_chosen:
            await self.acquire(claim, is_resuming=True)
        else:
            self._holders[claim] = time.monotonic()

    async def acquire(self, claim: Claim, is_resuming: bool = False) -> None:
        if self._has_room(claim):
            self._holders[claim] = time.monotonic()
            return

        turn = asyncio.get_running_loop().create_future()
        (self._resuming if is_resuming else self._queue)[turn] = claim
        if not is_resuming:
            self._turns.add(claim.caller, turn)
        self._count(claim, 1)
        if claim.on_queued is not None:
            self._on_left[turn] = claim.on_queued(partial(self._refuse, turn))

        try:
            await turn
        except asyncio.CancelledError:
            self._dequeue(turn)
            self.release(claim)
            raise

    def _refuse(self, turn: asyncio.Future[None], refusal: Refusal) -> None:
        self._dequeue(turn)
        if not turn.done():
            turn.set_exception(refusal)

    def _dequeue(self, turn: asyncio.Future[None]) -> None:
        if claim := self._queue.pop(turn, None) or self._resuming.pop(turn, None):
            self._turns.delete(claim.caller, turn)
            self._count(claim, -1)
        if on_left := self._on_left.pop(turn, None):
            on_left()

    def release(self, claim: Claim) -> None:
        """Does nothing if the claim has no place."""
        self._holders.pop(claim, None)
        self.admit()

    def admit(self) -> None:
        """Gives free places to the work that waits."""
        while not self.is_full:
            turn = next((turn for turn, claim in self._resuming.items() if self._has_room(claim)), None)
            turn = turn or self._turns.take(lambda queued: self._has_room(self._queue[queued]))
            if turn is None:
                for watcher in self.watchers:
                    watcher.note_free()
                return

            self._grant(turn, self._resuming.get(turn) or self._queue[turn])

    def _grant(self, turn: asyncio.Future[None], claim: Claim) -> None:
        self._dequeue(turn)
        if not turn.done():
            self._holders[claim] = time.monotonic()
            turn.set_result(None)

    def _count(self, claim: Claim, sign: int) -> None:
        if claim.time_ms is None:
            self._queued_counts[claim.skill] += sign * claim.share
        else:
            self._queued_seconds += sign * claim.share * claim.time_ms / 1000

    def _sum_queued_seconds(self, default: float) -> float:
        """The time that the queue needs of one place. Each task counts with the duration of its own skill."""
        counts = self._queued_counts.items()
        return self._queued_seconds + sum(
            count * (self._usual_by_skill[skill].held or default) for skill, count in counts
        )

    def describe_for(self, skill: str | None) -> PlaceCounts:
        capacity = self.describe()
        free_count = max(0, capacity["freeCount"] - self._count_barred(skill, ()))
        return PlaceCounts(free_count, len(self._queue), capacity["waitMs"], 1000 * self.usual_seconds_of(skill))

    def describe(self) -> Message:
        """Work without a promise is expected to take the usual time from now, or as long again as it has run."""
        usual = self._usual.held or UNKNOWN_TASK_MS / 1000
        running = 0.0
        for claim, since in self._holders.items():
            ran = time.monotonic() - since
            running += max(usual, ran) if claim.time_ms is None else abs(claim.time_ms / 1000 - ran)

        ahead = running / self.concurrency + self._sum_queued_seconds(usual)
        return {
            "placeCount": self.concurrency,
            "freeCount": max(0, self.concurrency - len(self._holders)),
            "waitMs": max(0, round(1000 * ahead / self.concurrency)),
            "usualMs": round(1000 * self._usual.took),
            "idleMs": max(0, now_ms() - self._used_at),
        }

    async def reserve(self, claim: Claim, ends_at: float, queue_max: float, margin: float = 1) -> None:
        """Takes a place, or raises `Refusal`. With an infinite `queue_max`, nothing is refused.

        While others wait behind it, the work starts only if it has `margin` times the usual time left.
        """
        arrived_at = time.monotonic()
        claim.ends_at = ends_at
        claim.may_give_way = queue_max < math.inf
        waits = not self._has_room(claim) and queue_max < math.inf
        usual = self._usual_by_skill[claim.skill]

        def check_time(wait: float, share: float, factor: float = 1) -> None:
            need = wait + min(factor * usual.took, (claim.time_ms or math.inf) / 1000)
            if waits and need > share * (ends_at - arrived_at):
                self.release(claim)
                raise Refusal("overloaded", f"it would need about {round(1000 * need)} ms, which is too late")

        surplus = self._find_surplus(claim, queue_max) if waits and len(self._queue) >= queue_max else None
        share_ahead = self._turns.count_ahead(claim.caller) / max(1, len(self._queue))
        ahead = share_ahead * self._sum_queued_seconds(0) + min(usual.held, self._usual.held)
        check_time(ahead / self.concurrency, SHARE_ON_ARRIVAL)
        if surplus is not None:
            self._refuse(surplus, Refusal("overloaded", "its queue is full"))

        timers = self._watch_pauses(claim, ends_at - arrived_at) if waits and ends_at < math.inf else []
        try:
            await self.acquire(claim)
        finally:
            for timer in timers:
                timer.cancel()
        check_time(time.monotonic() - arrived_at, SHARE_AT_ITS_TURN, margin if self._queue else 1)

    def _find_surplus(self, claim: Claim, queue_max: float) -> asyncio.Future[None]:
        """The work that leaves a full queue for this claim. Raises `Refusal` if there is none."""
        surplus = self._turns.find_surplus(claim.caller)
        if queue_max == 0 or surplus is None or not self._queue[surplus].may_give_way:
            raise Refusal("overloaded", "its queue is full")
        return surplus

    def _watch_pauses(self, claim: Claim, seconds: float) -> list[asyncio.TimerHandle]:
        """A paused stream's reader may wait for this work. So the work borrows in time, or its refusal says why not."""
        loop = asyncio.get_running_loop()
        return [
            loop.call_later(seconds / 2, self._widen_loans, seconds / 4),
            loop.call_later(SHARE_AT_ITS_TURN * seconds, self._refuse_if_paused, claim),
        ]

    def _widen_loans(self, paused_seconds: float) -> None:
        for loan in chain.from_iterable(self.loans.values()):
            if time.monotonic() - loan.paused_at >= paused_seconds:
                loan.borrower = None
        self.admit()

    def _refuse_if_paused(self, claim: Claim) -> None:
        for turn in [turn for turn, waiter in self._queue.items() if waiter is claim] if self.paused_count else []:
            reason = "a paused stream holds the place. Read that stream to its end first, or raise `concurrency`"
            self._refuse(turn, Refusal("overloaded", reason))

    def note_start(self, claim: Claim) -> None:
        claim.is_used = True
        for loan in chain.from_iterable(self.loans.values()):
            if loan.borrower is None:
                loan.admitted.update(filter(None, claim.origins[:1]))

        self._used_at = now_ms()
        for watcher in self.watchers:
            watcher.note_start()

    def note_end(self, claim: Claim, held: float, took: float, is_cut_short: bool) -> None:
        for usual in (self._usual, self._usual_by_skill[claim.skill]):
            usual.record(held, took, is_cut_short)
        self.admit()
