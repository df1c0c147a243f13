"""A call as an `award` and its `result`: for `durable=True`, for nodes with gates, and between releases."""

import asyncio
import json
import time
from collections.abc import Callable
from typing import Any

from ..calls.failure_cause import CAUSE_MARK, read_cause
from ..calls.values import encode, invalid, pack, to_json, unpack
from ..connection.connection import Connection
from ..connection.liveness import Liveness, watch_after
from ..protocol.moves import MOVABLE_MARK, REFUSAL_MARK, MoveScope, read_refusal
from ..protocol.wire import CALL_MARK, RESUMED_MARK, AmpError, Content, Message, new_id, now_ms
from .directory import Peer, list_agents

# The largest inline value. As text with escapes, such a value stays below the 64 KiB of a message's string.
INLINE_BYTES_MAX = 24 * 1024


async def to_content(
    connection: Connection, what: str, value: Any, reads_text: bool, error: Message | None = None
) -> Any:
    """A value that a message cannot hold exactly travels as JSON text, which only the libraries read."""
    payload = encode(what, value)
    for path, kind in [] if reads_text else payload.get("types", []):
        if kind != "date":
            raise invalid(what, path, f"only a call to an agent with typed skills can carry the type {kind}")
    is_plain = "types" not in payload and error is None and isinstance(value, str | dict) and _fits_message(value, 0)
    if not reads_text or (is_plain and len(to_json(payload)) < INLINE_BYTES_MAX):
        return payload["value"]
    packed = await pack(connection.node, payload, INLINE_BYTES_MAX)
    return {CALL_MARK: to_json({**packed, **({"error": error} if error else {})})}


def _fits_message(value: Any, depth: int) -> bool:
    if isinstance(value, dict):
        has_bad_key = any(
            key in ("__proto__", "constructor", "prototype", CALL_MARK) or len(key) > 128 for key in value
        )
        return not has_bad_key and len(value) <= 1000 and _fits_message([*value, *value.values()], depth)
    if isinstance(value, list | tuple):
        return depth < 30 and len(value) < 2000 and all(_fits_message(item, depth + 1) for item in value)
    if isinstance(value, str):
        return value.isascii() or not any("\ud800" <= char <= "\udfff" for char in value)
    # Canonical JSON writes a large float as an integer, and -0 as 0.
    return not isinstance(value, int | float) or (abs(value) < 2**53 and repr(value) != "-0.0")


async def from_content(connection: Connection, content: Content, sender: str) -> tuple[Any, Message | None]:
    """The value, and the error whose data it is."""
    if not isinstance(content, dict) or not isinstance(content.get(CALL_MARK), str):
        return content, None
    payload = json.loads(content[CALL_MARK])
    return await unpack(connection.node, payload, sender), payload.get("error")


