"""Ends a deadlock between a default limit and a program's own lock, as client/calls/stall-watch.ts does.

The handler with the lock frees its place during a call, and the others fill all places and then wait for the lock. To
the limiter they look like slow handlers, so this acts only when nothing has moved for a while, and sooner if a
returning handler is further along than they are.
"""

import asyncio
import math
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager

from .place_claim import Claim

# Handlers rarely all stand still for a second.
STALL_SECONDS = 1
STALL_SECONDS_MAX = 600


class StallWatch:
    def __init__(self, has_resuming: Callable[[], bool], resume_suspect: Callable[[], bool]) -> None:
        self.has_stalled = False
        """A returning handler may take one place beyond the limit, so that not each turn at a lock costs a stall."""
        self._has_resuming = has_resuming
        self._resume_suspect = resume_suspect
        self._busy_count = 0
        self._moves_by = 0.0
        self._timer: asyncio.TimerHandle | None = None

    @contextmanager
    def busy(self) -> Iterator[None]:
        """Wraps a holder's wait for an LLM or a timer, after which it will move again."""
        self._busy_count += 1
        try:
            yield
        finally:
            self._busy_count -= 1

    def notice(self, has_moved: bool) -> None:
        """Call it when a place is freed, or a handler begins to wait for one."""
        if has_moved or self._timer is None:
            self._moves_by = time.monotonic() + STALL_SECONDS
        if self._timer is None and self._has_resuming():
            self._timer = asyncio.get_running_loop().call_later(STALL_SECONDS, self._check)

    def _check(self) -> None:
        self._timer = None
        if not self._has_resuming():
            return

        if (left := round(self._moves_by - time.monotonic(), 3)) > 0:
            self._timer = asyncio.get_running_loop().call_later(left, self._check)
            return
        self._timer = asyncio.get_running_loop().call_later(STALL_SECONDS, self._check)
        if self._busy_count > 0:
            self.notice(has_moved=True)
        elif self._resume_suspect():
            self.has_stalled = True
            self.notice(has_moved=True)

    def may_exceed(self, claim: Claim, holders: Iterable[Claim]) -> bool:
        """Whether the standstill has lasted long enough for this returning handler to continue beyond the limit."""
        if self.has_stalled:
            return True

        moved_at = self._moves_by - STALL_SECONDS
        # Those that wait for its lock have not reached its call. If they are only slow, they need as long as it did.
        is_ahead = any(one.release_count < claim.release_count for one in holders)
        ahead_seconds = claim.held_seconds + STALL_SECONDS if is_ahead else math.inf
        # Beyond half of its time, it could not finish work that is as slow as theirs.
        patience = min(ahead_seconds, (claim.ends_at - moved_at) / 2, STALL_SECONDS_MAX)
        return round(time.monotonic() - moved_at - patience, 3) >= 0
