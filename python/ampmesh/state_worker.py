"""The worker's side of calls with a key."""

import asyncio
import math
from contextlib import nullcontext, suppress
from functools import partial
from typing import Any

from .connection import Connection
from .heartbeats import sending_heartbeats
from .incoming import Reported, describe_error
from .journal import Journal, running_journal
from .keys import read_state_key
from .limiter import Refusal
from .live import LiveWriter
from .queues import TRANSIENT, Attempt, GivenBack, Queue, Suspended
from .serving import SkillHandler, SkillRequest
from .states import NewerState, read_state, write_state
from .tasks import Task
from .texts import from_text, is_unsupported, queue_of_state, to_text, warn_once
from .tracking import code_of
from .wire import CALL_MARK, AmpError, Message, activity, now_ms, remember

CLAIMED_AT_ONCE = 500
# How long other replicas have to take a call that this one has failed at, before the caller gets that failure.
PASS_ON_MS = 10_000
# A replica must be able to start while the keepers are down.
OWNER_CHECK_SECONDS = 4


class StateWorker:
    """Runs the calls of one state. The state arrives with each call, so an idle key costs the agent nothing."""

    def __init__(self, connection: Connection, name: str, handlers: list[SkillHandler]) -> None:
        self._connection = connection
        self._name = name
        self._handlers = {one.skill.name: one for one in handlers}
        self._queue_name = queue_of_state(name)
        self._key = read_state_key()
        self._free = max(one.limiter.concurrency for one in handlers)
        self._freed = asyncio.Event()
        self._passed_on: dict[str, tuple[str, float]] = {}

    async def check_owner(self) -> None:
        """Raises `AmpError` if the keepers say that another key owns the state."""
        try:
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(self._open_queue()._call("claim", {"count": 0}), OWNER_CHECK_SECONDS)
        except AmpError as error:
            if error.code not in TRANSIENT:
                raise

    async def serve(self) -> None:
        """Returns when the agent drains and its calls have ended. Raises `AmpError` if another key owns the state."""
        connection = self._connection
        queue = self._open_queue()
        running: set[asyncio.Task[None]] = set()
        while not connection.workload.draining.is_set():
            if self._free <= 0:
                self._freed.clear()
                await self._freed.wait()
                continue
            for claimed in await queue._claim(min(self._free, CLAIMED_AT_ONCE)):
                self._count_free(-1)
                attempt = Attempt(queue, claimed)
                running.add(task := connection.spawn(attempt.run(partial(self._work, attempt))))
                task.add_done_callback(running.discard)
                task.add_done_callback(lambda _: self._count_free(1))
        if running:
            await asyncio.wait(running)

    def _open_queue(self) -> Queue:
        connection = self._connection
        return Queue(connection, self._queue_name, self._key.permit(connection.mesh, connection.did))

    def _count_free(self, change: int) -> None:
        self._free += change
        self._freed.set()

    async def _work(self, attempt: Attempt) -> Message:
        """The fields of the attempt's `finish`."""
        reply, until_at = self._passed_on.get(attempt.id, ("", 0))
        if now_ms() < until_at:
            raise GivenBack
        # Another replica that has taken the call may have suspended it since.
        if now_ms() < until_at + PASS_ON_MS:
            return await attempt.queue._pack(reply)

        heartbeat = attempt.claimed.get("heartbeat")
        with sending_heartbeats(self._connection.node, heartbeat) if heartbeat else nullcontext():
            reply, *changed = await self._take(attempt)

        fields = await attempt.queue._pack(reply)
        for state in changed:
            fields["keyState"] = {} if state is None else await attempt.queue._pack(state)
        return fields

    async def _take(self, attempt: Attempt) -> list[Any]:
        """The text of the reply, followed by that of the state if it has changed."""
        connection = self._connection
        claimed = attempt.claimed
        call = await from_text(connection, await attempt.queue._unpack(claimed))
        if (handler := self._handlers.get(call["skill"])) is None:
            raise GivenBack

        stored = await attempt.queue._unpack(claimed["keyState"])
        journal = Journal(attempt, await _load_steps(attempt), call.get("mayWait", False), handler.is_on_trial)
        live = LiveWriter(attempt)
        activity(connection.name, f"← {call['name']} call {call['skill']} for {claimed['key']}")

        running_journal.set(journal)
        running = asyncio.ensure_future(self._run_handler(handler, attempt, call, stored, live))
        ends: list[asyncio.Future[Any]] = [running, journal.suspension]
        try:
            seconds = claimed["leftMs"] / 1000 if "leftMs" in claimed else None
            await asyncio.wait(ends, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
            if journal.may_wait and journal.idle.has_held.done():
                # The deadline has moved, and the leader enforces it.
                await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
        finally:
            journal.idle.close()
            journal.is_interrupted |= running.cancel() or running.cancelled()
            journal.is_finished = not journal.is_interrupted

        if journal.suspension.done():
            await live.flush()
            await journal.flush()
            raise Suspended(journal.suspension.result())
        if journal.is_interrupted:
            raise GivenBack

        try:
            return running.result()
        except Exception as error:
            await live.flush()
            return [self._write_failure(handler, attempt, error)]

    async def _run_handler(
        self, handler: SkillHandler, attempt: Attempt, call: Message, stored: str | None, live: LiveWriter
    ) -> list[Any]:
        connection = self._connection
        declared = handler.skill.state
        assert declared is not None
        task = _open_task(connection, attempt.claimed, call)

        try:
            task.state = await read_state(connection, declared, stored)
        except Exception as error:
            if not isinstance(error, NewerState):
                connection.workload._record(call["skill"], "failed", code_of(error), str(error))
            raise

        before = write_state(declared, task.state)
        request = SkillRequest(
            connection,
            task,
            call["value"],
            {"checked": True, **call},
            held=(*call["held"], f"{self._name}/{task.key}"),
            on_wait=self._count_free,
            on_item=live.write if handler.options.get("live") else None,
        )
        reply = to_text(f"The output of {call['skill']}", await handler.run(request), name=connection.name)

        if (after := write_state(declared, task.state)) == before:
            return [reply]
        if handler.options.get("read_only"):
            raise ValueError("it is read-only, but changed its state")
        return [reply, after]

    def _write_failure(self, handler: SkillHandler, attempt: Attempt, error: Exception) -> str:
        """Raises `GivenBack` if another replica may succeed."""
        if isinstance(error, Refusal) and error.kind == "overloaded":
            raise GivenBack

        data = error.data if isinstance(error, Reported) else None
        reply = to_text("", data, name=self._connection.name, error=describe_error(error))
        if not isinstance(error, NewerState) and not (handler.is_on_trial and handler._judge(error)[0] == "failed"):
            return reply

        until_at = now_ms() + min(PASS_ON_MS, attempt.claimed.get("leftMs", math.inf) / 2)
        remember(self._passed_on, attempt.id, (reply, until_at))
        raise GivenBack


def _open_task(connection: Connection, claimed: Message, call: Message) -> Task:
    left_ms = claimed.get("leftMs")
    terms = {"type": "call", "id": claimed["id"], "task": claimed["id"], "fencing": claimed["fencing"]}
    caller = {"from": claimed["owner"], "name": str(call["name"]), "content": call["value"]}
    facts = {
        "deadlineAt": left_ms and now_ms() + left_ms,
        "ext": {CALL_MARK: {"trace": call.get("traceparent"), "tracestate": call.get("tracestate")}},
    }

    task = Task(connection, {**terms, **caller, **facts})
    task.key = claimed["key"]
    return task


async def _load_steps(attempt: Attempt) -> dict[str, str]:
    """A call whose steps cannot be read waits, because it would repeat them."""
    records: dict[str, str] = {}
    terms = attempt.fenced if attempt.claimed.get("progress") == {"hasSteps": True} else None

    try:
        while terms:
            page = await attempt.queue._request("steps", terms)
            for one in page["items"]:
                records[one["step"]] = await attempt.queue._unpack(one)
            terms = {**terms, "after": page["explain"]["next"]} if "next" in page["explain"] else None
    except AmpError as error:
        if not is_unsupported(error):
            raise
        warn_once("A call with recorded steps waits until the keepers' leader and its replica's node run 0.7.0.")
        raise GivenBack from None
    return records


def list_state_workers(connection: Connection, handlers: list[SkillHandler]) -> list[StateWorker]:
    by_state: dict[str, list[SkillHandler]] = {}
    for one in handlers:
        if one.skill.state is not None:
            by_state.setdefault(one.skill.state.name, []).append(one)
    return [StateWorker(connection, name, own) for name, own in by_state.items()]
