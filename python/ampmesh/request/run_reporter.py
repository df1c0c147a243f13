"""Sends the steps of one handler's run to its listener. They are provisional, so they never slow or fail the work."""

import asyncio

from ..define.keyed.texts import without_none
from ..define.scope import in_scope
from ..protocol.origin import ListenerAddress
from ..protocol.wire import Message, new_id
from .listen import RequestListeners

# A person sees 20 updates a second as fluent, and each update costs a call.
GATHER_SECONDS = 0.05
# The longest that a result waits for the events before it to be sent.
FLUSH_SECONDS = 1
# The characters that may wait for a slow listener.
PENDING_LENGTH_MAX = 1024 * 1024


class RunReporter:
    """Use it only in the agent's event loop."""

    def __init__(self, listeners: RequestListeners, listener: ListenerAddress, id: str, name: str, work: str) -> None:
        self._listeners = listeners
        self._listener = listener
        self._run = without_none({"id": id, "name": name, "work": work, "parent": listener.run})
        self._pending: list[Message] = []
        self._pending_length = 0
        # The messages that have lost a piece, and therefore end as void.
        self._broken: set[str] = set()
        self._sending: asyncio.Task[None] | None = None
        self._is_closed = False
        self._flush_count = 0
        self._hurry: asyncio.Future[None] | None = None
        self._partial_id: str | None = None
        self._partial_text = ""
        # The latest text of `show_partial`, until it is compared with `_partial_text`.
        self._next_partial: str | None = None

    def add(self, step: Message) -> None:
        if self._is_closed:
            return

        if step["type"] != "text":
            self._take_partial()
        self._append(step)
        self._start_sending()

    def _append(self, step: Message) -> None:
        length = sum(len(step.get(field, "")) for field in ("delta", "input", "name", "content"))
        if length > 0 and self._pending_length > PENDING_LENGTH_MAX:
            return self._lose([step])
        self._pending_length += length

        last = self._pending[-1] if self._pending else {}
        if step["type"] == last.get("type") == "text" and step["message"] == last["message"]:
            last["delta"] += step["delta"]
        else:
            self._pending.append({**step})

    def _start_sending(self) -> None:
        if self._sending is None or self._sending.done():
            with in_scope(None):
                self._sending = self._listeners.connection.spawn(self._drain())

    def show_partial(self, text: str) -> None:
        """Shows the whole text so far. A text that does not continue the previous text replaces it."""
        if not self._is_closed:
            self._next_partial = text
            self._start_sending()

    def _take_partial(self) -> None:
        """A comparison reads the whole text, so it happens once for each report, and not for each piece."""
        text = self._next_partial
        self._next_partial = None
        if text is None:
            return

        if not text.startswith(self._partial_text):
            self._end_partial(is_void=True)

        self._partial_id = self._partial_id or new_id()
        if delta := text.removeprefix(self._partial_text):
            self._append({"type": "text", "message": self._partial_id, "delta": delta})
        self._partial_text = text

    def end(self, error: str | None = None) -> None:
        self._take_partial()
        self._end_partial(is_void=error is not None)
        self.add(without_none({"type": "end", "error": error}))
        self.close()

    def close(self) -> None:
        """Without `end`, another attempt continues the run."""
        self._is_closed = True

    async def flush(self) -> None:
        """Returns when the listener has all steps, or after a second."""
        if self._sending is None:
            return

        if self._hurry is not None:
            self._hurry.cancel()
        self._flush_count += 1
        try:
            await asyncio.wait([self._sending], timeout=FLUSH_SECONDS)
        finally:
            self._flush_count -= 1

    def _end_partial(self, is_void: bool) -> None:
        if self._partial_id is not None:
            self._append({"type": "text-end", "message": self._partial_id, "isVoid": is_void})
        self._partial_id = None
        self._partial_text = ""

    async def _drain(self) -> None:
        """One call is under way at a time, and takes all steps that have gathered."""
        self._take_partial()
        while self._pending:
            steps = [self._mark_if_broken(step) for step in self._pending]
            self._pending = []
            self._pending_length = 0

            reply = await self._listeners.send_up(self._listener, {"report": {"run": self._run, "steps": steps}})
            if reply["state"] == "closed":
                return self.close()
            if reply["state"] != "open":
                self._lose(steps)
            if self._flush_count == 0:
                self._hurry = asyncio.Future()
                await asyncio.wait([self._hurry], timeout=GATHER_SECONDS)
            self._take_partial()

    def _lose(self, steps: list[Message]) -> None:
        self._broken.update(step["message"] for step in steps if step["type"] == "text")

    def _mark_if_broken(self, step: Message) -> Message:
        if step["type"] != "text-end" or step["message"] not in self._broken:
            return step
        self._broken.remove(step["message"])
        return {**step, "isVoid": True}
