"""Bounds the bytes of the inputs that wait for a skill's places."""

from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager

from ..calls.limiter import Refusal

WAITING_BYTES_MAX = 128 * 1024 * 1024
# The share of the limit that a caller may fill if it already has waiting inputs. The rest is left for other callers.
REPEATED_SHARE = 7 / 8


class WaitingInputs:
    def __init__(self) -> None:
        self._bytes = 0
        self._counts: Counter[str] = Counter()

    @contextmanager
    def holding(self, caller: str, value: object) -> Iterator[None]:
        """Counts the input during the block. Raises `Refusal` if the other inputs leave no room for it."""
        size = _measure(value)
        bytes_max = WAITING_BYTES_MAX * (REPEATED_SHARE if caller in self._counts else 1)
        if self._bytes > 0 and self._bytes + size > bytes_max:
            raise Refusal("overloaded", f"{round(self._bytes / 2**20)} MiB of inputs are waiting")

        self._bytes += size
        self._counts[caller] += 1
        try:
            yield
        finally:
            self._bytes -= size
            self._counts[caller] -= 1
            if not self._counts[caller]:
                del self._counts[caller]


def _measure(value: object) -> int:
    """About the memory of a value that has arrived in a call."""
    if isinstance(value, str | bytes):
        return len(value)
    if isinstance(value, dict):
        return sum(len(key) + _measure(field) for key, field in value.items())
    if isinstance(value, list):
        return sum(map(_measure, value))
    return len(data) if isinstance(data := getattr(value, "data", None), bytes) else 8
