"""Joins the short items that a stream yields in one turn into one frame, like `client/calls/item-lists.ts`."""

import asyncio
from collections.abc import Callable

from ..protocol.wire import Message
from .values import to_json

ITEM_LISTS_FEATURE = "item-lists"
LIST_ITEMS_MAX = 128
LIST_CHARS_MAX = 12 * 1024


class ItemLists:
    def __init__(self, post: Callable[[str], None]) -> None:
        self._post = post
        self._first: str | None = None
        self._is_shown = False
        self._more: list[str] = []
        self._chars = 0

    def add(self, item: Message, text: str) -> None:
        """`text` is the item's own frame."""
        is_plain = "value" in item and "types" not in item
        is_shown = "shown" in item
        if self._first is not None and is_plain and self._is_shown == is_shown and len(text) < LIST_CHARS_MAX:
            value = to_json(item["value"])
            if len(self._more) < LIST_ITEMS_MAX and self._chars + len(value) <= LIST_CHARS_MAX:
                self._more.append(value)
                self._chars += len(value)
                return

        self.flush()
        self._first = text
        self._is_shown = "shown" in item
        self._chars = len(text)
        asyncio.get_running_loop().call_soon(self.flush)

    def flush(self) -> None:
        if self._first is not None:
            self._post(f'{self._first[:-1]},"more":[{",".join(self._more)}]}}' if self._more else self._first)
        self._first = None
        self._more = []
