"""Counts the messages that one subscription has missed. client/connection/topic-gaps.ts explains the rules."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass, field
from typing import NamedTuple

from ..protocol.wire import Message, log
from .connection import Connection

STREAMS_MAX = 10_000
TICK_SECONDS = 1
QUIET_TICKS = 5
BUSY_TICKS = 15


@dataclass(frozen=True)
class TopicGap:
    """Messages of one publisher that did not reach a subscriber."""

    topic: str
    sender: str
    count: int


class _Hole(NamedTuple):
    first: int
    last: int
    tick: int


@dataclass
class _Stream:
    topic: str
    sender: str
    highest: int
    heard_tick: int
    heard_at: float = 0
    holes: list[_Hole] = field(default_factory=list)

    def fill(self, number: int) -> None:
        for at in reversed(range(len(self.holes))):
            hole = self.holes[at]
            if hole.first <= number <= hole.last:
                sides = hole._replace(last=number - 1), hole._replace(first=number + 1)
                self.holes[at : at + 1] = [side for side in sides if side.first <= side.last]
                return

    def take_lost(self, tick: int) -> int:
        wait = QUIET_TICKS if tick - self.heard_tick > QUIET_TICKS else BUSY_TICKS
        lost = [hole for hole in self.holes if tick - hole.tick > wait]
        self.holes = self.holes[len(lost) :]
        return sum(hole.last - hole.first + 1 for hole in lost)


def warn_of_gap(gap: TopicGap) -> None:
    log.warning("Missed %d of the messages that %s published on the topic %s.", gap.count, gap.sender, gap.topic)


class TopicSubscription:
    def __init__(
        self, connection: Connection, on_message: Callable[[Message], object], on_gap: Callable[[TopicGap], object]
    ) -> None:
        self._connection = connection
        self._on_message = on_message
        self._on_gap = on_gap
        self._streams: dict[str, _Stream] = {}
        self._incomplete: dict[str, _Stream] = {}
        self._since = time.time() * 1000
        self._tick = 0

    async def start(self, topic: str) -> None:
        await self._connection.subscribe({"topic": topic, "types": ["proposal"], "kinds": ["position"]}, self._receive)

    def _receive(self, event: Message) -> None:
        if event["kind"] == "position":
            self._see(event["from"], event["topic"], event["position"], has_arrived=False)
            return

        if "position" in event:
            message = event["message"]
            self._see(message["from"], message["ext"]["amp/topic"], event["position"], has_arrived=True)
        self._on_message(event)

    def _see(self, sender: str, topic: str, position: Message, *, has_arrived: bool) -> None:
        key = f"{sender} {position['stream']}"
        stream = self._streams.pop(key, None) or _Stream(topic, sender, self._count_earlier(position), self._tick)
        stream.heard_at = time.time() * 1000
        self._streams[key] = stream
        if len(self._streams) > STREAMS_MAX:
            self._since = self._streams.pop(next(iter(self._streams))).heard_at

        number = position["number"]
        if number > stream.highest:
            stream.holes.append(_Hole(stream.highest + 1, number, self._tick))
            stream.highest = number
        if has_arrived:
            stream.heard_tick = self._tick
            stream.fill(number)

        if stream.holes:
            was_complete = not self._incomplete
            self._incomplete[key] = stream
            if was_complete:
                self._connection.spawn(self._report())

    def _count_earlier(self, position: Message) -> int:
        """How many messages of a stream may be older than the subscription."""
        clock_ahead = max(0, position["sentAt"] - time.time() * 1000)
        since = self._since + clock_ahead
        if position["startedAt"] > since:
            return 0
        return int(position["burstFirst"] - 1 if position["burstAt"] > since else position["number"])

    async def _report(self) -> None:
        while self._incomplete:
            await asyncio.sleep(TICK_SECONDS)
            self._tick += 1

            for stream in self._incomplete.values():
                if count := stream.take_lost(self._tick):
                    self._on_gap(TopicGap(stream.topic, stream.sender, count))
            self._incomplete = {key: stream for key, stream in self._incomplete.items() if stream.holes}
