"""Follows an A2A task's stream, and passes the answer on while it is written."""

import asyncio
import json
import threading
from collections.abc import AsyncIterator, Callable
from contextlib import suppress
from dataclasses import dataclass

from ..connection.node import Node
from ..protocol.wire import AmpError, Message, as_text


@dataclass
class Listeners:
    on_text: Callable[[str], object] | None = None
    on_text_reset: Callable[[], object] | None = None
    on_activity: Callable[[str], object] | None = None
    _shown: str = ""

    def __bool__(self) -> bool:
        return bool(self.on_text or self.on_activity)

    def receive(self, update: Message) -> None:
        status = update.get("statusUpdate", {}).get("status", {})
        if self.on_activity and status.get("state") == "TASK_STATE_WORKING" and "message" in status:
            self.on_activity(_text_of(status["message"]))
        if change := update.get("artifactUpdate"):
            self.show((self._shown if change.get("append") else "") + _text_of(change["artifact"]))

    def show(self, text: str) -> None:
        """Report how the whole text so far differs from what was reported."""
        if not text.startswith(self._shown):
            self._shown = ""
            if self.on_text_reset:
                self.on_text_reset()
        piece = text[len(self._shown) :]
        self._shown = text
        if piece and self.on_text:
            self.on_text(piece)


def _text_of(holder: Message) -> str:
    part = (holder.get("parts") or [{}])[0]
    return as_text(part.get("data", part.get("text", "")))


async def read_events(node: Node, path: str, body: Message) -> AsyncIterator[Message]:
    """The server-sent events of one request. A daemon thread reads them, so that a cancelled caller need not wait."""
    loop = asyncio.get_running_loop()
    events: asyncio.Queue[Message | AmpError | None] = asyncio.Queue()

    def put(event: Message | AmpError | None) -> None:
        with suppress(RuntimeError):  # The loop has closed.
            loop.call_soon_threadsafe(events.put_nowait, event)

    def read() -> None:
        try:
            with node.open("POST", path, json.dumps(body).encode()) as response:
                for line in response:
                    if line.startswith(b"data:"):
                        put(json.loads(line[5:]))
        except AmpError as error:
            put(error)
        finally:
            put(None)

    threading.Thread(target=read, daemon=True).start()
    while (event := await events.get()) is not None:
        if isinstance(event, AmpError):
            raise event
        yield event
