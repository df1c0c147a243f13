"""Reads a reply of Chat Completions, Responses or Messages, whole or streamed, as protocol/models/apis/ does."""

import math
from collections.abc import Callable

from ...protocol.wire import Message
from .json_fields import list_objects, parse_object, read, read_text, to_arguments
from .read_prompt import read_chat_call, read_item_call
from .read_usage import read_anthropic_usage, read_openai_usage


class ReplyReader:
    """What has been read of a reply so far. Of several choices, `text` and `calls` are the first one's."""

    def __init__(self, on_text: Callable[[str], None]) -> None:
        self.model = ""
        self.calls: dict[object, Message] = {}
        self.usage: Message | None = None
        self.is_usage_partial = False
        """`usage` does not include the answer yet."""
        self.cost: float | None = None
        """What a gateway such as OpenRouter has charged."""
        self.is_ended = False
        self.fault: str | None = None
        """The error within a reply that has status 200."""
        self.is_broken = False
        """The stream has ended with neither its last event, nor a reason, nor an error."""
        self._stop: str | None = None
        self._deltas: list[str] = []
        self._on_text = on_text
        self._line = bytearray()
        self._lines: list[bytes] = []

    @property
    def text(self) -> str:
        return "".join(self._deltas)

    @property
    def finish_reason(self) -> str:
        """In the words of OpenTelemetry's GenAI conventions."""
        if self.fault is not None or not (self.is_ended or self._stop):
            return "error"
        if self._stop in ("length", "content_filter"):
            return self._stop
        return "tool_call" if self.calls else "stop"

    def read(self, piece: bytes) -> list[tuple[bytes, Message]]:
        """Reads a piece of a stream. Returns the events that it completes, as they were sent and with their data."""
        events = []
        for part in piece.splitlines(keepends=True):
            self._line += part
            if not part.endswith(b"\n"):
                continue

            self._lines.append(bytes(self._line))
            self._line.clear()
            if not self._lines[-1].strip():
                events.append(self._read_event())
        return events

    def end(self) -> bytes:
        """Reads and returns what follows a stream's last blank line."""
        self._lines.append(bytes(self._line))
        rest, _ = self._read_event()
        if not self.is_ended and self._stop is None and self.fault is None:
            self.fault = "its stream ended early"
            self.is_broken = True
        self.is_ended = True
        return rest

    def read_whole(self, body: bytes) -> None:
        if not body.strip():
            self.fault = "its reply is empty"
        elif fields := parse_object(body):
            self._take(fields)
        else:
            # Some servers send events under another content type.
            self.read(body + b"\n\n")
        self.is_ended = True

    def _read_event(self) -> tuple[bytes, Message]:
        sent = b"".join(self._lines)
        self._lines.clear()

        lines = sent.removeprefix(b"\xef\xbb\xbf").splitlines()
        data = b"\n".join(line.removeprefix(b"data:") for line in lines if line.startswith(b"data:")).strip()
        self.is_ended |= data == b"[DONE]"
        if event := parse_object(data):
            self._take(event)
        return sent, event

    def _take(self, event: Message) -> None:
        if event.get("error") or event.get("type") == "error":
            self._fail(event.get("error") or event)
        self._read_fields(event)

    def _read_fields(self, event: Message) -> None:
        raise NotImplementedError

    def _fail(self, error: object) -> None:
        message = read(error, "message", str) if isinstance(error, dict) else ""
        self.fault = self.fault or message or to_arguments(error)

    def _note_head(self, holder: Message) -> None:
        self.model = self.model or read(holder, "model", str)
        cost = read(holder, "usage", dict).get("cost")
        if isinstance(cost, int | float) and 0 <= cost < math.inf:
            self.cost = cost

    def _add_text(self, delta: str) -> None:
        if delta:
            self._deltas.append(delta)
            self._on_text(delta)

    def _add_call(self, key: object, piece: Message) -> None:
        call = self.calls.setdefault(key, {"id": read(piece, "id", str), "name": "", "input": ""})
        call["name"] = read(piece, "name", str) or call["name"]
        call["input"] += to_arguments(piece.get("input"))


