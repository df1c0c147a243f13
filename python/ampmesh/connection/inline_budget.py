"""Decides which long payloads of one agent travel in messages. `client/calls/inline-budget.ts` explains the rule."""

import asyncio
import math
import time
from collections import deque
from dataclasses import dataclass

# A larger payload travels as a blob, since a message has 256 KiB.
INLINE_BYTES_MAX = 192 * 1024
# On a slow line, a larger payload of a burst is a blob too.
PACED_BYTES_MIN = 16 * 1024
ROOM_BYTES_MIN = 256 * 1024
STALLED_SECONDS = 1
WAIT_SECONDS_MAX = 4
ASSUMED_BYTES_PER_SECOND = 125_000
ROOM_SECONDS = 1


@dataclass(frozen=True)
class _UnderWay:
    size: int
    sent_at: float
    until: float


@dataclass(frozen=True)
class _Waiting:
    size: int
    until: float
    is_inline: asyncio.Future[bool]


class InlineBudget:
    def __init__(self) -> None:
        self._under_way: deque[_UnderWay] = deque()
        self._waiting: deque[_Waiting] = deque()
        self._room_bytes = 0
        self._is_slow = False
        self._room_until = -math.inf
        self._timer: asyncio.TimerHandle | None = None

    async def admit(self, size: int, left_seconds: float) -> bool:
        """Whether the payload may travel in a message. It does not wait if that could take half its call's time."""
        now = time.monotonic()
        if left_seconds < 2 * WAIT_SECONDS_MAX:
            return self._take_room(size, now)

        waiting = _Waiting(size, now + WAIT_SECONDS_MAX, asyncio.get_running_loop().create_future())
        self._waiting.append(waiting)
        self._review()
        return await waiting.is_inline

    def note_arrivals(self, count: int, room_bytes: int, is_slow: bool) -> None:
        while is_slow and self._waiting:
            if not (is_inline := self._waiting.popleft().is_inline).cancelled():
                is_inline.set_result(False)

        for _ in range(min(count, len(self._under_way))):
            self._under_way.popleft()
        self._room_bytes = room_bytes
        self._is_slow = is_slow
        self._room_until = time.monotonic() + ROOM_SECONDS
        self._review()

    def _review(self) -> None:
        now = time.monotonic()
        if self._timer is not None:
            self._timer.cancel()

        while self._waiting:
            first = self._waiting[0]
            if not first.is_inline.cancelled():
                has_room = self._take_room(first.size, now)
                seconds = min(first.until, self._under_way[0].sent_at + STALLED_SECONDS) - now
                is_slow = self._is_slow and now < self._room_until
                if not has_room and not is_slow and seconds > 0:
                    self._timer = asyncio.get_running_loop().call_later(max(0.001, seconds), self._review)
                    return
                first.is_inline.set_result(has_room)
            self._waiting.popleft()

    def _take_room(self, size: int, now: float) -> bool:
        """A payload on its own always has room."""
        while self._under_way and self._under_way[0].until <= now:
            self._under_way.popleft()

        room_bytes = self._room_bytes if now < self._room_until else ROOM_BYTES_MIN
        total = size + sum(payload.size for payload in self._under_way)
        if self._under_way and total > room_bytes:
            return False

        self._under_way.append(_UnderWay(size, now, now + total / ASSUMED_BYTES_PER_SECOND))
        return True
