"""How a client allows for clocks that differ, as in `protocol/machines/clocks.ts`."""

import math

from .wire import Message, now_ms


def read_deadline(message: Message) -> int | None:
    """The message's deadline by this machine's clock, in Unix ms."""
    if message.get("deadlineAt") is None:
        return None
    return int(message["deadlineAt"] - message.get("delivery", {}).get("clockAheadMs", 0))


def read_seconds_left(message: Message) -> float:
    deadline_at = read_deadline(message)
    return math.inf if deadline_at is None else (deadline_at - now_ms()) / 1000
