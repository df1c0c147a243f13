"""Sleeps and approvals that survive their worker. It is the counterpart of client/define/journal/waits.ts."""

import asyncio
import math
from typing import Any

from ...connection.connection import Connection
from ...decisions.approvals import ask_person
from ...protocol.wire import Message
from ..keyed.texts import derive_id
from ..lending import freeing_place
from ..typed import misuse
from .idle import DELAY_MS_MAX
from .journal import Journal, Step, StepRequest

# The start of a shorter sleep is not recorded, and its duration may differ between attempts.
RECORDED_MS_MIN = 1_000
# A suspended handler runs again from its start, which a sleep within a usual deadline does not justify.
SUSPENDED_MS_MIN = 60_000
SUSPENDED_WITH_DEADLINE_MS_MIN = 3_600_000
# An upgrade may change a wait. Changes are limited, because a wait that changes in each attempt would never end.
CHANGES_MAX = 3
# The most characters in the record of a wait's start.
START_CHARS_MAX = 4096
# The name of the error with which a worker accepts a caller's offer to wait for a person. Its data is the question.
NEEDS_APPROVAL = "amp/needs-approval"
UNANSWERED = {"verdict": "deny", "reason": "nobody answered in time"}
UNVERIFIED = {
    "verdict": "deny",
    "reason": "it was not checked against the skill's approvers",
}
# See protocol/decisions/approvers.ts.
APPROVERS_MARK = "amp/approvers"
APPROVER_MARK = "amp/approver"


def with_approvers(asked: Message, approvers: tuple[str, ...]) -> Message:
    return {**asked, "opinions": {**asked.get("opinions", {}), APPROVERS_MARK: [*approvers]}} if approvers else asked


def _require_approver(asked: Message, answer: Message) -> Message:
    approver = answer.get("approver") or answer.get("ext", {}).get(APPROVER_MARK, {})
    needs_one = APPROVERS_MARK in asked.get("opinions", {}) and answer["verdict"] == "approve"
    return UNVERIFIED if needs_one and not approver.get("isListed") else answer


def describe_denial(answer: Message) -> str:
    return ": ".join(filter(None, ["a person denied it", answer.get("reason")]))


async def sleep_durably(journal: Journal, ms: int) -> None:
    is_timed = ms >= RECORDED_MS_MIN

    async def sleep(step: Step) -> None:
        await (sleep_from_start(step) if is_timed else asyncio.sleep(ms / 1000))
        # Only the winner of a race must be stored before the handler acts.
        step.is_deferred = len(journal.idle.running) == 1

    async def sleep_from_start(step: Step) -> None:
        is_long = ms >= (SUSPENDED_MS_MIN if journal.may_wait else SUSPENDED_WITH_DEADLINE_MS_MIN)
        until_at = await _record_start(journal, step, is_long) + ms
        if until_at <= journal.connection.clock_problem.read_steady_time():
            return await journal.order_in(step.parent).await_overdue(until_at)

        if is_long and until_at - journal.connection.clock_problem.read_steady_time() > RECORDED_MS_MIN:
            journal.wait(step, untilAt=until_at)
        await _sleep_until(journal, until_at)

    await journal.run(StepRequest("sleep", ms if is_timed else None, {"kind": "sleep", "name": f"{ms} ms"}), sleep)


async def ask_durably(journal: Journal, asked: Message, subject: Any, is_for_tool: bool = False) -> Message:
    """`subject` identifies the approval. Unlike the question, it must not name the replica."""

    async def ask_freeing(step: Step) -> Any:
        async with freeing_place():
            return _require_approver(asked, await ask(step))

    async def ask(step: Step) -> Any:
        id = derive_id(step.id, "answer")
        if id in journal.records:
            answer = await journal.read(journal.records[id])
            await journal.order_in(step.parent).await_overdue(answer.get("at", 0))
            return answer

        until_at = await _record_start(journal, step, True) + asked.get("timeoutMs", math.inf)
        if until_at <= journal.connection.clock_problem.read_steady_time():
            await journal.order_in(step.parent).await_overdue(until_at)
            return UNANSWERED
        if not journal.writer.is_durable:
            return await ask_at_node(journal.connection, asked)

        timeout = {"timeoutMs": min(asked["timeoutMs"], DELAY_MS_MAX)} if "timeoutMs" in asked else {}
        journal.wait(step, untilAt=until_at, approval={**asked, **timeout, "id": id}, isForTool=is_for_tool)
        answering = asyncio.ensure_future(journal.idle.await_answer(id))
        try:
            await _sleep_until(journal, until_at, answering)
            return await journal.read(answering.result()) if answering.done() else UNANSWERED
        finally:
            answering.cancel()

    request = StepRequest("approval", subject, {"kind": "approval", "name": asked["question"]})
    return dict(await journal.run(request, ask_freeing))


async def ask_at_node(connection: Connection, asked: Message) -> Message:
    """Asks in the approval queue of the agent's node, and waits in memory."""
    asking = ask_person(connection, asked["question"], asked.get("opinions", {}), asked.get("options"))
    try:
        answer = await asyncio.wait_for(asking, asked["timeoutMs"] / 1000 if "timeoutMs" in asked else None)
    except TimeoutError:
        return UNANSWERED
    return _require_approver(asked, answer)


async def _sleep_until(journal: Journal, until_at: float, *ends: asyncio.Future[Any]) -> None:
    """A suspension ends it, also in a task that the handler has not awaited."""
    seconds = (until_at - journal.connection.clock_problem.read_steady_time()) / 1000 if until_at < math.inf else None
    await asyncio.wait([journal.suspension, *ends], timeout=seconds, return_when=asyncio.FIRST_COMPLETED)


async def _record_start(journal: Journal, step: Step, may_suspend: bool) -> int:
    """Returns when the first attempt reached this wait."""
    id = derive_id(step.id, "start")
    if id in journal.records:
        return int(await journal.read(journal.records[id]))

    head = f'"place":"{step.parent.id if step.parent else ""} {journal.position}",'
    if may_suspend and sum(head in text[:START_CHARS_MAX] for text in journal.records.values()) >= CHANGES_MAX:
        raise misuse("A sleep or an approval differs each time that the handler runs. Compute it in `agent.step`.")

    at_ms = journal.connection.clock_problem.read_steady_time()
    journal.add_start(step, f'{{{head}"value":{at_ms}}}')
    await journal.writer.flush()
    return at_ms
