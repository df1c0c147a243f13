"""Answers the calls of `agent.model_client` with the scripted LLM of a test or a simulation."""

import inspect
import json
from collections.abc import Mapping
from typing import Any

from ...protocol.wire import new_id
from ..keyed.texts import without_none
from ..typed import misuse
from .json_fields import to_arguments
from .llm import Script, to_prompt
from .model_exchange import ModelExchange, ModelReply, import_httpx
from .read_prompt import join_parts, read_prompt
from .write_reply import REPLY_WRITERS, WrittenReply


async def answer_by_script(script: Script, exchange: ModelExchange) -> ModelReply:
    """The script gets the last message as its prompt, which may be the result of a tool."""
    if (write := REPLY_WRITERS.get(exchange.route)) is None:
        raise misuse("A scripted LLM answers only Chat Completions, Responses and Messages.", "frameworks")

    system, messages = read_prompt(exchange.route, exchange.fields)
    given = script(to_prompt(join_parts(messages[-1]["parts"] if messages else []), system, exchange.model or None))
    scripted = await given if inspect.isawaitable(given) else given
    reply: Mapping[str, Any] = scripted if isinstance(scripted, Mapping) else {"text": scripted}

    calls = [
        {"id": call.get("id") or f"call_{new_id()}", "name": call["name"], "input": to_arguments(call.get("input", {}))}
        for call in reply.get("tool_calls", ())
    ]
    text = str(reply.get("text", ""))
    tokens = reply.get("tokens") or 0
    whole, events = write(
        WrittenReply(new_id(), exchange.model or "scripted", text, calls, tokens, bool(reply.get("is_cut_off")))
    )

    if exchange.fields.get("stream"):
        body = "".join(map(_to_event, events))
        kind = "text/event-stream"
    else:
        body = json.dumps(whole)
        kind = "application/json"
    response = import_httpx().Response(200, headers={"content-type": kind}, content=body.encode())
    return ModelReply(response, lambda _: without_none({"tokens": reply.get("tokens"), "cost": reply.get("cost")}))


def _to_event(event: Any) -> str:
    if isinstance(event, str):
        return f"data: {event}\n\n"
    name = f"event: {event['type']}\n" if "type" in event else ""
    return f"{name}data: {json.dumps(event)}\n\n"
