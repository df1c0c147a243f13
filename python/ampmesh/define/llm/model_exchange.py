"""One HTTP request of a framework to a model: sends it to the node or to another provider, and reads the reply."""

import asyncio
import functools
import importlib
import inspect
import json
import re
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any
from weakref import WeakKeyDictionary

from ...connection.connection import Connection
from ...protocol.wire import Message
from ..scope import in_scope
from ..typed import misuse
from .llm import Script, to_prompt
from .reply_reader import ReplyReader, describe_chat, join_text, read_object
from .shared_llm import find_price, measure

# Stands for the agent's node, which may be unknown yet or may change. No resolver knows the name, so a call that
# bypasses the client fails, instead of bypassing the budget.
SHARED_URL = "http://ampmesh.invalid/v1"
EVENT_END = re.compile(rb"\n\r?\n")

_clients: WeakKeyDictionary[Connection, dict[bool, Any]] = WeakKeyDictionary()


@dataclass(frozen=True)
class ModelExchange:
    request: Any
    """A request of httpx, whose body has been read."""
    is_background: bool

    @functools.cached_property
    def asked(self) -> Message:
        return read_object(self.request.content)

    @property
    def is_shared(self) -> bool:
        return str(self.request.url).startswith(f"{SHARED_URL}/")


@dataclass(frozen=True)
class ModelReply:
    response: Any
    """A response of httpx, which must be closed."""
    measure: Callable[[Message], Message]
    """Turns the usage of a reply into `tokens` and `cost`."""
    hides_usage: bool = False
    """The framework has not asked for the event with the usage, and may not expect it."""


@functools.cache
def import_httpx() -> Any:
    """The module whose clients the installed `openai` takes. That is `httpx2` since its version 3."""
    try:
        client = importlib.import_module("openai").DefaultAsyncHttpxClient
    except ImportError:
        raise misuse("`model_client` needs the package openai: pip install openai.", "frameworks") from None
    base = next(one for one in client.__mro__ if one.__module__.startswith("httpx"))
    return importlib.import_module(base.__module__.partition(".")[0])


async def send_model_request(connection: Connection, exchange: ModelExchange) -> ModelReply:
    asked, request = exchange.asked, exchange.request
    model = str(asked.get("model", ""))
    shared: list[Message] = []
    if exchange.is_shared and model:
        shared = json.loads(await asyncio.to_thread(connection.node.fetch, "GET", "/shared-models"))

    # A streamed chat completion states its usage only on request.
    options = asked["stream_options"] if isinstance(asked.get("stream_options"), dict) else {}
    is_chat_stream = asked.get("stream") is True and request.url.path.endswith("/chat/completions")
    hides_usage = is_chat_stream and options.get("include_usage") is not True
    with_usage = {**asked, "stream_options": {**options, "include_usage": True}}
    response = await _send(connection, exchange, json.dumps(with_usage).encode() if hides_usage else request.content)

    # Some servers take no `stream_options`.
    if hides_usage and response.status_code in (400, 422):
        await response.aclose()
        response = await _send(connection, exchange, request.content)

    price = find_price(shared, model, response.headers)
    return ModelReply(response, lambda usage: measure(usage, price), hides_usage)


async def _send(connection: Connection, exchange: ModelExchange, body: bytes) -> Any:
    given = exchange.request
    url, headers = str(given.url), given.headers.copy()
    for name in ("host", "content-length", "transfer-encoding"):
        headers.pop(name, None)

    if exchange.is_shared:
        url = f"{connection.node.origin}/v1{url.removeprefix(SHARED_URL)}"
        headers["authorization"] = f"Bearer {connection.node.token}"
        if exchange.is_background:
            headers["x-ampmesh-priority"] = "background"

    request = import_httpx().Request(given.method, url, headers=headers, content=body, extensions=given.extensions)
    return await _open_client(connection, exchange.is_shared).send(request, stream=True)


def _open_client(connection: Connection, is_for_node: bool) -> Any:
    """All handlers share its connections, until the agent leaves."""
    clients = _clients.setdefault(connection, {})

    async def close_at_end() -> None:
        try:
            await asyncio.Future()
        finally:
            await clients.pop(is_for_node).aclose()

    if is_for_node not in clients:
        httpx = import_httpx()
        # The node's token is not for a proxy of the environment.
        clients[is_for_node] = httpx.AsyncClient(limits=httpx.Limits(max_connections=None), trust_env=not is_for_node)
        with in_scope(None):
            connection.spawn(close_at_end())
    return clients[is_for_node]


async def answer_by_script(script: Script, exchange: ModelExchange) -> ModelReply:
    """In a test or a simulation, the script gets the last message. It answers with text, and calls no tools."""
    asked = exchange.asked
    if not asked.get("messages"):
        raise misuse("A scripted LLM answers only the chat completions of `model_client`.", "frameworks")

    given = script(
        to_prompt(join_text(asked["messages"][-1].get("content")), describe_chat(asked).system, asked.get("model"))
    )
    scripted = await given if inspect.isawaitable(given) else given
    reply = scripted if isinstance(scripted, Mapping) else {"text": scripted}

    message = {"role": "assistant", "content": str(reply["text"])}
    head = {"id": "scripted", "created": 0, "model": asked.get("model", "scripted")}
    choice = {"index": 0, "finish_reason": "stop"}
    if asked.get("stream"):
        chunk = {**head, "object": "chat.completion.chunk", "choices": [{**choice, "delta": message}]}
        text, kind = f"data: {json.dumps(chunk)}\n\ndata: [DONE]\n\n", "text/event-stream"
    else:
        whole = {**head, "object": "chat.completion", "choices": [{**choice, "message": message}]}
        text, kind = json.dumps(whole), "application/json"

    response = import_httpx().Response(200, headers={"content-type": kind}, content=text.encode())
    return ModelReply(response, lambda _: {"tokens": reply.get("tokens"), "cost": reply.get("cost")})


def is_event_stream(headers: Mapping[str, str]) -> bool:
    return "event-stream" in headers.get("content-type", "")


async def read_reply(reply: ModelReply, reader: ReplyReader, add: Callable[[bytes], Awaitable[object]]) -> bytes:
    """Passes the body to `reader` and on to `add`, but returns its end: the bill is sent before a framework goes on."""
    if not is_event_stream(reply.response.headers):
        body: bytes = await reply.response.aread()
        reader.take(body)
        return body

    rest = end = b""
    async for chunk in reply.response.aiter_bytes():
        events, rest = _split_events(rest + chunk)
        passed = b""
        for event in events:
            is_usage = reader.take(_read_data(event))
            if reader.is_ended:
                end += event
            elif not (is_usage and reply.hides_usage):
                passed += event

        if passed:
            await add(passed)
        if reader.is_ended:
            break

    reader.take(_read_data(rest))
    return end + rest


def _split_events(data: bytes) -> tuple[list[bytes], bytes]:
    """The whole events, and the start of the next one."""
    cuts = [0, *(found.end() for found in EVENT_END.finditer(data))]
    return [data[start:end] for start, end in zip(cuts, cuts[1:], strict=False)], data[cuts[-1] :]


def _read_data(event: bytes) -> bytes:
    return b"\n".join(line.removeprefix(b"data:").strip() for line in event.splitlines() if line.startswith(b"data:"))
