"""Decides whether a task carries its value itself. `client/queue/queue-link.ts` has the same limits."""

import json
from collections.abc import Iterator
from itertools import starmap
from typing import Any

from ..calls.values import to_json

INLINE_BYTES_MAX = 60 * 1024
"""Of a task's values and lists together. The rest of its 64 KiB is for its short fields."""
REFERENCE_BYTES = 128
"""A value of this size is no longer than the reference to a file."""
# The limits of a message in `protocol/limits.ts`, less what the request around a task needs.
DEPTH_MAX = 28
ITEMS_MAX = 9_890
KEYS_MAX = 1_000
KEY_LENGTH_MAX = 256
FORBIDDEN_KEYS = frozenset({"__proto__", "constructor", "prototype"})


def fits_inline(value: Any, beside: Any = None) -> bool:
    room_bytes = max(REFERENCE_BYTES, INLINE_BYTES_MAX - _measure(beside))
    spare_bytes = room_bytes - _measure(value)
    # A request is sent as ASCII.
    if spare_bytes < 0 or len(json.dumps(value)) > 3 * room_bytes:
        return False

    parts = list(_walk(value))
    # The node writes 1e-06 as 0.000001.
    growth_bytes = 3 * sum(isinstance(part, float) and 0 < abs(part) < 1e-4 for part, _ in parts)
    item_count = len(parts) + sum(1 for _ in _walk(beside))
    return growth_bytes <= spare_bytes and item_count <= ITEMS_MAX and all(starmap(_is_carried, parts))


def _measure(value: Any) -> int:
    return len(to_json(value).encode())


def _walk(value: Any, depth: int = 1) -> Iterator[tuple[Any, int]]:
    yield value, depth
    if isinstance(value, dict | list):
        for inner in value.values() if isinstance(value, dict) else value:
            yield from _walk(inner, depth + 1)


def _is_carried(part: Any, depth: int) -> bool:
    """Whether a message takes this part, and delivers it unchanged."""
    if isinstance(part, dict):
        return depth <= DEPTH_MAX and len(part) <= KEYS_MAX and all(map(_is_key, part))
    if isinstance(part, list):
        return depth <= DEPTH_MAX
    if isinstance(part, str):
        return _is_well_formed(part)
    return not isinstance(part, int | float) or abs(part) < 10**15


def _is_key(key: str) -> bool:
    return key not in FORBIDDEN_KEYS and _is_well_formed(key) and len(key.encode("utf-16-le")) <= 2 * KEY_LENGTH_MAX


def _is_well_formed(text: str) -> bool:
    return text.isascii() or text.encode(errors="ignore").decode() == text
