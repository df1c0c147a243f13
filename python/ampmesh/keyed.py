"""Calls with a key: tasks in the queue of a skill's state, which commits the key's next state with each result."""

import asyncio
import json
from contextlib import suppress
from functools import partial
from typing import Any

from .connection import Connection
from .environment import qualify
from .failover import failure_of
from .incoming import Reported, describe_error
from .keys import read_state_key
from .limiter import Refusal
from .outgoing import Request
from .queues import TRANSIENT, GivenBack, Queue
from .serving import SkillHandler, SkillRequest
from .tasks import Task
from .typed import Skill, State, misuse
from .values import PAYLOAD_BYTES_MAX, encode, to_json, unpack
from .wire import CALL_MARK, AmpError, Message, activity, new_id, now_ms

QUEUE_PREFIX = "@state."
KEY_BYTES_MAX = 128
CLAIMED_AT_ONCE = 500


def to_text(what: str, value: Any, **head: Any) -> str:
    """The payload of a call as JSON text, which a queue stores unchanged."""
    text = to_json({**{name: one for name, one in head.items() if one is not None}, **encode(what, value)})
    if len(text) > PAYLOAD_BYTES_MAX:
        raise AmpError("AMP-1002", f"{what} has more than {PAYLOAD_BYTES_MAX} characters as JSON.")
    return text


async def from_text(connection: Connection, text: str) -> Message:
    payload = json.loads(text)
    own = {"value": payload.get("value"), "types": payload.get("types", [])}
    return {**payload, "value": await unpack(connection.node, own, connection.did)}


def check_key(skill: Skill[Any, Any], key: Any, held: tuple[str, ...]) -> State:
    """`held` are the keys, as `state/key`, whose handlers wait for this call."""
    if skill.state is None:
        raise misuse(f"The skill {skill.name} takes no `key`, because it declares no `state`.")
    is_text = isinstance(key, str) and key.encode(errors="ignore").decode() == key
    if not is_text or not 0 < len(key.encode()) <= KEY_BYTES_MAX:
        raise misuse(f"The skill {skill.name} has state, so give `key`: a text of 1 to {KEY_BYTES_MAX} bytes.")
    if f"{skill.state.name}/{key}" in held:
        raise misuse(f'{skill.name} would wait for ever: a handler that waits for this call holds the key "{key}".')
    return skill.state


async def call_by_key(
    connection: Connection, state: State, key: str, held: tuple[str, ...], request: Request
) -> Message:
    """Returns the worker's `name` and the output as `value`."""
    skill, id, queue = request.skill, new_id(), Queue(connection, QUEUE_PREFIX + qualify("state", state.name))
    head = {**request.head, "skill": skill, "name": connection.name, "held": held, "traceparent": request.traceparent}
    text = to_text(f"The input of {skill}", request.value, **head)
    is_stored = False

    async def add() -> None:
        # It is repeated for a minute, and keepers know its id for longer.
        terms = {"id": id, "key": key, "deadlineMs": max(1, round(1000 * request.seconds))}
        await queue._call("add", {"tasks": [{**terms, **await queue._pack(text)}]})

    async def await_result() -> Any:
        nonlocal is_stored
        await asyncio.shield(adding)
        is_stored = True
        while True:
            try:
                return await queue.result(id)
            except AmpError as error:
                if error.code not in TRANSIENT:
                    raise

    async def cancel() -> None:
        # If the cancellation fails, the call has either finished, or its deadline ends it.
        with suppress(AmpError):
            await adding
            await queue.cancel(id)

    def explain(error: BaseException) -> BaseException:
        is_ended = isinstance(error, AmpError) and error.code == "AMP-2003"
        if isinstance(error, asyncio.TimeoutError) or (is_ended and "deadline" in str(error)):
            what = f'{skill} did not finish for the key "{key}" within {request.seconds:g} s.'
            todo = (
                "Check that an agent with this skill runs, or raise `timeout`."
                if is_stored
                else 'The keepers did not confirm the call: see "ampmesh queue keepers".'
            )
            return AmpError("AMP-1505", f"{what} {todo}", {"outcome": "unknown", "kind": "deadline"})
        if is_ended:
            return failure_of("The replicas", skill, {"kind": "unknown", "message": str(error).rstrip(".")})
        if not isinstance(error, AmpError):
            return error
        is_refused = not is_stored and error.code in ("AMP-1005", "AMP-1212", "AMP-2005")
        todo = " Calls with a key need nodes of release 0.6.0 or later." if error.code == "AMP-1005" else ""
        what = str(error).removeprefix(f"{error.code} ") + todo
        return AmpError(error.code, what, {"outcome": "not-started" if is_refused else "unknown"})

    adding = asyncio.ensure_future(add())
    try:
        result = await asyncio.wait_for(await_result(), request.seconds)
    except (AmpError, asyncio.TimeoutError, asyncio.CancelledError) as error:
        connection.spawn(cancel())
        raise explain(error) from None
    reply = await from_text(connection, result)
    if "error" in reply:
        raise failure_of(reply["name"], skill, reply["error"], reply["value"])
    return reply