class _ChatReader(ReplyReader):
    def __init__(self, on_text: Callable[[str], None]) -> None:
        super().__init__(on_text)
        self._key_by_index: dict[str, int] = {}

    def _read_fields(self, event: Message) -> None:
        # Of a stream's events, few have the usage, and only the first has a new model.
        if event.get("usage") or not self.model:
            self._note_head(event)
            self.usage = read_openai_usage(event) or self.usage

        choice = next((candidate for candidate in list_objects(event.get("choices")) if not candidate.get("index")), {})
        message = read(choice, "message", dict) or read(choice, "delta", dict)
        self._add_text(read_text(message.get("content") or choice.get("text")))
        for piece in list_objects(message.get("tool_calls")):
            self._add_piece(piece, is_whole=not choice.get("delta"))

        if (reason := read(choice, "finish_reason", str)) == "error":
            self._fail(choice.get("error") or "the model failed")
        elif reason:
            self._stop = reason

    def _add_piece(self, piece: Message, is_whole: bool) -> None:
        """Some servers give parallel calls one index, or none."""
        call = read_chat_call(piece)
        index = to_arguments(piece.get("index"))
        known = self.calls.get(self._key_by_index.get(index))
        is_next = known is None or (call["id"] != known["id"] if call["id"] else not index and call["name"])
        if is_whole or is_next:
            self._key_by_index[index] = len(self.calls)
        self._add_call(self._key_by_index[index], call)


class _ResponseReader(ReplyReader):
    def _read_fields(self, event: Message) -> None:
        kind = event.get("type")
        if kind == "response.output_text.delta":
            self._add_text(read_text(event.get("delta")))
        if kind == "response.output_item.done":
            self._read_call(read(event, "item", dict))
        self._read_response(event if kind is None else read(event, "response", dict))
        self.is_ended |= kind in ("response.completed", "response.incomplete", "response.failed")

    def _read_response(self, response: Message) -> None:
        self._note_head(response)
        self.usage = read_openai_usage(response) or self.usage

        status = response.get("status")
        is_filtered = read(response, "incomplete_details", dict).get("reason") == "content_filter"
        if status == "completed":
            self._stop = "stop"
        if status == "incomplete":
            self._stop = "content_filter" if is_filtered else "length"
        if response.get("error") or status == "failed":
            self._fail(response.get("error") or "the model failed")

        # Most servers repeat the whole output in the last event.
        if not (items := list_objects(response.get("output"))):
            return
        text = "".join(read_text(output.get("content")) for output in items if output.get("type") == "message")
        if self._deltas:
            self._deltas = [text]
        else:
            self._add_text(text)

        self.calls.clear()
        for item in items:
            self._read_call(item)

    def _read_call(self, item: Message) -> None:
        if call := read_item_call(item):
            self._add_call(len(self.calls), call)


class _MessageReader(ReplyReader):
    def __init__(self, on_text: Callable[[str], None]) -> None:
        super().__init__(on_text)
        self._counts: Message = {}

    def _read_fields(self, event: Message) -> None:
        kind = event.get("type")
        message = read(event, "message", dict) or event
        delta = read(event, "delta", dict)
        index = read(event, "index", int)
        self._note_head(message)

        for at, block in enumerate(list_objects(message.get("content"))):
            self._read_block(at, block)
        if block := read(event, "content_block", dict):
            self._read_block(index, {**block, "input": ""})
        if delta and kind != "message_delta":
            self._read_block(index, delta)
        # A call without arguments has no pieces.
        if kind == "content_block_stop" and index in self.calls:
            self.calls[index]["input"] = self.calls[index]["input"] or "{}"

        if reason := read(delta or message, "stop_reason", str):
            if reason in ("max_tokens", "model_context_window_exceeded"):
                self._stop = "length"
            else:
                self._stop = "content_filter" if reason == "refusal" else "stop"
        self.is_ended |= kind == "message_stop"

        # The counts are cumulative, and a later event may leave out those that have not changed.
        if usage := read(message, "usage", dict):
            self._counts |= {name: value for name, value in usage.items() if value}
            self.usage = read_anthropic_usage(self._counts)
            self.is_usage_partial = kind == "message_start"

    def _read_block(self, index: int, block: Message) -> None:
        """Reads a whole block, its start, or a further piece of it."""
        self._add_text(read(block, "text", str))
        if block.get("type") == "tool_use":
            self._add_call(index, block)
        elif index in self.calls:
            self._add_call(index, {"input": block.get("partial_json")})


def open_reply_reader(route: str, on_text: Callable[[str], None] = lambda _: None) -> ReplyReader:
    if route.startswith("/responses"):
        return _ResponseReader(on_text)
    return _MessageReader(on_text) if route.startswith("/messages") else _ChatReader(on_text)
