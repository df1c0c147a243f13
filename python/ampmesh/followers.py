"""`on_record`. client/define/serve-followers.ts explains the turns and their times."""

import asyncio
import re
import time
from collections.abc import Awaitable, Callable, Mapping
from dataclasses import dataclass
from typing import Any

from .connection import Connection
from .instances import is_own_turn
from .journal import running_journal
from .limiter import Limiter
from .querying import Sources
from .running import call
from .serving import SkillHandler
from .tasks import Task
from .texts import derive_id, without_none
from .typed import Skill, State
from .wire import AmpError, Message, log

STORE_AFTER_SECONDS = 5
QUIET_TURN_SECONDS = 30
TURN_SECONDS_MAX = 600
WAIT_SECONDS = 2
PAUSE_SECONDS = 1
RETRY_SECONDS = 5


@dataclass(frozen=True)
class RecordBatch:
    records: list[Message]
    """Each has `machine`, `source`, `file` and `text`. Those of one log are in order."""
    gaps: list[Message]
    """The new gaps. With the `severity` "cut", lines may be lost. With "failed" or "unread", they are delayed."""


@dataclass(frozen=True)
class Follower:
    filter: Mapping[str, Any]
    handle: Callable[[RecordBatch], Any]


class Followers:
    def __init__(self, name: str, followers: Mapping[str, Follower], connection: Connection, sources: Sources) -> None:
        self._name = name
        self._followers = followers
        self._connection = connection
        self._sources = sources
        self._started = asyncio.Event()

        state = f"records-{re.sub(r'[^A-Za-z0-9_-]', '', name)[:16]}-{derive_id(name)[:6]}"
        self._turn = Skill("amp-records", "Follows records", state=State(state, {"reported": []}), llm="hide")
        self.handler = SkillHandler(self._turn, self._take_turn, {})
        self.handler.limiter = Limiter(len(followers) + 1)

    def start(self, call_skill: Callable[..., Awaitable[Any]]) -> None:
        self._started.set()
        for key in self._followers:
            self._connection.spawn(self._request_turns(key, call_skill))

    async def _request_turns(self, key: str, call_skill: Callable[..., Awaitable[Any]]) -> None:
        last_code = None

        while not self._connection.workload.draining.is_set():
            next_at = time.monotonic() + PAUSE_SECONDS
            try:
                if await is_own_turn(self._connection, key):
                    await call_skill(self._turn, "", key=key, timeout=TURN_SECONDS_MAX)
                last_code = None
            except AmpError as error:
                if error.code != last_code:
                    log.warning('%s is not following "%s", and tries again: %s', self._name, key, error)
                last_code = error.code
            await asyncio.sleep(next_at - time.monotonic())

    async def _take_turn(self, _: str, task: Task) -> str:
        follower = self._followers.get(str(task.key))
        # During an upgrade, only another version may have it.
        if follower is None:
            return ""

        await self._started.wait()
        # Without a journal, the keepers store no records.
        journal = running_journal.set(None)
        try:
            await self._deliver_batches(follower, task)
        except Exception:
            # The turn still succeeds, which stores the cursor of the batches before this one.
            log.exception("%s failed", self._name, extra={"agent": self._name})
            await asyncio.sleep(RETRY_SECONDS)
        finally:
            running_journal.reset(journal)
        return ""

    async def _deliver_batches(self, follower: Follower, task: Task) -> None:
        workload = self._connection.workload
        end_at = time.monotonic() + QUIET_TURN_SECONDS

        while not workload.draining.is_set() and time.monotonic() < end_at:
            next_at = time.monotonic() + PAUSE_SECONDS
            is_first = "cursor" not in task.state
            batch, progress, has_more = await self._read_batch(follower, task.state)

            if batch.gaps:
                log.warning('%s has a gap in "%s": %s', self._name, task.key, _describe_gaps(batch.gaps))
            if batch.records or batch.gaps:
                end_at = min(end_at, time.monotonic() + STORE_AFTER_SECONDS)
                with workload.track("tasks", task.deadline_at):
                    await call(follower.handle, batch)
            task.state = progress

            # Until the first cursor is stored, a restart would begin at a later line.
            if is_first and "cursor" in progress:
                return
            if not has_more:
                await asyncio.sleep(next_at - time.monotonic())

    async def _read_batch(self, follower: Follower, before: Message) -> tuple[RecordBatch, Message, bool]:
        cursor = before.get("cursor")
        try:
            result = await self._sources.follow(**follower.filter, cursor=cursor, wait=WAIT_SECONDS)
        except AmpError as error:
            # For example, no machine matches the selector yet.
            coverage = {"gaps": [{"severity": "failed", "text": str(error)}]}
            result = {"records": [], "cursor": cursor, "hasMore": False, "coverage": coverage}

        due = [gap for gap in result["coverage"]["gaps"] if gap["severity"] in ("failed", "unread", "cut")]
        # The first cursor must not depend on the handler, so lasting gaps wait for the next batch.
        if cursor is None and result["cursor"] is not None:
            due = []

        known = set(before["reported"])
        gaps = [gap for gap in due if gap["severity"] == "cut" or _identify_gap(gap) not in known]
        progress = without_none({"cursor": result["cursor"], "reported": [_identify_gap(gap) for gap in due]})
        return RecordBatch(result["records"], gaps), progress, result["hasMore"]


def _identify_gap(gap: Message) -> str:
    """The reason why a source fails can change during one outage."""
    text = "" if gap["severity"] == "failed" and "source" in gap else gap["text"]
    return derive_id(gap["severity"], gap.get("machine", ""), gap.get("source", ""), text)


def _describe_gaps(gaps: list[Message]) -> str:
    first, *others = gaps
    where = f"{first['source']} on {first['machine']}: " if "source" in first else ""
    return ascii(where + first["text"]) + (f" (and {len(others)} more)" if others else "")
