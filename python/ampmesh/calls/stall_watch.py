"""Ends a deadlock between a default limit and a program's own lock, as client/calls/stall-watch.ts does.

The handler with the lock frees its place during a call, and the others fill all places and then wait for the lock. To
the limiter they look like slow handlers, so this acts only when nothing has moved for a while.
"""

import asyncio
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

# Handlers rarely all stand still for a second.
STALL_SECONDS = 1


class StallWatch:
    def __init__(self, has_resuming: Callable[[], bool], resume_newest: Callable[[], None]) -> None:
        self.has_stalled = False
        """A returning handler may take one place beyond the limit, so that not each turn at a lock costs a stall."""
        self._has_resuming = has_resuming
        self._resume_newest = resume_newest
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
        if self._busy_count == 0:
            self.has_stalled = True
            self._resume_newest()
        self.notice(has_moved=True)
