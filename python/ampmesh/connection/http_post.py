"""An HTTP request that cancelling its task really ends, so that an LLM server stops writing."""

import http.client
import socket
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from urllib.parse import urlsplit

from ..define.running import call
from ..protocol.wire import AmpError

CONNECT_SECONDS = 30


@dataclass(frozen=True)
class Response:
    status: int
    headers: Mapping[str, str]
    """With names in lower case."""
    body: bytes


async def post(origin: str, path: str, body: bytes, headers: Mapping[str, str]) -> Response:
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
