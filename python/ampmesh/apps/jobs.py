"""Membership in a job's space: the agent reads what the others contribute, adds its part, and revises it."""

import asyncio
from collections.abc import Callable
from functools import partial
from typing import Any

from ..connection.connection import Connection
from ..define.running import call
from ..protocol.wire import Message, as_text, log, reason_of
from ..work.tasks import Request

SIGN_SECONDS = 10
REVISIONS_MAX = 2


class Space:
    """The entries of one job."""

    def __init__(self) -> None:
        self.entries: list[Message] = []
        self._changed = asyncio.Event()

    def add(self, entry: Message) -> None:
        self.entries.append(entry)
        self._changed.set()

    async def first(self, fits: Callable[[Message], bool]) -> Message:
        while (found := next(filter(fits, self.entries), None)) is None:
            self._changed.clear()
            await self._changed.wait()
        return found


class Job(Request):
    """A question that a team answers: `text`, `files`, `sender`, and the others' `contributions`."""

    def __init__(self, connection: Connection, goal: Message, space: Space) -> None:
        super().__init__(connection, goal, goal["query"])
        self.concern: str | None = None
        """What another member wants changed, when the function is called again."""
        self._space = space
        self._used: list[str] = []

    @property
    def contributions(self) -> list[Message]:
        """The current contributions, each with `name`, `from` and `content`."""
        replaced = {entry.get("supersedes") for entry in self._space.entries}
        made = [entry for entry in self._space.entries if entry["type"] in ("proposal", "build_on", "revise")]
        return [
            message for message in made if message["id"] not in replaced and message["from"] != self._connection.did
        ]

    async def wait_for(self, fits: Callable[[Message], bool] = bool, timeout: float = 60) -> Message:
        """The first matching contribution. This agent's part then references it as an input."""
        found = await asyncio.wait_for(
            self._space.first(lambda message: message in self.contributions and fits(message)), timeout
        )
        self._used.append(found["id"])
        return found


async def take_seat(
    connection: Connection, invite: Message, space: Space, part: str, work: Callable[[Job], Any]
) -> None:
    """Runs until it is cancelled, at the end of the job."""
    where = {"space": invite["space"], "thread": invite.get("thread")}
    await connection.send(type="accept", to=invite["from"], invitation=invite["id"], **where)
    goal = await space.first(lambda message: bool(message["type"] == "broadcast"))
    job = Job(connection, goal, space)
    log.info("contributes to %r", job.text[:80])

    async def note(**content: Message) -> None:
        await connection.send(type="progress", task=goal["id"], fencing=0, content=content, **where)

    async def give_signs(about: list[str]) -> None:
        while True:
            await note(intention={"about": about, "forMs": 3000 * SIGN_SECONDS})
            await asyncio.sleep(SIGN_SECONDS)

    said: Message = {"type": "proposal"}
    about = [part]
    reason = f"does not revise more than {REVISIONS_MAX} times"
    for _ in range(1 + REVISIONS_MAX):
        signs = connection.spawn(give_signs(about))
        try:
            async with connection.workload.hold():
                with connection.workload.track("jobs"):
                    made = await job._pack(await call(work, job, job.cancelled))
                own = await connection.send(meets=[part], references=sorted(set(job._used)), **said, **made, **where)
        except Exception as error:
            log.exception("failed at its part", extra={"is_reported": True})
            reason = reason_of(error)
            break
        finally:
            signs.cancel()
        doubt = await space.first(partial(_wants_change, own=own))
        job.concern = as_text(doubt.get("content", ""))
        said = {"type": "revise", "supersedes": own, "concern": doubt["id"] if doubt["type"] == "concern" else None}
        about = [part, doubt["id"]]
    await note(gaveUp={"about": about, "reason": reason})


def _wants_change(entry: Message, own: str) -> bool:
    if entry["type"] == "review":
        return bool(entry["of"] == own and entry["verdict"] == "change")
    is_about = own in (entry.get("parent"), *entry.get("references", []))
    return is_about and entry["type"] == "concern" and entry.get("severity") != "note"
