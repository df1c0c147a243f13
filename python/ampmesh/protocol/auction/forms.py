"""What a requester and a bidder send each other before a part starts, as in `protocol/auction/forms.ts`."""

import math
from dataclasses import dataclass
from typing import Any

from ...define.keyed.texts import without_none
from ..wire import AmpError, Message
from .assign_parts import Capacity

FEATURE = "auction"
CALLS_GUARANTEE = "amp/bids"
INPUT_GUARANTEE = "amp/bids-see-input"
BID_SKILL = "amp:part-bid"
TURN_SKILL = "amp:turn"
AUCTION_MARK = "amp/auction"

# The reasons of a `refuse`.
BUSY = "busy"
DECLINED = "declined"
UNCLEAR = "does not bid"

# The time for a reply that needs no thought, without the travel time.
REPLY_MS = 2000
HOLD_MS_MAX = 60_000
PARTS_MAX = 1000
# The parts that one message lists.
LISTED_PARTS_MAX = 16


@dataclass(frozen=True)
class Terms:
    confidence: float
    time_ms: int | None = None
    price: float | None = None

    def to_message(self) -> Message:
        return without_none({"confidence": self.confidence, "timeMs": self.time_ms or None, "price": self.price})


def read_number(given: Any, key: str, least: float = 0, most: float = 2**53) -> float:
    """Another agent may send anything."""
    value = given.get(key) if isinstance(given, dict) else None
    if not isinstance(value, int | float) or isinstance(value, bool) or not least <= value <= most:
        raise AmpError("AMP-1005", f"`{key}` is no number from {least} to {most}.")
    return value


def read_terms(given: Any) -> Terms:
    confidence = read_number(given, "confidence", 0, 1)
    time_ms = math.ceil(read_number(given, "timeMs", 1)) if "timeMs" in given else None
    return Terms(confidence, time_ms, read_number(given, "price") if "price" in given else None)


def read_capacity(given: Any) -> Capacity:
    return Capacity(
        int(read_number(given, "placeCount", 1)),
        int(read_number(given, "freeCount")),
        read_number(given, "waitMs"),
        read_number(given, "usualMs"),
        read_number(given, "idleMs"),
    )
