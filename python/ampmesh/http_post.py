"""An HTTP request that cancelling its task really ends, so that an LLM server stops writing."""

import http.client
import socket
from collections.abc import Mapping
from contextlib import closing, suppress
from dataclasses import dataclass
from urllib.parse import urlsplit

from .running import call
from .wire import AmpError

# As long as Node.js waits for a response.
SILENCE_SECONDS = 300


@dataclass(frozen=True)
class Response:
    status: int
    headers: Mapping[str, str]
    """With names in lower case."""
    body: bytes


async def post(origin: str, path: str, body: bytes, headers: Mapping[str, str]) -> Response:
    kind = http.client.HTTPSConnection if origin.startswith("https:") else http.client.HTTPConnection
    link = kind(urlsplit(origin).netloc, timeout=SILENCE_SECONDS)

    def send(_: None) -> Response:
        with closing(link):
            link.request("POST", path, body, headers)
            reply = link.getresponse()
            return Response(reply.status, {name.lower(): value for name, value in reply.getheaders()}, reply.read())

    try:
        response: Response = await call(send, None)
        return response
    except (OSError, http.client.HTTPException) as error:
        raise AmpError("AMP-1503", f"No node answers at {origin}: {error}") from None
    finally:
        # The thread may close it at the same moment.
        with suppress(OSError):
            if (opened := link.sock) is not None:
                opened.shutdown(socket.SHUT_RDWR)
