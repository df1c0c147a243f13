"""Decides which long payloads of one agent travel in messages. `client/calls/inline-budget.ts` explains the rule."""

import math
import time
from dataclasses import dataclass

# A larger payload travels as a blob, since a message has 256 KiB.
INLINE_BYTES_MAX = 192 * 1024
# In a burst, a larger payload travels as a blob too.
PACED_BYTES_MIN = 16 * 1024
UNDER_WAY_BYTES_MIN = 256 * 1024
ASSUMED_BYTES_PER_SECOND = 125_000
RECENT_SECONDS = 1


@dataclass(eq=False)
class Passage:
    size: int
    sent_at: float
    until: float
    is_paced: bool
    """Whether the payload should travel as a value, although a message could hold it."""


class InlineBudget:
    def __init__(self) -> None:
        self._under_way: set[Passage] = set()
        self._moved_bytes = 0.0
        self._moved_at = -math.inf

    def admit(self, size: int) -> Passage:
        now = time.monotonic()
        self._under_way = {one for one in self._under_way if one.until > now}

        fits_message = size <= INLINE_BYTES_MAX
        total = size + sum(one.size for one in self._under_way)
        is_paced = fits_message and total > max(UNDER_WAY_BYTES_MIN, self._read_moved_bytes(now))
        passage = Passage(size, now, now + total / ASSUMED_BYTES_PER_SECOND, is_paced)
        if fits_message and not is_paced:
            self._under_way.add(passage)
        return passage

    def note_arrival(self, passage: Passage | None) -> None:
        """Call it when the receiver is known to have the payload."""
        if passage is None:
            return

        now = time.monotonic()
        self._under_way.discard(passage)
        if now - passage.sent_at <= RECENT_SECONDS:
            self._moved_bytes = self._read_moved_bytes(now) + passage.size
            self._moved_at = now

    def _read_moved_bytes(self, now: float) -> float:
        return self._moved_bytes * math.exp((self._moved_at - now) / RECENT_SECONDS)