class StateWorker:
    """Runs the calls of one state. The state arrives with each call, so an idle key costs the agent nothing."""

    def __init__(self, connection: Connection, name: str, handlers: list[SkillHandler]) -> None:
        self._connection, self._name = connection, name
        self._handlers = {one.skill.name: one for one in handlers}
        self._queue_name = QUEUE_PREFIX + qualify("state", name)
        self._key = read_state_key()
        self._free = max(one.limiter.concurrency for one in handlers)
        self._freed = asyncio.Event()

    async def serve(self) -> None:
        """Returns when the agent drains and its calls have ended. Raises `AmpError` if another key owns the state."""
        connection = self._connection
        queue = Queue(connection, self._queue_name, self._key.permit(connection.mesh, connection.did))
        running: set[asyncio.Task[None]] = set()
        while not connection.workload.draining.is_set():
            if self._free <= 0:
                self._freed.clear()
                await self._freed.wait()
                continue
            for claimed in await queue._claim(min(self._free, CLAIMED_AT_ONCE)):
                self._count_free(-1)
                running.add(task := connection.spawn(queue._attempt(claimed, partial(self._work, queue, claimed))))
                task.add_done_callback(running.discard)
                task.add_done_callback(lambda _: self._count_free(1))
        if running:
            await asyncio.wait(running)

    def _count_free(self, change: int) -> None:
        self._free += change
        self._freed.set()

    async def _work(self, queue: Queue, claimed: Message) -> Message:
        """The fields of the attempt's `finish`."""
        connection, key, what = self._connection, claimed["key"], f"The state {self._name}"
        call = await from_text(connection, await queue._unpack(claimed))
        if (handler := self._handlers.get(call["skill"])) is None or handler.skill.state is None:
            raise GivenBack
        left_ms = claimed.get("leftMs")
        terms = {"type": "call", "id": claimed["id"], "task": claimed["id"], "fencing": claimed["fencing"]}
        caller = {"from": claimed["owner"], "name": str(call["name"]), "content": call["value"]}
        facts = {"deadlineAt": left_ms and now_ms() + left_ms, "ext": {CALL_MARK: {"trace": call.get("traceparent")}}}
        task = Task(connection, {**terms, **caller, **facts})
        task.key, task.state = key, {}
        # Stored fields that this version does not know stay in the state, so a rollback loses nothing.
        texts = [to_text(what, handler.skill.state.initial), await queue._unpack(claimed["keyState"])]
        for text in filter(None, texts):
            task.state.update((await from_text(connection, text))["value"])
        before, held = to_text(what, task.state), (*call["held"], f"{self._name}/{key}")
        head = {**call, "checked": True}
        request = SkillRequest(connection, task, call["value"], head, held=held, on_wait=self._count_free)
        activity(connection.name, f"← {call['name']} call {call['skill']} for {key}")
        try:
            output = await asyncio.wait_for(handler.run(request), None if left_ms is None else left_ms / 1000)
            reply = to_text(f"The output of {call['skill']}", output, name=connection.name)
            if not isinstance(task.state, dict | None):
                raise TypeError("the state must be a dict, or None to delete it")
            after = None if task.state is None else to_text(what, task.state)
            if after != before and handler.options.get("read_only"):
                raise ValueError("it is read-only, but changed its state")
        except Exception as error:
            if isinstance(error, asyncio.TimeoutError) or (isinstance(error, Refusal) and error.kind == "overloaded"):
                raise GivenBack from None
            data = error.data if isinstance(error, Reported) else None
            return await queue._pack(to_text("", data, name=connection.name, error=describe_error(error)))
        if after == before:
            return await queue._pack(reply)
        return {**await queue._pack(reply), "keyState": {} if after is None else await queue._pack(after)}


def list_state_workers(connection: Connection, handlers: list[SkillHandler]) -> list[StateWorker]:
    by_state: dict[str, list[SkillHandler]] = {}
    for one in handlers:
        if one.skill.state is not None:
            by_state.setdefault(one.skill.state.name, []).append(one)
    return [StateWorker(connection, name, own) for name, own in by_state.items()]
