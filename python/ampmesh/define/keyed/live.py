"""Both ends of a live stream. It is the counterpart of client/define/keyed/live-items.ts."""

import asyncio
import inspect
from collections.abc import Awaitable, Callable
from itertools import accumulate
from typing import Any

from ...connection.connection import Connection
from ...protocol.wire import AmpError, Message
from ...queue.queues import Attempt
from .texts import from_text, to_text

# Later items arrive with the result.
LIVE_CHARS_MAX = 4 * 1024 * 1024
CHUNK_CHARS_MAX = 8 * 1024
REQUEST_CHARS_MAX = 16 * 1024
CHUNKS_AT_ONCE = 500


async def notify(listener: Callable[..., object], *given: Any) -> None:
    if inspect.isawaitable(result := listener(*given)):
        await result


class LiveWriter:
    def __init__(self, attempt: Attempt) -> None:
        self._attempt = attempt
        self._chunks: list[str] = []
        self._length = 0
        self._sent_count = 0
        self._has_failed = False
        self._sending: asyncio.Task[None] | None = None

    def write(self, item: Any) -> None:
        line = to_text("An item", item) + "\n"
        self._length += len(line)
        if self._has_failed or self._length > LIVE_CHARS_MAX:
            return

        self._chunks += [line[at : at + CHUNK_CHARS_MAX] for at in range(0, len(line), CHUNK_CHARS_MAX)]
        if self._sending is None or self._sending.done():
            self._sending = self._attempt.queue._connection.spawn(self._send())

    async def flush(self) -> None:
        if self._sending is not None:
            await self._sending

    async def _send(self) -> None:
        try:
            while chunks := self._chunks[self._sent_count : self._sent_count + CHUNKS_AT_ONCE]:
                count = sum(length <= REQUEST_CHARS_MAX for length in accumulate(map(len, chunks)))
                terms = {**self._attempt.fenced, "from": self._sent_count, "chunks": chunks[:count]}
                [self._sent_count] = (await self._attempt.queue._request("emit", terms))["items"]
        except AmpError:
            # The result has all items.
            self._has_failed = True


class LiveReader:
    """Compares each attempt's items with the items that the caller has seen, and passes on only the new items."""

    def __init__(
        self,
        connection: Connection,
        on_item: Callable[[Any], Awaitable[object]],
        on_restart: Callable[[], object] | None,
    ) -> None:
        self._connection = connection
        self._on_item = on_item
        self._on_restart = on_restart
        self._delivered: list[str] = []
        self._item_count = 0
        self._partial_line = ""
        self.cursor = {"fencing": 0, "from": 0}

    async def read(self, followed: Message) -> None:
        if not followed["chunks"]:
            return
        if followed["fencing"] != self.cursor["fencing"]:
            self.cursor = {"fencing": followed["fencing"], "from": 0}
            self._item_count = 0
            self._partial_line = ""

        *lines, self._partial_line = "".join([self._partial_line, *followed["chunks"]]).split("\n")
        self.cursor["from"] += len(followed["chunks"])
        for line in lines:
            await self._offer((await from_text(self._connection, line))["value"])

    async def finish(self, items: list[Any]) -> None:
        """Takes the items of the committed result."""
        self._item_count = 0
        for item in items:
            await self._offer(item)
        if len(self._delivered) > len(items):
            await self._restart(len(items))

    async def _offer(self, item: Any) -> None:
        text = to_text("An item", item)
        index = self._item_count
        self._item_count += 1

        if index < len(self._delivered):
            if self._delivered[index] == text:
                return
            await self._restart(index)
        self._delivered.append(text)
        await self._on_item(item)

    async def _restart(self, valid_count: int) -> None:
        if self._on_restart is None:
            what = "The stream starts again with other items, because its handler ran again. The call continues."
            todo = "Pass `on_restart`, and discard the earlier items in it."
            raise AmpError("AMP-1430", f"{what} {todo}", {"outcome": "unknown", "kind": "stream-restarted"})

        await notify(self._on_restart)
        del self._delivered[valid_count:]
        for text in self._delivered:
            await self._on_item((await from_text(self._connection, text))["value"])
