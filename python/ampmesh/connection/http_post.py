"""An HTTP request that cancelling its task really ends, so that an LLM server stops writing."""

import asyncio
import http.client
import socket
from collections.abc import Callable, Mapping
from contextlib import closing, suppress
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from ..define.running import call
from ..protocol.wire import AmpError

CONNECT_SECONDS = 30
# A busy node accepts connections more slowly than an agent opens them, and the system resets some of those beyond its
# backlog. So among many open requests, only a few connections wait for the node, which confirms each with status 100.
CROWD_SIZE = 256
UNACCEPTED_MAX = 64


@dataclass(frozen=True)
class Response:
    status: int
    headers: Mapping[str, str]
    """With names in lower case."""
    body: bytes


@dataclass
class _OpenRequests:
    count: int = 0
    turns: asyncio.Semaphore = field(default_factory=lambda: asyncio.Semaphore(UNACCEPTED_MAX))


_open: dict[tuple[asyncio.AbstractEventLoop, str], _OpenRequests] = {}


async def post(origin: str, path: str, body: bytes, headers: Mapping[str, str]) -> Response:
    key = (asyncio.get_running_loop(), origin)
    requests = _open.setdefault(key, _OpenRequests())
    requests.count += 1
    try:
        if requests.count > CROWD_SIZE and origin.startswith("http:"):
            return await _post_in_turn(origin, path, body, headers, requests.turns)
        return await _post_now(origin, path, body, headers)
    finally:
        requests.count -= 1
        if requests.count == 0:
            del _open[key]


async def _post_in_turn(
    origin: str, path: str, body: bytes, headers: Mapping[str, str], turns: asyncio.Semaphore
) -> Response:
    loop = asyncio.get_running_loop()
    await turns.acquire()
    has_turn = True

    def end_turn() -> None:
        nonlocal has_turn
        if has_turn:
            has_turn = False
            turns.release()

    try:
        expecting = {**headers, "expect": "100-continue"}
        return await _post_now(origin, path, body, expecting, lambda: loop.call_soon_threadsafe(end_turn))
    finally:
        end_turn()


async def _post_now(
    origin: str, path: str, body: bytes, headers: Mapping[str, str], on_accepted: Callable[[], object] | None = None
) -> Response:
    kind = http.client.HTTPSConnection if origin.startswith("https:") else http.client.HTTPConnection
    link = kind(urlsplit(origin).netloc, timeout=CONNECT_SECONDS)

    def send(_: None) -> Response:
        with closing(link):
            link.connect()
            # A slow server may read a prompt for an hour. Keep-alive probes still find a node whose machine is gone.
            link.sock.settimeout(None)
            link.sock.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
            for name, seconds in (("TCP_KEEPIDLE", 60), ("TCP_KEEPINTVL", 20)):
                if hasattr(socket, name):
                    link.sock.setsockopt(socket.IPPROTO_TCP, getattr(socket, name), seconds)

            link.request("POST", path, body, headers)
            if on_accepted is not None:
                # `getresponse` skips status 100.
                link.sock.recv(1, socket.MSG_PEEK)
                on_accepted()

            reply = link.getresponse()
            return Response(reply.status, {name.lower(): value for name, value in reply.getheaders()}, reply.read())

    try:
        response: Response = await call(send, None)
        return response
    except (OSError, http.client.HTTPException) as error:
        facts = {"isBrokenOff": True} if isinstance(error, ConnectionResetError | http.client.IncompleteRead) else {}
        raise AmpError("AMP-1503", f"No node answers at {origin}: {error}", facts) from None
    finally:
        # The request's thread may close the socket at the same moment.
        with suppress(OSError):
            if (opened := link.sock) is not None:
                opened.shutdown(socket.SHUT_RDWR)
