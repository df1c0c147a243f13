"""One HTTP request of a framework to a model: sends it to the node or to another provider, and reads the reply."""

import asyncio
import functools
import importlib
import json
import re
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any
from weakref import WeakKeyDictionary

from ...connection.connection import Connection
from ...protocol.wire import Message
from ..scope import in_scope
from ..typed import misuse
from .json_fields import parse_object, read
from .measure_reply import LOCAL_HOST, complete_bill, find_server, measure_reply, read_bill, report_bill_gap
from .reply_reader import ReplyReader

# Stands for the agent's node, which may be unknown yet or may change. No resolver knows the name, so a call that
# bypasses the client fails, instead of bypassing the budget.
SHARED_URL = "http://ampmesh.invalid/v1"
READ_ROUTES = ("/chat/completions", "/completions", "/responses", "/responses/compact", "/messages")
# These routes generate nothing.
FREE_ROUTES = re.compile(
    r"/(embeddings|responses/input_tokens|messages/count_tokens|files|uploads(/[^/]+/(parts|complete))?|cancel)$"
)
# LiteLLM states the cost of a reply that is not streamed in this header.
COST_HEADER = "x-litellm-response-cost"

_clients: WeakKeyDictionary[Connection, dict[bool, Any]] = WeakKeyDictionary()


@dataclass(frozen=True)
class ModelExchange:
    request: Any
    """A request of httpx, whose body has been read."""
    call_headers: dict[str, str]
    """The headers of the call. They are sent only to the agent's own node."""

    @functools.cached_property
    def fields(self) -> Message:
        return parse_object(self.request.content)

    @property
    def model(self) -> str:
        return read(self.fields, "model", str)

    @property
    def route(self) -> str:
        """The route is empty if no reader knows the route. Other APIs have paths that end with `/messages` too."""
        found = next((route for route in READ_ROUTES if self.request.url.path.endswith(route)), "")
        return "" if found == "/messages" and not isinstance(self.fields.get("messages"), list) else found

    @property
    def is_free(self) -> bool:
        return self.request.method != "POST" or FREE_ROUTES.search(self.request.url.path) is not None

    @property
    def is_shared(self) -> bool:
        return str(self.request.url).startswith(f"{SHARED_URL}/")


@dataclass(frozen=True)
class ModelReply:
    response: Any
    """A response of httpx, which must be closed."""
    measure: Callable[[ReplyReader], Message]
    """What the reply adds to the bill."""
    hides_usage: bool = False
    """The framework has not asked for the event with the usage, and may not expect it."""
    booked: Message | None = None
    """What the ledger has booked, if the reply of a shared model is whole or has failed."""


@functools.cache
def import_httpx() -> Any:
    """The module whose clients the installed SDK takes. That is `httpx2` since version 3 of `openai`."""
    for name in ("openai", "anthropic"):
        with suppress(ImportError):
            client = importlib.import_module(name).DefaultAsyncHttpxClient
            base = next(client_class for client_class in client.__mro__ if client_class.__module__.startswith("httpx"))
            return importlib.import_module(base.__module__.partition(".")[0])
    raise misuse("`model_client` needs the package openai or anthropic: pip install openai.", "frameworks")


async def send_model_request(connection: Connection, exchange: ModelExchange) -> ModelReply:
    fields = exchange.fields
    request = exchange.request

    # A streamed completion states its usage only on request.
    options = read(fields, "stream_options", dict)
    is_stream = fields.get("stream") is True and exchange.route.endswith("/completions")
    hides_usage = is_stream and options.get("include_usage") is not True
    with_usage = {**fields, "stream_options": {**options, "include_usage": True}}
    response = await _send(connection, exchange, json.dumps(with_usage).encode() if hides_usage else request.content)

    # Some servers do not know that field.
    is_refused = hides_usage and response.status_code in (400, 422)
    if is_refused and re.search(rb"stream_options|include_usage", await response.aread()):
        response = await _send(connection, exchange, request.content)

    own_server = {"isHosted": not LOCAL_HOST.fullmatch(request.url.host)}
    is_billed_by_node = exchange.is_shared and not exchange.is_free
    if is_billed_by_node:
        await report_bill_gap(connection, response.headers)

    server = await find_server(connection, exchange.model, response.headers) if is_billed_by_node else own_server
    booked = read_bill(response.headers) if is_billed_by_node else {}
    stated = "" if is_event_stream(response.headers) else response.headers.get(COST_HEADER, "")
    cost = float(stated) if re.fullmatch(r"\d+(\.\d+)?(e-\d+)?", stated) else None
    return ModelReply(
        response,
        lambda reader: measure_reply(reader, server, cost),
        hides_usage,
        complete_bill(booked, server) if booked else None,
    )


async def _send(connection: Connection, exchange: ModelExchange, body: bytes) -> Any:
    given = exchange.request
    url = str(given.url)
    headers = given.headers.copy()
    for name in ("host", "content-length", "transfer-encoding"):
        headers.pop(name, None)

    if exchange.is_shared:
        # Anthropic's clients add `/v1` themselves.
        url = f"{connection.node.origin}/v1{url.removeprefix(SHARED_URL).removeprefix('/v1')}"
        headers["authorization"] = f"Bearer {connection.node.token}"
        headers.update(exchange.call_headers)

    request = import_httpx().Request(given.method, url, headers=headers, content=body, extensions=given.extensions)
    return await _open_client(connection, exchange.is_shared).send(request, stream=True, follow_redirects=True)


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


def is_event_stream(headers: Mapping[str, str]) -> bool:
    return re.search("event-stream|ndjson", headers.get("content-type", "")) is not None


async def read_reply(reply: ModelReply, reader: ReplyReader, add: Callable[[bytes], Awaitable[object]]) -> bytes:
    """Passes the body to `reader` and on to `add`, but returns its end: the bill is sent before a framework goes on."""
    if not is_event_stream(reply.response.headers):
        body: bytes = await reply.response.aread()
        reader.read_whole(body)
        return body

    end = b""
    try:
        async for chunk in reply.response.aiter_bytes():
            passed = b"".join(sent for sent, data in reader.read(chunk) if not (reply.hides_usage and _is_usage(data)))
            if reader.is_ended or reader.fault is not None:
                end += passed
            elif passed:
                await add(passed)
            if reader.is_ended:
                break
    except import_httpx().TransportError:
        # The server's own error says more than the loss of its connection.
        if reader.fault is None:
            raise
    return end + reader.end()


def _is_usage(event: Message) -> bool:
    return event.get("choices") == [] and bool(event.get("usage")) and not event.get("error")
