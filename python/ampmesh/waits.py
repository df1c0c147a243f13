"""Sleeps and approvals that survive their worker. It is the counterpart of client/define/keyed/waits.ts."""

import asyncio
import math
from typing import Any

from .approvals import ask_person
from .connection import Connection
from .idle import DELAY_MS_MAX
from .journal import Journal, Step, running_step
from .texts import derive_id
from .typed import misuse
from .wire import Message, now_ms

# Repeating a shorter sleep costs less than recording it.
RECORDED_MS_MIN = 1_000
# A suspended handler runs again from its start, which a sleep within a usual deadline does not justify.
SUSPENDED_MS_MIN = 60_000
SUSPENDED_WITH_DEADLINE_MS_MIN = 3_600_000
# An upgrade may change a wait. One that changes in each attempt would never end.
CHANGES_MAX = 3
# The name of the error with which a worker accepts a caller's offer to wait for a person. Its data is the question.
NEEDS_APPROVAL = "amp/needs-approval"
UNANSWERED = {"verdict": "deny", "reason": "nobody answered in time"}


def describe_denial(answer: Message) -> str:
    return ": ".join(filter(None, ["a person denied it", answer.get("reason")]))


async def sleep_durably(journal: Journal, ms: int) -> None:
    if ms < RECORDED_MS_MIN:
        with journal.track(Step("", running_step.get())):
            return await asyncio.sleep(ms / 1000)

    async def sleep(step: Step) -> None:
        step.is_unrecorded = True
        is_long = ms >= (SUSPENDED_MS_MIN if journal.may_wait else SUSPENDED_WITH_DEADLINE_MS_MIN)
        until_at = await _record_start(journal, step, is_long) + ms

        if is_long and until_at - now_ms() > RECORDED_MS_MIN:
            journal.wait(step, untilAt=until_at)
        await _sleep_until(journal, until_at)

    await journal.run("sleep", ms, sleep)


async def ask_durably(journal: Journal, asked: Message, subject: Any, is_for_tool: bool = False) -> Message:
    """`subject` identifies the approval. Unlike the question, it must not name the replica."""

    async def ask(step: Step) -> Any:
        id = derive_id(step.id, "answer")
        if id in journal.records:
            return await journal.read(journal.records[id])

        until_at = await _record_start(journal, step, True) + asked.get("timeoutMs", math.inf)
        if until_at <= now_ms():
            return UNANSWERED
        if not journal.is_durable:
            return await ask_at_node(journal.connection, asked)

        timeout = {"timeoutMs": min(asked["timeoutMs"], DELAY_MS_MAX)} if "timeoutMs" in asked else {}
        journal.wait(step, untilAt=until_at, approval={**asked, **timeout, "id": id}, isForTool=is_for_tool)
        answering = asyncio.ensure_future(journal.idle.await_answer(id))
        try:
            await _sleep_until(journal, until_at, answering)
            return await journal.read(answering.result()) if answering.done() else UNANSWERED
        finally:
            answering.cancel()

    return dict(await journal.run("approval", subject, ask))


async def ask_at_node(connection: Connection, asked: Message) -> Message:
    """Asks in the approval queue of the agent's node, and waits in memory."""
    asking = ask_person(connection, asked["question"], asked.get("opinions", {}), asked.get("options"))
    try:
        return await asyncio.wait_for(asking, asked["timeoutMs"] / 1000 if "timeoutMs" in asked else None)
    except asyncio.TimeoutError:
        return UNANSWERED


async def _sleep_until(journal: Journal, until_at: float, *ends: asyncio.Future[Any]) -> None:
    """A suspension ends it, also in a task that the handler has not awaited."""
    seconds = (until_at - now_ms()) / 1000 if until_at < math.inf else None
    await asyncio.wait([journal.suspension, *ends], timeout=seconds, return_when=asyncio.FIRST_COMPLETED)


async def _record_start(journal: Journal, step: Step, may_suspend: bool) -> int:
    """Returns when the first attempt reached this wait."""
    id = derive_id(step.id, "start")
    if id in journal.records:
        return int(await journal.read(journal.records[id]))

    head = f'{{"place":"{step.parent.id if step.parent else ""} {journal.position}",'
    if may_suspend and sum(text.startswith(head) for text in journal.records.values()) >= CHANGES_MAX:
        raise misuse("A sleep or an approval differs each time that the handler runs. Compute it in `agent.step`.")

    at_ms = now_ms()
    await journal.record(id, f'{head}"value":{at_ms}}}')
    return at_ms
