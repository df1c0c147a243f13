"""Reverses the steps of a call that has not succeeded. It is the counterpart of client/define/journal/undo-steps.ts."""

import asyncio
import json
import math
from contextlib import suppress
from dataclasses import replace

from ...protocol.origin import Origin
from ...protocol.request_terms import RequestTerms
from ...queue.queues import GivenBack, Suspended
from ...request.ownership import HandlerRequest, owning
from ..keyed.texts import derive_id, to_text
from ..scope import Scope
from .journal import Journal, Step, StepRequest
from .step_records import UNDO_BEGUN, UNDO_ENDED, shorten
from .waits import sleep_durably

TRIES_MAX = 3
PAUSE_MS = 1_000
# How long a running step may take to end, before it is undone all the same.
RUNNING_SECONDS_MAX = 60


async def undo_steps(forward: Journal, handler: asyncio.Future[object], reply: str) -> None:
    """`reply` is stored first, so that no later attempt goes forward again. Raises `Suspended` if an undo waits."""
    forward.is_halted = True
    forward.writer.add(UNDO_BEGUN, to_text("", reply))
    await forward.writer.flush()
    # A cancelled thread may still take effect, so the steps end first.
    with suppress(asyncio.TimeoutError):
        ends = asyncio.gather(
            *(undoable.ended.wait() for undoable in forward.undoables.values() if not _waits(forward, undoable))
        )
        await asyncio.wait_for(ends, RUNNING_SECONDS_MAX)
    handler.cancel()

    root = derive_id(forward.attempt.id, "undo", len(forward.init.recorded.retries))
    init = replace(forward.init, root=root, may_wait=True, replay="warn", is_on_trial=False, is_replay_only=False)
    journal = Journal(init)
    running = journal.start(_undo_in_scope(journal, forward, root))
    try:
        await asyncio.wait([running, journal.suspension], return_when=asyncio.FIRST_COMPLETED)
    finally:
        journal.is_interrupted |= running.cancel() or running.cancelled()
        journal.close()

    await journal.writer.flush()
    if journal.is_interrupted:
        raise Suspended(journal.suspension.result()) if journal.suspension.done() else GivenBack
    running.result()
    await journal.attempt.report("record", step=UNDO_ENDED, value="{}")


def _waits(journal: Journal, step: Step) -> bool:
    return any(running_step.parent is step and running_step.wait for running_step in journal.idle.running)


async def _undo_in_scope(journal: Journal, forward: Journal, root: str) -> None:
    user_pass = forward.init.user_pass
    request = HandlerRequest(Origin(user_pass), root) if user_pass else None
    with owning(
        Scope(terms=RequestTerms(payer=journal.attempt.payer), journal=journal, request=request, family=forward)
    ):
        await _undo_all(journal, forward.undoables)


async def _undo_all(journal: Journal, undoables: dict[str, Step]) -> None:
    for id, note in journal.init.recorded.notes.items():
        if note.get("hasUndo") and "error" not in note and id not in undoables:
            journal.writer.warn(f'did not undo the step "{note["name"]}", because its handler no longer takes it')

    for step in reversed(sorted(undoables.values(), key=lambda step: step.order if step.text else math.inf)):
        if step.text is None or "failure" not in json.loads(step.text):
            await _undo_step(journal, step)


async def _undo_step(journal: Journal, step: Step) -> None:
    name = step.note["name"]
    request = StepRequest("undo", step.id, {"kind": "undo", "name": name, "undoes": step.id})
    result = step.text and await journal.read(step.text)

    async def act(_: Step) -> None:
        assert step.request.undo is not None
        await step.request.undo(result, step.id)

    for tries in range(1, TRIES_MAX + 1):
        try:
            await journal.run(request, act)
            return
        except Exception as error:
            if tries == TRIES_MAX:
                return journal.writer.warn(f'did not undo the step "{name}": {shorten(str(error))}')
        await sleep_durably(journal, tries * PAUSE_MS)