async def request_task(
    connection: Connection,
    worker: Peer,
    label: str,
    content: Content,
    seconds: float,
    lease: float | None = None,
    facts: Message | None = None,
    task: str = "",
    move_scope: MoveScope | None = None,
    on_resumed: Callable[[], None] | None = None,
) -> Any:
    """With `lease`, it gives up on a worker that is offline for so many seconds.

    `on_resumed` is called if the worker may have begun the task twice.
    """
    task = task or new_id()
    award = new_id()
    ms = round(1000 * seconds)
    task = (facts or {}).get("step", {}).get("id", task)
    # A journal step must not move to another replica, because a repetition must find the worker's stored answer.
    movable = {MOVABLE_MARK: move_scope} if move_scope and "step" not in (facts or {}) else {}
    late = AmpError("AMP-1505", f"{worker.name} did not finish the task in time.", {"outcome": "unknown"})
    if ms <= 0:
        raise late

    def is_end(message: Message) -> bool:
        if message["type"] == "receipt":
            return message["level"] == "dead" and award in message["ids"]
        return message["type"] in ("result", "failure", "decline") and (message["from"], message["task"]) == (
            worker.did,
            task,
        )

    async def wait(inbox: asyncio.Queue[Message]) -> Message:
        terms = {
            "deadlineAt": now_ms() + ms,
            "ttlMs": ms,
            "ext": {"amp/skill": label, **({} if facts is None else {CALL_MARK: facts}), **movable},
        }
        await connection.send(type="award", id=award, to=worker.did, task=task, fencing=1, content=content, **terms)
        return await (_read_while_online(connection, worker, inbox, lease) if lease else inbox.get())

    with connection.inbox(is_end) as inbox:
        try:
            end = await asyncio.wait_for(wait(inbox), seconds)
        except BaseException as error:
            if not connection.reading.done():
                connection.spawn(connection.send(type="cancel", to=worker.did, task=task))
            if isinstance(error, asyncio.TimeoutError):
                raise late from None
            raise
    if end["type"] == "result":
        if on_resumed is not None and end.get("ext", {}).get(RESUMED_MARK) is True:
            on_resumed()
        if end.get("ext", {}).get("work", {}).get("complete") is False:
            raise AmpError("AMP-1407", f"{worker.name} ran out of budget.")
        return end["content"]
    if end["reason"] == "deadline":
        raise late
    code = "AMP-1408" if end["type"] == "receipt" else "AMP-1407"
    refusal = end.get("ext", {}).get(REFUSAL_MARK) if end["type"] == "decline" else None
    details = {} if refusal is None else {"refusal": refusal, "reason": end["reason"]}
    if cause := read_cause(end.get("ext", {}).get(CAUSE_MARK)):
        details["cause"] = cause
    raise AmpError(
        code,
        f"{worker.name} failed at the task: {end['reason']}.",
        {"outcome": {"failure": "failed", "decline": "not-started"}.get(end["type"], "unknown"), **details},
    )


async def request_any_instance(
    connection: Connection,
    worker: Peer,
    label: str,
    content: Content,
    seconds: float,
    lease: float | None = None,
    facts: Message | None = None,
    task: str = "",
    on_resumed: Callable[[], None] | None = None,
) -> Any:
    """A search names one instance of a deployed or autoscaled agent, which may pass the task to an idle one."""
    ends_at = time.monotonic() + seconds
    try:
        return await request_task(
            connection, worker, label, content, seconds, lease, facts, task, "instances", on_resumed
        )
    except AmpError as error:
        moved_to = (read_refusal(error) or {}).get("to")
        if not (other := moved_to and await _find_other_instance(connection, worker.did, moved_to)):
            raise
    left = ends_at - time.monotonic()
    return await request_task(connection, other, label, content, left, lease, facts, task, on_resumed=on_resumed)


async def _find_other_instance(connection: Connection, worker: str, suggested: str) -> Peer | None:
    """The worker only suggests, so the requester checks that both have the same identity."""
    listed = {agent["did"]: agent for agent in await list_agents(connection, [worker, suggested])}
    identity = listed.get(worker, {}).get("identity")
    if identity is None or listed.get(suggested, {}).get("identity") != identity:
        return None
    return Peer(suggested, listed[suggested]["name"])


async def _read_while_online(
    connection: Connection, worker: Peer, inbox: asyncio.Queue[Message], lease: float
) -> Message:
    timer: asyncio.TimerHandle | None = None
    gone = {"type": "gone", "reason": ""}

    def on_event(event: Liveness) -> None:
        nonlocal timer
        gone["reason"] = "" if event.verdict == "alive" else f": {event.describe_silence()}"
        if not event.is_online:
            timer = timer or connection.loop.call_later(lease, inbox.put_nowait, gone)
        elif timer:
            timer.cancel()
            timer = None

    stop = watch_after(connection, [worker.did], on_event)
    try:
        if (message := await inbox.get()) is gone:
            raise AmpError("AMP-1408", f"{worker.name} went offline{gone['reason']}.", {"outcome": "unknown"})
        return message
    finally:
        stop()
        if timer:
            timer.cancel()
