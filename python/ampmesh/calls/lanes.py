"""Keeps the long calls of a burst in order, although their values are transferred at the same time."""

import asyncio
from collections.abc import Awaitable
from typing import TypeVar

Value = TypeVar("Value")


class Lanes:
    def __init__(self) -> None:
        self._open: dict[str, dict[asyncio.Event, None]] = {}

    def is_busy(self, lane: str) -> bool:
        return lane in self._open

    async def follow(self, lane: str, transfer: Awaitable[Value]) -> Value:
        """Returns the result of `transfer`, but not before the lane's earlier transfers have ended."""
        turns = self._open.setdefault(lane, {})
        turn = asyncio.Event()
        turns[turn] = None
        next(iter(turns)).set()
        try:
            value = await transfer
            await turn.wait()
            return value
        finally:
            del turns[turn]
            if turns:
                next(iter(turns)).set()
            else:
                del self._open[lane]
