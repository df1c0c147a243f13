"""Reads the text, the tool calls and the usage of a reply of OpenAI's Chat Completions or Responses API.

Servers differ in what they leave out, so a field that does not fit counts as absent, as in reply-reader.ts.
"""

import json
from collections.abc import Callable
from itertools import takewhile

from ...protocol.wire import Message
from ..tracing.chat_span import ChatRequest

LAST_EVENTS = ("response.completed", "response.incomplete", "response.failed")


class ReplyReader:
    def __init__(self, on_text: Callable[[str], None]) -> None:
        self.usage: Message = {}
        """In the form of a chat completion."""
        self.is_complete = False
        """The model has said all that it will."""
        self.is_ended = False
        """The event after which clients stop reading has come."""
        self.tool_calls: dict[int, Message] = {}
        self._on_text = on_text
        self._has_text = False

    def take(self, data: bytes) -> bool:
        """Takes a whole reply, or the data of one event. Returns whether it holds nothing but the usage."""
        reply = read_object(data)
        kind = reply.get("type")
        self.is_ended |= data == b"[DONE]" or kind in LAST_EVENTS

        choice = next((one for one in _list_objects(reply, "choices") if not one.get("index")), {})
        self._take_message(_read(choice, "delta", dict) or _read(choice, "message", dict))
        self.is_complete |= bool(choice.get("finish_reason"))

        if kind == "response.output_text.delta":
            self._take_text(_read(reply, "delta", str))
        whole = _read(reply, "response", dict) if kind in LAST_EVENTS else reply
        if isinstance(whole.get("output"), list):
            self._take_output(_list_objects(whole, "output"))
            self.is_complete |= kind != "response.failed"

        if usage := _read(whole, "usage", dict):
            self.usage = _to_completion_usage(usage)
        return bool(usage) and reply.get("choices") == []

    def _take_text(self, delta: str) -> None:
        if delta:
            self._has_text = True
            self._on_text(delta)

    def _take_message(self, message: Message) -> None:
        self._take_text(_read(message, "content", str))

        for at, given in enumerate(_list_objects(message, "tool_calls")):
            index = _read(given, "index", int) if "index" in given else at
            called = _read(given, "function", dict)
            known = self.tool_calls.setdefault(index, {"call": str(index), "name": "", "input": ""})
            known["call"] = _read(given, "id", str) or known["call"]
            known["name"] = _read(called, "name", str) or known["name"]
            known["input"] += _read(called, "arguments", str)

    def _take_output(self, items: list[Message]) -> None:
        parts = [part for one in items for part in _list_objects(one, "content") if part.get("type") == "output_text"]
        if not self._has_text:
            self._take_text(join_text(parts))

        for index, one in enumerate(items):
            if one.get("type") == "function_call":
                call, name, input = (_read(one, field, str) for field in ("call_id", "name", "arguments"))
                self.tool_calls[index] = {"call": call, "name": name, "input": input}


def read_object(data: bytes) -> Message:
    """It is empty for data that is no JSON object."""
    try:
        value = json.loads(data)
    except ValueError:
        return {}
    return value if isinstance(value, dict) else {}


def list_tool_results(asked: Message) -> list[Message]:
    """The results of tools with which a request ends. Earlier ones were shown with an earlier request."""

    def is_result(turn: Message) -> bool:
        return turn.get("role") == "tool" or turn.get("type") == "function_call_output"

    turns = _list_objects(asked, "messages") or _list_objects(asked, "input")
    return [
        {
            "call": _read(one, "tool_call_id", str) or _read(one, "call_id", str),
            "content": join_text(one.get("content", one.get("output"))),
        }
        for one in reversed([*takewhile(is_result, reversed(turns))])
    ]


def describe_chat(asked: Message) -> ChatRequest:
    """For the span of the call. The Responses API may have one text as its `input`, which is left out."""

    def read_role(turn: Message) -> str:
        return str(turn.get("role") or ("tool" if turn.get("type") == "function_call_output" else "assistant"))

    given = _list_objects(asked, "messages") or _list_objects(asked, "input")
    turns = [(read_role(one), join_text(one.get("content") or one.get("output"))) for one in given]
    system = next((one for one in turns if one[0] in ("system", "developer")), None)
    others = [one for one in turns if one is not system]
    return ChatRequest(str(asked.get("model", "another library")), system[1] if system else None, others)


def join_text(content: object) -> str:
    if isinstance(content, list):
        return "".join(_read(part, "text", str) for part in content if isinstance(part, dict))
    return content if isinstance(content, str) else ""


def _to_completion_usage(usage: Message) -> Message:
    def count(fields: Message, *names: str) -> int:
        return sum(max(0, _read(fields, name, int)) for name in names)

    read = count(usage, "prompt_tokens", "input_tokens")
    written = count(usage, "completion_tokens", "output_tokens")
    of_input = _read(usage, "prompt_tokens_details", dict) or _read(usage, "input_tokens_details", dict)
    of_output = _read(usage, "completion_tokens_details", dict) or _read(usage, "output_tokens_details", dict)
    return {
        "total_tokens": count(usage, "total_tokens") or read + written,
        "completion_tokens": written,
        "prompt_tokens_details": {"cached_tokens": count(of_input, "cached_tokens")},
        "completion_tokens_details": {"reasoning_tokens": count(of_output, "reasoning_tokens")},
    }


def _read[Field](fields: Message, name: str, kind: type[Field]) -> Field:
    """The field, or else the empty value of its type."""
    value = fields.get(name)
    return value if isinstance(value, kind) else kind()


def _list_objects(fields: Message, name: str) -> list[Message]:
    return [one for one in _read(fields, name, list) if isinstance(one, dict)]
