"""The worker's side of calls with a key."""

import asyncio
import json
import math
import time
from collections.abc import Awaitable
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import Any

from ...calls.incoming import Reported, describe_error
from ...calls.limiter import Refusal
from ...calls.place import waiting
from ...calls.text_consent import withdraw
from ...connection.connection import Connection
from ...connection.heartbeats import sending_heartbeats
from ...connection.keys import read_state_key
from ...protocol.terms import read_terms
from ...protocol.wire import CALL_MARK, AmpError, Message, activity, now_ms, remember
from ...queue.queues import TRANSIENT, Attempt, GivenBack, Queue, Suspended
from ...work.tasks import Task
from ...work.tracking import code_of
from ..journal.journal import Journal, JournalInit
from ..journal.step_records import UNDO_BEGUN, UNDO_WANTED, RecordedSteps, RecordWriter
from ..journal.undo import undo_steps
from ..serving import SkillHandler, SkillRequest
from .live import LiveWriter
from .states import NewerState, read_state, write_state
from .texts import from_text, queue_of_state, to_text

CLAIMED_AT_ONCE = 500
# How long other replicas have to take a call that this one has failed at, before the caller gets that failure.
PASS_ON_MS = 10_000
# A replica must be able to start while the keepers are down.
OWNER_CHECK_SECONDS = 4
# Time for an idle replica to claim a call that was given back.
MOVED_SECONDS = 0.3


class StateWorker:
    """Runs the calls of one state. The state arrives with each call, so an idle key costs the agent nothing."""

    def __init__(self, connection: Connection, name: str, handlers: list[SkillHandler]) -> None:
        self._connection = connection
        self._name = name
        self._handlers = {handler.skill.name: handler for handler in handlers}
        self._queue_name = queue_of_state(name)
        self._key = read_state_key()
        self._free = max(handler.limiter.concurrency for handler in handlers)
        self._freed = asyncio.Event()
        self._paused_until = -math.inf
        self._passed_on: dict[str, tuple[str, float]] = {}
        for skill in (handler.skill for handler in handlers):
            if skill.state is not None:
                connection.workload.note_state(skill.name, skill.state.name, skill.state.version, is_stored=False)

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
            if (pause := self._paused_until - time.monotonic()) > 0:
                await asyncio.sleep(max(pause, 0.001))
                continue
            asked_at = now_ms()
            for claimed in await queue._claim(min(self._free, CLAIMED_AT_ONCE)):
                self._count_free(-1)
                attempt = Attempt(queue, claimed, asked_at)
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
        failed = reply if now_ms() < until_at + PASS_ON_MS else None
        self._passed_on.pop(attempt.id, None)

        await attempt.confirm_lease()
        heartbeat = attempt.claimed.get("heartbeat")
        with sending_heartbeats(self._connection.node, heartbeat) if heartbeat else nullcontext():
            reply, *changed = await self._take(attempt, failed)

        fields = await attempt.queue._pack(reply)
        for state in changed:
            fields["keyState"] = {} if state is None else await attempt.queue._pack(state, beside=fields)
        return fields

    async def _take(self, attempt: Attempt, failed: str | None) -> list[Any]:
        """The text of the reply, followed by the text of the state if the state has changed."""
        connection = self._connection
        claimed = attempt.claimed
        call = await from_text(connection, await attempt.queue._unpack(claimed.get("undoInput", claimed)))
        if (handler := self._handlers.get(call["skill"])) is None:
            raise GivenBack

        stored = await attempt.queue._unpack(claimed["keyState"])
        records = await _load_steps(attempt)
        if failed is not None and UNDO_WANTED not in records:
            return [failed]

        # The reply to give after undoing the steps, or None to run forward. A pure undo has an empty reply.
        ending = "{}" if "undoInput" in claimed else failed
        if UNDO_BEGUN in records:
            ending = json.loads(records[UNDO_BEGUN])["value"]
        journal = _open_journal(handler, attempt, call, RecordedSteps(records), ending is not None)
        live = LiveWriter(attempt)
        activity(connection.name, f"← {call['name']} call {call['skill']} for {claimed['key']}", caller=call["name"])

        # A claimed call waits for a slot only if other skills share its limiter. It may then move to another replica.
        may_move = handler.limiter.is_shared and ending is None and not call.get("isPinned")
        handling = self._run_handler(handler, attempt, call, stored, live, may_move)
        running = journal.start(_check_path_after(journal, handling))
        try:
            if ending is None:
                return await self._run_forward(handler, journal, running, live)

            await asyncio.wait([running, journal.began], return_when=asyncio.FIRST_COMPLETED)
            await journal.order_in(None).await_replay()
            journal.suspend({})
            return await self._undo(journal, running, ending)
        finally:
            journal.is_interrupted |= running.cancel() or running.cancelled()
            journal.close()
            # The error of a handler that is only replayed, or already stopped, concerns nobody.
            running.add_done_callback(lambda ended: ended.cancelled() or ended.exception())

    async def _run_forward(
        self, handler: SkillHandler, journal: Journal, running: asyncio.Future[Any], live: LiveWriter
    ) -> list[Any]:
        attempt = journal.attempt
        ends: list[asyncio.Future[Any]] = [running, journal.suspension, attempt.undoing]
        seconds = attempt.claimed["leftMs"] / 1000 if "leftMs" in attempt.claimed else None
        await asyncio.wait(ends, timeout=seconds, return_when=asyncio.FIRST_COMPLETED)
        if journal.undoables or (journal.may_wait and journal.idle.has_held.done()):
            # The deadline may move, and the leader enforces it. So keep waiting without a timeout.
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)

        if journal.suspension.done():
            running.cancel()
            await live.flush()
            await journal.check_path()
            await journal.writer.flush()
            raise Suspended(journal.suspension.result())
        # Undo now only if all steps are replayed. If not, the next attempt declares the `undo` of the remaining steps.
        if attempt.undoing.done() and not journal.order_in(None).unreached:
            return await self._undo(journal, running, "{}")
        if not running.done() or running.cancelled():
            raise GivenBack

        try:
            return list(running.result())
        except Exception as error:
            await live.flush()
            reply = self._write_failure(handler, attempt, error)
        has_undo = journal.undoables or UNDO_WANTED in journal.records
        return await self._undo(journal, running, reply) if has_undo else [reply]

    async def _undo(self, journal: Journal, running: asyncio.Future[Any], reply: str) -> list[Any]:
        # An undo may call another key of this state.
        with waiting(self._count_free):
            await undo_steps(journal, running, reply)
        return [reply]

    async def _run_handler(
        self,
        handler: SkillHandler,
        attempt: Attempt,
        call: Message,
        stored: str | None,
        live: LiveWriter,
        may_move: bool,
    ) -> list[Any]:
        connection = self._connection
        declared = handler.skill.state
        assert declared is not None
        if "outsider" in attempt.claimed and not {"audience", "users_from"} & handler.options.keys():
            raise Refusal(
                "denied",
                f"its state {declared.name} serves only its owner and trusted machines. "
                "To admit others, give the skill an `audience`, or add or deploy its agent with --with",
            )

        task = _open_task(connection, attempt.claimed, call)
        task._terms = replace(task._terms, payer=attempt.payer)
        # Stored state holds texts of other requests, and recorded steps may be private. So only a fresh call keeps the
        # consent to show texts.
        if stored or attempt.claimed.get("progress") is not None:
            withdraw(task._consent)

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
            move_scope="any" if may_move else None,
        )
        output = await handler.run(request)
        reply = to_text(f"The output of {call['skill']}", output, name=connection.name, version=handler.version)

        if (after := write_state(declared, task.state)) == before:
            return [reply]
        if handler.options.get("read_only"):
            raise ValueError("it is read-only, but changed its state")
        if after is not None:
            connection.workload.note_state(call["skill"], declared.name, declared.version, is_stored=True)
        return [reply, after]

    def _write_failure(self, handler: SkillHandler, attempt: Attempt, error: Exception) -> str:
        """Raises `GivenBack` if another replica may succeed."""
        if isinstance(error, Refusal) and error.kind == "moved":
            self._paused_until = time.monotonic() + MOVED_SECONDS
            raise GivenBack(delay_ms=0)
        if isinstance(error, Refusal) and error.kind == "overloaded":
            raise GivenBack

        data = error.data if isinstance(error, Reported) else None
        reply = to_text("", data, name=self._connection.name, version=handler.version, error=describe_error(error))
        if not isinstance(error, NewerState) and not (handler.is_on_trial and handler._judge(error)[0] == "failed"):
            return reply

        until_at = now_ms() + min(PASS_ON_MS, attempt.claimed.get("leftMs", math.inf) / 2)
        remember(self._passed_on, attempt.id, (reply, until_at))
        raise GivenBack


