"""Tasks that were awarded to this agent."""

import asyncio
import json
import math
import threading
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field
from functools import cached_property
from typing import Any

from .connection import Connection
from .incoming import Reported
from .limiter import Context, Limiter, Refusal
from .node import files_of
from .values import show
from .wire import CALL_MARK, Content, Message, as_text, log, now_ms, reason_of

# A longer result goes as a file, since a message has 256 KiB.
INLINE_BYTES_MAX = 200_000
# The `ext` field of an award that its requester may send again after a crash.
REPEATABLE_MARK = "amp/repeatable"
# More answers than a worker produces while a crashed requester is replaced.
ANSWERS_MAX = 1024


class Request:
    """What a task and a job have in common."""

    def __init__(self, connection: Connection, message: Message, content: Content) -> None:
        self.content = content
        self.sender: str = message["from"]
        self.files = files_of(connection.node, message)
        self.known: list[Message] = (message.get("ext") or {}).get("known") or message.get("context", {}).get(
            "known", []
        )
        """Claims of the knowledge graph that are related to the request, each with `id`, `text` and `status`."""
        self.conversation: list[Message] = message.get("context", {}).get("conversation", [])
        """For a follow-up: the earlier turns, each with `role` and `text`."""
        self.cancelled = threading.Event()
        """Set when the work is no longer wanted. `cancelled.wait(seconds)` is a sleep that ends then."""
        self._connection = connection
        self._made: dict[str, bytes] = {}
        # A typed result that is too large fails, because its caller would not look for a file.
        self._is_typed = False

    @cached_property
    def text(self) -> str:
        return show(self.content)

    def attach(self, name: str, data: bytes | str) -> None:
        """Add a file to the result."""
        self._made[name] = data.encode() if isinstance(data, str) else data

    async def _pack(self, made: Any) -> Message:
        """What the user's function returned, as the fields of a message."""
        if made is None and not self._made:
            raise ValueError("the function returned nothing")
        text = f"Made {', '.join(self._made)}." if made is None else as_text(made)
        content = made if isinstance(made, dict) else text
        if not self._is_typed and len(as_text([content]).encode()) > INLINE_BYTES_MAX:
            name = "result.txt" if isinstance(made, str) else "result.json"
            self.attach(name, text)
            content = f"{text[:2000]}\n\n[All {len(text)} characters are in the attached {name}.]"
        keep = self._connection.node.keep
        return {"content": content, "attachments": [await asyncio.to_thread(keep, *one) for one in self._made.items()]}


@dataclass(frozen=True)
class Caller:
    """`person` and `groups` are set if the skill has an `audience`. An agent chooses its `name` itself."""

    did: str
    name: str
    person: str | None = None
    groups: list[str] = field(default_factory=list)
    is_llm: bool = False


class Task(Request):
    """One piece of work: `text`, `content`, `files`, `sender`."""

    def __init__(self, connection: Connection, award: Message) -> None:
        super().__init__(connection, award, award.get("content", ""))
        self.id: str = award["task"]
        self.is_resumed: bool = award.get("delivery", {}).get("redelivered", False)
        self.skill: str | None = award.get("ext", {}).get("amp/skill")
        """The skill that the requester wants, if it named one."""
        self.caller = Caller(self.sender, award.get("name", self.sender))
        self.deadline_at: int | None = award.get("deadlineAt")
        """Unix ms."""
        facts = award.get("ext", {}).get(CALL_MARK)
        self._call: Message | None = facts if isinstance(facts, dict) else None
        self.traceparent: str | None = (self._call or {}).get("trace")
        """The W3C `traceparent` of the call, as the parent of the handler's own OpenTelemetry spans."""
        self.tracestate: str | None = (self._call or {}).get("tracestate")
        self.key: str | None = None
        """For a skill with state. `id` then stays the same if the handler runs again after a crash."""
        self.state: Any = None
        """The key's dict. Change it or replace it: it is stored with the result. `None` deletes it."""
        self._is_mail = award["type"] == "award"
        self._head = {"to": self.sender, "parent": award["id"], "task": self.id, "fencing": award["fencing"]}

    def progress(self, share: float, text: str | None = None) -> None:
        """Tell the asker how much is done, 0 to 1. May be called from any thread."""
        if not self._is_mail:
            return
        said = self._connection.send(type="progress", share=share, content=text, **self._head)
        self._connection.loop.call_soon_threadsafe(self._connection.spawn, said)


def is_repeatable(award: Message) -> bool:
    return award.get("ext", {}).get(REPEATABLE_MARK) is True


class Tasks:
    """An award is acknowledged only when its work is done, so the node redelivers it after a crash."""

    def __init__(self, connection: Connection, work: Callable[[Task], Awaitable[Any]], limiter: Limiter) -> None:
        self._connection, self._work = connection, work
        self._limiter = limiter
        self._open: dict[tuple[str, str], tuple[Message, asyncio.Task[None]]] = {}
        # The answers to repeatable awards as JSON, oldest first.
        self._answers: dict[tuple[str, str, int], str] = {}

    def is_open(self, message: Message) -> bool:
        return any(award["id"] == message["id"] for award, _ in self._open.values())

    def is_working(self) -> bool:
        return bool(self._open)

    def start(self, award: Message) -> None:
        key = (award["from"], award["task"])
        if key in self._open and self._open[key][0]["fencing"] >= award["fencing"]:
            self._connection.spawn(self._connection.confirm(award, "delivered"))
            return
        if (answer := self._answers.get((*key, award["fencing"]))) and is_repeatable(award):
            self._connection.spawn(self._repeat(award, answer))
            return
        self.cancel(award)
        self._open[key] = (award, self._connection.spawn(self._run(award)))

    def cancel(self, message: Message) -> None:
        if known := self._open.pop((message["from"], message["task"]), None):
            known[1].cancel()
            self._connection.spawn(self._connection.confirm(known[0], "delivered"))

    async def _repeat(self, award: Message, answer: str) -> None:
        await self._connection.send(**{**json.loads(answer), "parent": award["id"]})
        await self._connection.confirm(award, "processed")

    async def _answer(self, award: Message, **answer: Any) -> None:
        await self._connection.send(**answer)
        if is_repeatable(award):
            self._answers[award["from"], award["task"], award["fencing"]] = json.dumps(answer, ensure_ascii=False)
            if len(self._answers) > ANSWERS_MAX:
                del self._answers[next(iter(self._answers))]

    async def _run(self, award: Message) -> None:
        task = Task(self._connection, award)
        ends_at = time.monotonic() + (award.get("deadlineAt", math.inf) - now_ms()) / 1000
        context = Context(ends_at, task.traceparent, tracestate=task.tracestate)
        async with self._limiter.run(context), self._connection.workload.hold():
            try:
                log.info("works on %r", task.text[:80])
                task.progress(0)
                seconds = (award["deadlineAt"] - now_ms()) / 1000 if "deadlineAt" in award else None
                made = await asyncio.wait_for(self._work(task), seconds)
                await self._answer(award, type="result", **task._head, **await task._pack(made))
            except (Refusal, Reported) as error:
                reason = f"{error.name}: {error}" if isinstance(error, Reported) else str(error)
                await self._answer(award, type="failure", reason=reason.rstrip(".")[:500], **task._head)
            except Exception as error:
                log.exception("failed at task %s", task.id, extra={"is_reported": True})
                await self._answer(award, type="failure", reason=reason_of(error), **task._head)
            self._open.pop((task.sender, task.id), None)
            await self._connection.confirm(award, "processed")
