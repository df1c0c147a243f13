"""Writes a scripted reply in each API, whole and as events, as client/define/llm/write-reply.ts does."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ...protocol.wire import Message
from .json_fields import parse_object


@dataclass(frozen=True)
class WrittenReply:
    id: str
    model: str
    text: str
    calls: list[Message]
    tokens: int
    is_cut_off: bool


def _write_chat(reply: WrittenReply) -> tuple[Message, list[Any]]:
    message: Message = {"role": "assistant", "content": reply.text}
    for index, call in enumerate(reply.calls):
        called = {"type": "function", "function": {"name": call["name"], "arguments": call["input"]}}
        message.setdefault("tool_calls", []).append({"index": index, "id": call["id"], **called})

    usual = "tool_calls" if reply.calls else "stop"
    choice = {"index": 0, "finish_reason": "length" if reply.is_cut_off else usual}
    head = {"id": reply.id, "created": 0, "model": reply.model}
    chunk = {**head, "object": "chat.completion.chunk", "choices": [{**choice, "delta": message}]}
    return {**head, "object": "chat.completion", "choices": [{**choice, "message": message}]}, [chunk, "[DONE]"]


def _write_response(reply: WrittenReply) -> tuple[Message, list[Any]]:
    head = {"id": reply.id, "object": "response", "created_at": 0, "model": reply.model}
    output: list[Message] = []
    events: list[Message] = [{"type": "response.created", "response": {**head, "status": "in_progress", "output": []}}]

    def add(fields: Message, empty: Message, *steps: Message) -> None:
        item = {**fields, "id": f"{reply.id}-{len(output)}", "status": "completed"}
        place = {"output_index": len(output)}
        output.append(item)
        events.append({"type": "response.output_item.added", **place, "item": {**item, **empty}})
        events.extend({**step, **place, "item_id": item["id"], "content_index": 0} for step in steps)
        events.append({"type": "response.output_item.done", **place, "item": item})

    if reply.text or not reply.calls:
        part = {"type": "output_text", "text": reply.text, "annotations": []}
        add(
            {"type": "message", "role": "assistant", "content": [part]},
            {"content": []},
            {"type": "response.content_part.added", "part": {**part, "text": ""}},
            {"type": "response.output_text.delta", "delta": reply.text, "logprobs": []},
        )
    for call in reply.calls:
        add(
            {"type": "function_call", "call_id": call["id"], "name": call["name"], "arguments": call["input"]},
            {"arguments": ""},
            {"type": "response.function_call_arguments.delta", "delta": call["input"]},
        )

    status = "incomplete" if reply.is_cut_off else "completed"
    usage = {"input_tokens": reply.tokens, "output_tokens": 0, "total_tokens": reply.tokens}
    details = {"reason": "max_output_tokens"} if reply.is_cut_off else None
    whole = {**head, "status": status, "incomplete_details": details, "output": output, "usage": usage}
    events.append({"type": f"response.{status}", "response": whole})
    return whole, [{**event, "sequence_number": at} for at, event in enumerate(events)]


def _write_message(reply: WrittenReply) -> tuple[Message, list[Any]]:
    usage = {"input_tokens": reply.tokens, "output_tokens": 0}
    head = {"id": reply.id, "type": "message", "role": "assistant", "model": reply.model, "usage": usage}
    content: list[Message] = []
    events: list[Message] = [{"type": "message_start", "message": {**head, "content": []}}]

    def add(block: Message, empty: Message, delta: Message) -> None:
        index = len(content)
        content.append(block)
        events.append({"type": "content_block_start", "index": index, "content_block": {**block, **empty}})
        events.append({"type": "content_block_delta", "index": index, "delta": delta})
        events.append({"type": "content_block_stop", "index": index})

    if reply.text or not reply.calls:
        add({"type": "text", "text": reply.text}, {"text": ""}, {"type": "text_delta", "text": reply.text})
    for call in reply.calls:
        block = {"type": "tool_use", **call, "input": parse_object(call["input"])}
        add(block, {"input": {}}, {"type": "input_json_delta", "partial_json": call["input"]})

    usual = "tool_use" if reply.calls else "end_turn"
    end = {"stop_reason": "max_tokens" if reply.is_cut_off else usual, "stop_sequence": None}
    events += [{"type": "message_delta", "delta": end, "usage": usage}, {"type": "message_stop"}]
    return {**head, **end, "content": content}, events


REPLY_WRITERS: dict[str, Callable[[WrittenReply], tuple[Message, list[Any]]]] = {
    "/chat/completions": _write_chat,
    "/responses": _write_response,
    "/messages": _write_message,
}
