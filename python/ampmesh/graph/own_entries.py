"""Lets an agent's writes outlast its move. `client/graph/own-entries.ts` does the same, and gives the reasons."""

import asyncio
from collections import OrderedDict
from weakref import WeakValueDictionary

# Older entries have had time to replicate.
REMEMBERED_CHARS_MAX = 4 * 1024 * 1024


class OwnEntries:
    def __init__(self) -> None:
        self.connection = 0
        """Counts the agent's connections."""
        self.locks: WeakValueDictionary[str, asyncio.Lock] = WeakValueDictionary()
        """For the entries that are being replaced."""
        self.repeats: OrderedDict[str, float] = OrderedDict()
        """By claim, when its report was repeated within the last minute. The oldest comes first."""
        self.has_warned = False
        # The text and its connection. The least recently written comes first.
        self._entries: dict[str, tuple[str, int]] = {}
        self._chars = 0

    def __contains__(self, name: str) -> bool:
        return name in self._entries

    def recall(self, name: str) -> str | None:
        """The text, if it was remembered on an earlier connection. The present node may lack that write."""
        text, connection = self._entries.get(name, (None, self.connection))
        return None if connection == self.connection else text

    def remember(self, name: str, text: str | None) -> None:
        self._forget(name)
        if text is None:
            return

        self._entries[name] = (text, self.connection)
        self._chars += len(name) + len(text)
        while self._chars > REMEMBERED_CHARS_MAX:
            self._forget(next(iter(self._entries)))

    def _forget(self, name: str) -> None:
        if known := self._entries.pop(name, None):
            self._chars -= len(name) + len(known[0])