def _open_journal(
    handler: SkillHandler, attempt: Attempt, call: Message, recorded: RecordedSteps, is_replay_only: bool
) -> Journal:
    origin = read_terms(call, attempt.claimed["owner"], str(call["name"])).origin
    init = JournalInit(
        attempt,
        recorded,
        RecordWriter(attempt, recorded, handler.skill.name, handler.version),
        handler.skill.name,
        errors=handler.options.get("errors", ()),
        may_wait=call.get("mayWait", False),
        replay=handler.options.get("replay"),
        is_on_trial=handler.is_on_trial,
        is_replay_only=is_replay_only,
        user_pass=origin.user_pass if origin else None,
    )
    return Journal(init)


async def _check_path_after(journal: Journal, handling: Awaitable[list[Any]]) -> list[Any]:
    try:
        texts = await handling
    except Reported:
        await journal.check_path()
        raise
    await journal.check_path()
    return texts


def _open_task(connection: Connection, claimed: Message, call: Message) -> Task:
    left_ms = claimed.get("leftMs")
    terms = {"type": "call", "id": claimed["id"], "task": claimed["id"], "fencing": claimed["fencing"]}
    caller = {"from": claimed["owner"], "name": str(call["name"]), "content": call["value"]}
    facts = {
        "deadlineAt": left_ms and now_ms() + left_ms,
        "ext": {CALL_MARK: {**call, "trace": call.get("traceparent")}},
    }

    task = Task(connection, {**terms, **caller, **facts})
    task.key = claimed["key"]
    return task


async def _load_steps(attempt: Attempt) -> dict[str, str]:
    records: dict[str, str] = {}
    terms = attempt.fenced if attempt.claimed.get("progress") == {"hasSteps": True} else None

    while terms:
        page = await attempt.queue._request("steps", terms)
        for item in page["items"]:
            records[item["step"]] = await attempt.queue._unpack(item)
        terms = {**terms, "after": page["explain"]["next"]} if "next" in page["explain"] else None
    return records


def list_state_workers(connection: Connection, handlers: list[SkillHandler]) -> list[StateWorker]:
    by_state: dict[str, list[SkillHandler]] = {}
    for handler in handlers:
        if handler.skill.state is not None:
            by_state.setdefault(handler.skill.state.name, []).append(handler)
    return [StateWorker(connection, name, own) for name, own in by_state.items()]
