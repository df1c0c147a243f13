"""Reads the prompt of a request in the form of OpenTelemetry's GenAI conventions, as protocol/models/apis/ does."""

from collections.abc import Iterable

from ...protocol.wire import Message
from .json_fields import list_objects, read, read_text, to_arguments


def read_prompt(route: str, fields: Message) -> tuple[str | None, list[Message]]:
    """The system prompt and the other messages. Without instructions, the first system message is the system prompt."""
    if route.startswith("/responses"):
        system = read_text(fields.get("instructions"))
        messages = [converted for item in _list_given(fields, "input", "input") if (converted := _read_item(item))]
    elif route.startswith("/messages"):
        system = read_text(fields.get("system"))
        messages = [_read_blocks(message) for message in list_objects(fields.get("messages"))]
    else:
        system = ""
        messages = [_read_chat_message(message) for message in _list_given(fields, "prompt", "messages")]

    first = next((message for message in messages if message["role"] in ("system", "developer")), None)
    if system or first is None:
        return system or None, messages
    return join_parts(first["parts"]) or None, [message for message in messages if message is not first]


def join_parts(parts: Iterable[Message]) -> str:
    """The text of a message, with the results of its tools."""
    texts = (part for part in parts if part.get("type") in ("text", "tool_call_response"))
    return "".join(str(part.get("content", part.get("response"))) for part in texts)


def to_text_parts(content: object) -> list[Message]:
    return [{"type": "text", "content": text}] if (text := read_text(content)) else []


def to_call_part(call: Message) -> Message:
    names = {"id": read(call, "id", str), "name": read(call, "name", str)}
    return {"type": "tool_call", **names, "arguments": to_arguments(call.get("input"))}


def read_chat_call(call: Message) -> Message:
    tool = read(call, "function", dict) or read(call, "custom", dict)
    return {
        "id": read(call, "id", str),
        "name": read(tool, "name", str),
        "input": tool.get("arguments", tool.get("input")),
    }


def read_item_call(item: Message) -> Message | None:
    """In the Responses API, each kind of tool has its own type of item.

    The tools that the caller runs have a `call_id`.
    """
    if not read(item, "call_id", str) or _is_result(item):
        return None

    inputs = (item.get(name) for name in ("arguments", "input", "action", "actions", "operation"))
    given = next((candidate for candidate in inputs if candidate is not None), None)
    return {"id": item["call_id"], "name": read(item, "name", str) or item.get("type"), "input": given}


def _list_given(fields: Message, text_name: str, list_name: str) -> list[Message]:
    text = read(fields, text_name, str)
    return [{"role": "user", "content": text}] if text else list_objects(fields.get(list_name))


def _to_result_part(holder: Message, id_name: str, content_name: str) -> Message:
    response = read_text(holder.get(content_name))
    return {"type": "tool_call_response", "id": read(holder, id_name, str), "response": response}


def _read_chat_message(message: Message) -> Message:
    role = read(message, "role", str) or "user"
    if role == "tool":
        return {"role": role, "parts": [_to_result_part(message, "tool_call_id", "content")]}

    calls = [to_call_part(read_chat_call(call)) for call in list_objects(message.get("tool_calls"))]
    return {"role": role, "parts": [*to_text_parts(message.get("content")), *calls]}


def _is_result(item: Message) -> bool:
    return read(item, "type", str).endswith(("_output", "_response"))


def _read_item(item: Message) -> Message | None:
    if _is_result(item):
        return {"role": "tool", "parts": [_to_result_part(item, "call_id", "output")]}
    if call := read_item_call(item):
        return {"role": "assistant", "parts": [to_call_part(call)]}
    return {"role": item["role"], "parts": to_text_parts(item.get("content"))} if read(item, "role", str) else None


def _read_blocks(message: Message) -> Message:
    parts = to_text_parts(read(message, "content", str))
    for block in list_objects(message.get("content")):
        if block.get("type") == "tool_use":
            parts.append(to_call_part(block))
        elif block.get("type") == "tool_result":
            parts.append(_to_result_part(block, "tool_use_id", "content"))
        else:
            parts += to_text_parts(block.get("text"))
    return {"role": read(message, "role", str) or "user", "parts": parts}
