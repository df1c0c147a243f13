"""How many items of a stream may be unacknowledged. `client/calls/stream-window.ts` explains the rule."""

import math
from collections import deque

FAR_SECONDS = 0.05
ITEMS_MAX = 1024
CHARS_MAX = 1024 * 1024
# A reader acknowledges at least this many items at once.
ITEMS_PER_ACK = 8
QUICK_SECONDS = 0.01


class StreamAcks:
    """The reader's end: decides when to acknowledge. A quick reader does so once for all items that have arrived."""

    def __init__(self) -> None:
        self._count = 0
        self._since: float | None = None

    def note_offered(self, at: float) -> None:
        if self._since is None:
            self._since = at

    def note_taken(self, waiting_count: int, at: float) -> bool:
        """Returns whether to acknowledge now."""
        self._count += 1
        is_quick = self._since is None or at - self._since < QUICK_SECONDS
        if self._count < ITEMS_PER_ACK or (is_quick and waiting_count > 0):
            return False

        self._count = 0
        self._since = None
        return True


class StreamWindow:
    def __init__(self, usual: int, follows_reader: bool) -> None:
        self._follows_reader = follows_reader
        self._usual = usual
        self._wide = 0
        self._unacknowledged: deque[tuple[float, int]] = deque()
        """The time and the size of each item."""
        self._chars = 0
        self._recent: list[tuple[float, int]] = []
        """The time and the count of the acknowledgements of the last half of a round trip."""
        self._round_trip = math.inf

    @property
    def is_full(self) -> bool:
        count = len(self._unacknowledged)
        return count >= self._usual and (count >= self._wide or self._chars >= CHARS_MAX)

    def note_sent(self, chars: int, at: float) -> None:
        self._unacknowledged.append((at, chars))
        self._chars += chars

    def note_taken(self, count: int, at: float) -> None:
        taken = [self._unacknowledged.popleft() for _ in range(count)]
        self._chars -= sum(chars for _, chars in taken)
        self._round_trip = min(self._round_trip, at - taken[-1][0])
        self._recent = [*(sample for sample in self._recent if at - sample[0] < self._round_trip / 2), (at, count)]

        # One acknowledgement says nothing about the reader's speed.
        recent_count = sum(sample for _, sample in self._recent) - ITEMS_PER_ACK
        for_line = 0 if self._round_trip < FAR_SECONDS else 4 * recent_count
        for_reader = 4 * count if self._follows_reader and count >= self._usual else 0
        self._wide = min(ITEMS_MAX, max(for_line, for_reader))
