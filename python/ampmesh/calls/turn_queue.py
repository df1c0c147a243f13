"""A queue in which callers take turns, as in fair queuing. Each caller's items keep their order."""

from collections.abc import Callable


class TurnQueue[Item]:
    def __init__(self) -> None:
        # In the order of their turns.
        self._lanes: dict[str | None, dict[Item, None]] = {}

    def add(self, caller: str | None, item: Item) -> None:
        self._lanes.setdefault(caller, {})[item] = None

    def delete(self, caller: str | None, item: Item) -> None:
        """Removes an item, if it is there, without using its caller's turn."""
        lane = self._lanes.get(caller, {})
        lane.pop(item, None)
        if not lane:
            self._lanes.pop(caller, None)

    def take(self, may_begin: Callable[[Item], bool]) -> Item | None:
        """Removes the next item that may begin. Its caller then goes last."""
        for caller, lane in self._lanes.items():
            if (item := next(filter(may_begin, lane), None)) is not None:
                self.delete(caller, item)
                if lane:
                    self._lanes[caller] = self._lanes.pop(caller)
                return item
        return None

    def count_ahead(self, caller: str | None) -> int:
        """The number of items that would begin before a new item of `caller`."""
        own_count = len(self._lanes.get(caller, {}))
        count = 0
        round_count = own_count + 1
        for other, lane in self._lanes.items():
            count += min(len(lane), round_count)
            if other == caller:
                round_count = own_count
        return count

    def find_surplus(self, caller: str | None) -> Item | None:
        """The newest item of the caller with the longest queue, if without it that queue is still as long as
        `caller`'s.
        """
        longest = max(self._lanes.values(), key=len, default={})
        return next(reversed(longest)) if len(longest) > len(self._lanes.get(caller, {})) + 1 else None
