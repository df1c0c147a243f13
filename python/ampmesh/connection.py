"""The socket to the node. It rejoins as the same agent and resends messages that the node has not accepted."""

import asyncio
import hashlib
import json
import os
import time
from collections.abc import Callable, Coroutine
from pathlib import Path
from typing import Any

import websockets
from websockets.exceptions import ConnectionClosed, WebSocketException

from .node import Node, home
from .running import Workload
from .wire import AmpError, Message, log, new_id

MESSAGE_BYTES_MAX = 256 * 1024
RECONNECT_SECONDS = 300
WARNINGS = ("AMP-1203", "AMP-1403")
TAKEN_OVER = "AMP-1209"


class Connection:
    node: Node
    did: str
    reading: asyncio.Task[None]
    """Ends with the reason when the agent cannot go on."""

    def __init__(self, find: Callable[[], list[Node]], join: Message, hear: Callable[[Message], None]) -> None:
        self.loop = asyncio.get_running_loop()
        self._find, self._join, self._hear = find, join, hear
        self.workload = Workload()
        self.listeners: set[Callable[[Message], None]] = set()
        self._socket: Any = None
        # By id or request: the waiting future, and the text to resend if that is safe.
        self._waiting: dict[str, tuple[asyncio.Future[Message], str | None]] = {}
        self._running: set[asyncio.Task[Any]] = set()

    async def open(self) -> None:
        # The node holds the agent's key, so the agent goes back to the one that knows it.
        await self._attach(max(self._find(), key=lambda node: self._secret_file(node).exists()))
        self.reading = self.loop.create_task(self._read())

    async def close(self) -> None:
        tasks = [*self._running, self.reading]
        for task in tasks:
            task.cancel()
        await asyncio.gather(*tasks, return_exceptions=True)
        await self._socket.close()

    def spawn(self, work: Coroutine[Any, Any, Any]) -> asyncio.Task[Any]:
        """Run a background task until `close`. Its failure is logged."""

        def end(task: asyncio.Task[Any]) -> None:
            self._running.discard(task)
            if not task.cancelled() and task.exception():
                log.error("%s failed", self._join["name"], exc_info=task.exception())

        task = self.loop.create_task(work)
        self._running.add(task)
        task.add_done_callback(end)
        return task

    async def send(self, **message: Any) -> str:
        """Send a message to other agents. Returns its id once the node has it on disk."""
        key: str = message.setdefault("id", new_id())
        await self._wait(key, message, True)
        return key

    async def request(self, **message: Any) -> Message:
        """Send a request to the node. A deposit is never resent, since it would count twice."""
        key = new_id()
        return await self._wait(key, {**message, "request": key}, message["type"] != "deposit")

    async def decision(self, message: Message, seconds: float) -> Message:
        """Send `vote` or `decide`, and wait for the event that confirms the vote or reports the outcome."""
        return await self._wait(message["decision"], message, True, seconds)

    async def confirm(self, message: Message, level: str) -> None:
        await self._write(json.dumps({"type": "receipt", "level": level, "ids": [message["id"]]}))

    async def _wait(
        self, key: str, message: Message, is_repeatable: bool, seconds: float = RECONNECT_SECONDS
    ) -> Message:
        if self.reading.done():
            raise AmpError("AMP-1211", "The agent has left the mesh.")
        fields = {name: value for name, value in message.items() if value is not None}
        text = json.dumps(fields, ensure_ascii=False, allow_nan=False)
        if len(text.encode()) > MESSAGE_BYTES_MAX:
            raise AmpError("AMP-1002", f"A message can have at most {MESSAGE_BYTES_MAX} bytes. Send more as a file.")
        answer: asyncio.Future[Message] = self.loop.create_future()
        self._waiting[key] = (answer, text if is_repeatable else None)
        try:
            await self._write(text)
            return await asyncio.wait_for(answer, seconds)
        except asyncio.TimeoutError:
            raise AmpError("AMP-1505", f'The node did not answer "{message["type"]}".') from None
        finally:
            del self._waiting[key]

    async def _write(self, text: str) -> None:
        try:
            await self._socket.send(text)
        except ConnectionClosed:
            log.debug("not sent now; both sides repeat what was not confirmed")

    def _settle(self, key: str, outcome: Message | AmpError) -> None:
        answer, _ = self._waiting.get(key, (None, None))
        if answer is None or answer.done():
            return
        if isinstance(outcome, AmpError):
            answer.set_exception(outcome)
        else:
            answer.set_result(outcome)

    def _secret_file(self, node: Node) -> Path:
        digest = hashlib.sha256(f"{node.place} {self._join['name']}".encode()).hexdigest()
        return home() / "agents" / f"python-{digest[:24]}.resume"

    async def _attach(self, node: Node) -> None:
        file = self._secret_file(node)
        resume = file.read_text() if file.exists() else ""
        connect: Any = websockets.connect
        try:
            socket = await connect(f"ws{node.origin[4:]}/amp/mesh", subprotocols=["amp.v1.json"], max_size=2**23)
            await socket.send(json.dumps({**self._join, "token": node.token, "resume": resume, "acknowledge": True}))
            welcome = json.loads(await asyncio.wait_for(socket.recv(), 30))
        except (OSError, asyncio.TimeoutError, WebSocketException) as error:
            raise AmpError("AMP-1503", f"No node answers at {node.origin}: {error}") from None
        if welcome["type"] != "welcome":
            await socket.close()
            raise AmpError(welcome["code"], welcome["message"])
        if "resume" in welcome:
            file.parent.mkdir(0o700, parents=True, exist_ok=True)
            with open(file, "w", opener=lambda path, flags: os.open(path, flags, 0o600)) as secret:
                secret.write(welcome["resume"])
        self._socket, self.node, self.did = socket, node, welcome["did"]
        log.info("%s joined %s as %s", self._join["name"], node.origin, self.did)

    async def _read(self) -> None:
        try:
            while True:
                try:
                    await self._dispatch(json.loads(await self._socket.recv()))
                except ConnectionClosed:
                    await self._attach_again()
        finally:
            for key in self._waiting:
                self._settle(key, AmpError("AMP-1211", "The agent has left the mesh."))

    async def _attach_again(self) -> None:
        log.warning("%s lost the connection to its node; retrying", self._join["name"])
        ends_at, pause = time.monotonic() + RECONNECT_SECONDS, 0.05
        while True:
            await asyncio.sleep(pause := min(2, pause * 2))
            try:
                await self._attach(next((one for one in self._find() if one.place == self.node.place), self.node))
                break
            except AmpError as error:
                if error.code != "AMP-1503" or time.monotonic() > ends_at:
                    raise
        for key, (_, text) in list(self._waiting.items()):
            if text is None:
                self._settle(key, AmpError("AMP-1505", "The connection broke. The message may have been lost."))
            else:
                await self._write(text)

    async def _dispatch(self, message: Message) -> None:
        match message["type"]:
            case "ping":
                await self._write(json.dumps({**message, "type": "pong"}))
            case "found" | "sensed":
                self._settle(message["request"], message)
            case "error":
                error = AmpError(message["code"], message["message"])
                if error.code == TAKEN_OVER:
                    raise error
                if error.code in WARNINGS:
                    log.debug("%s", error)
                elif message.get("about") in self._waiting:
                    self._settle(message["about"], error)
                else:
                    log.warning("%s", error)
            case "receipt":
                dead = AmpError("AMP-1408", f"The message could not be delivered: {message.get('reason')}.")
                for key in message["ids"]:
                    self._settle(key, dead if message["level"] == "dead" else message)
                self._hear(message)
            case _:
                if message["type"] == "event" and message["event"].get("kind") in ("voted", "decided"):
                    self._settle(message["event"].get("decision", ""), message["event"])
                for listener in (self._hear, *self.listeners):
                    listener(message)
