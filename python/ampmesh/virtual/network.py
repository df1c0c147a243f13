"""The socket and the HTTP routes of a simulated node."""

import asyncio
import base64
import contextvars
import io
import json
import time
from collections.abc import Iterator, Mapping
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import Any, BinaryIO

from websockets.exceptions import ConnectionClosed

from .. import study
from ..connection.http_post import Response
from ..connection.node import Node
from ..define.typed import misuse
from ..protocol.wire import AmpError, Message
from .world import World

COMPLETIONS_ROUTE = "/v1/chat/completions"


class Socket:
    def __init__(self, world: World, node: int) -> None:
        self._world = world
        self._loop = asyncio.get_running_loop()
        self._context = contextvars.copy_context()
        self._inbox: asyncio.Queue[str | None] = asyncio.Queue()
        self._id = world.listen(self._receive)
        world.act("open", id=self._id, node=node)

    async def recv(self) -> str:
        text = await self._inbox.get()
        if text is None:
            self._inbox.put_nowait(None)
            raise ConnectionClosed(None, None)
        return text

    async def send(self, text: str) -> None:
        self._world.act("send", id=self._id, text=text)

    async def close(self) -> None:
        self._world.act("close", id=self._id)

    def _receive(self, text: str | None) -> None:
        """Gets an empty text when the socket opens, and None when it closes."""
        if text is None:
            del self._world.receivers[self._id]
        if not self._loop.is_closed():
            self._loop.call_soon_threadsafe(self._inbox.put_nowait, text, context=self._context)


@dataclass(frozen=True)
class VirtualNode(Node):
    index: int
    world: World = field(repr=False)

    async def connect(self) -> Socket:
        socket = Socket(self.world, self.index)
        await socket.recv()
        return socket

    @contextmanager
    def open(self, method: str, path: str, body: bytes | None = None, *_: Any, **__: Any) -> Iterator[BinaryIO]:
        route = path.partition("?")[0]
        if route.startswith("/blobs/"):
            reply = self._transfer(route, body)
        elif route == "/shared-models":
            reply = json.dumps([{"name": "default"}]).encode()
        elif route == "/shared-models/demand":
            reply = b"{}"
        elif route == COMPLETIONS_ROUTE:
            reply = self._complete(json.loads(body or b"")).body
        else:
            advice = "`ask`, `search`, `sources`, `documents` and `board` need real nodes."
            self.world.refuse(f"The request {method} {route}", advice)
        yield io.BytesIO(reply)

    async def post(self, path: str, body: bytes, headers: dict[str, str]) -> Response:
        if path == COMPLETIONS_ROUTE:
            return await asyncio.to_thread(self._complete, json.loads(body))
        return Response(200, {}, await asyncio.to_thread(self.fetch, "POST", path, body))

    def _transfer(self, path: str, body: bytes | None) -> bytes:
        data = None if body is None else base64.b64encode(body).decode()
        reply = self.world.request("blob", node=self.index, path=path, data=data)
        if reply["status"] != 200:
            code = "AMP-1503" if reply["status"] == 503 else "AMP-1502"
            raise AmpError(code, f"The node answers {reply['status']} for {path}.")
        return base64.b64decode(reply["data"])

    def _complete(self, request: Message) -> Response:
        texts = {message["role"]: message["content"] for message in request["messages"]}
        prompt = texts.get("user", "")

        if script := study._current.script:
            time.sleep(study._current.script_seconds)
            given = script(prompt)
            answer: Message = dict(given) if isinstance(given, Mapping) else {"text": given}
            if not isinstance(answer.get("text"), str):
                raise misuse(f"The function of `script_llm` must return a text, not {given!r}.")
        else:
            asked = {"model": request["model"], "prompt": prompt, "system": texts.get("system", "")}
            if "response_format" in request:
                asked["schema"] = request["response_format"]["json_schema"]["schema"]
            answer = self.world.request("llm", **asked)

        reason = "length" if answer.get("isCutOff") else "stop"
        choice = {"message": {"content": answer["text"]}, "finish_reason": reason}
        bill = {"tokens": answer.get("tokens", answer.get("tokenCount")), "cost": answer.get("cost")}
        reply = {"choices": [choice], "usage": {"total_tokens": bill["tokens"]}}
        return Response(200, {"x-ampmesh-bill": json.dumps(bill)}, json.dumps(reply).encode())


def list_nodes(world: World) -> list[Node]:
    """The `.invalid` domain never resolves to a real host (RFC 2606)."""
    places = range(world.terms["nodeCount"])
    return [VirtualNode(f"http://n{at}.invalid", "simulated", f"n{at}", at, world) for at in places]
