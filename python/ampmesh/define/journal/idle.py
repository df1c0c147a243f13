"""Watches the running steps of an attempt. It is the counterpart of client/define/journal/idle-watch.ts."""

import asyncio
import math
import time
from collections.abc import Callable
from typing import TYPE_CHECKING

from ...calls.values import to_json
from ...protocol.wire import AmpError, Message, now_ms
from ...queue.queues import WAIT_MS
from ..keyed.texts import warn_once, without_none

if TYPE_CHECKING:
    from .journal import Journal, Step

WAITS_MAX = 100
DELAY_MS_MAX = 366 * 86_400_000
# Time for a handler to begin its next step, before it counts as waiting.
LINGER_SECONDS = 0.01
# A request has 64 KiB. Further approvals are asked once the first are answered.
APPROVALS_CHARS_MAX = 48 * 1024


class IdleWatch:
    """Once all steps wait, it suspends the call or lets it wait on its worker."""

    def __init__(self, journal: "Journal") -> None:
        self.running: dict[Step, None] = {}
        self.expects_replay = False
        """The handler has used a durable feature."""
        self.has_held: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        self.on_deadline: Callable[[int], object] = lambda _: None
        """Gets the new deadline in Unix ms, when the handler continues after a wait on its worker."""
        self._journal = journal
        self._can_hold = True
        self._is_holding = False
        self._ends_at = self._restart_deadline()
        self._timer: asyncio.TimerHandle | None = None
        self._updates: asyncio.Queue[Message] = asyncio.Queue()
        self._tasks: list[asyncio.Task[None]] = []

    @property
    def ends_at(self) -> float:
        """By `time.monotonic`. A default deadline begins again after each wait."""
        return self._restart_deadline() if self._is_holding and self._journal.may_wait else self._ends_at

    def notice(self, is_wait: bool = False) -> None:
        """Call it when a step has begun or ended, or with `is_wait` when one has begun to wait."""
        if self._is_holding and self.ends_at < math.inf:
            self.on_deadline(now_ms() + round(1000 * (self.ends_at - time.monotonic())))
        if self._timer is not None:
            self._timer.cancel()
        if self._timer is not None or is_wait:
            self._timer = asyncio.get_running_loop().call_later(LINGER_SECONDS, self._check)

    async def await_answer(self, approval: str) -> str:
        """The record of a person's answer. It arrives only while the call waits on its worker."""
        attempt = self._journal.attempt
        terms = {**attempt.fenced, "answer": approval, "waitMs": WAIT_MS}
        await asyncio.shield(self.has_held)

        try:
            while True:
                [record] = await attempt.queue._call("steps", terms, seconds=math.inf)
                if "value" in record:
                    return str(record["value"])
        except AmpError as error:
            if error.code != "AMP-2008":
                raise
        self._release()
        return await asyncio.Future[str]()

    def close(self) -> None:
        for task in self._tasks:
            task.cancel()

    def _release(self) -> None:
        self._can_hold = False
        self.notice()

    def _check(self) -> None:
        journal = self._journal
        if journal.is_interrupted or journal.is_halted or journal.is_finished:
            return

        awaited = [step for step in self.running if self._is_awaited(step)]
        parents = {step.parent for step in awaited}
        waits = [step.wait or {} for step in awaited if step not in parents]
        is_idle = bool(waits) and all(waits) and journal.writer.is_durable
        at_ms = journal.connection.clock_problem.read_steady_time()
        terms = {**_join_waits(waits, at_ms), "pausesDeadline": is_idle and journal.may_wait}
        is_for_tool = not self.expects_replay and any(wait.get("isForTool") for wait in waits)
        is_needed = any(wait.get("holdsCaller") for wait in waits)
        holds = self._can_hold and (is_needed or is_for_tool or (is_idle and self._has_timeout(parents)))

        if is_idle and not holds:
            # Another replica takes the account over at once.
            moves = is_needed and journal.connection.workload.draining.is_set()
            journal.suspend({**terms, "delayMs": 0} if moves else terms)
        elif holds or self.has_held.done():
            self._hold(terms, is_idle)

    def _hold(self, terms: Message, is_idle: bool) -> None:
        self._ends_at = self.ends_at
        self._is_holding = is_idle
        self._updates.put_nowait({**terms, "delayMs": 0, "keepsWorker": True})
        if not self.has_held.done():
            self.has_held.set_result(None)
            spawn = self._journal.connection.spawn
            self._tasks = [spawn(self._send_updates()), spawn(self._release_on_drain())]

    async def _send_updates(self) -> None:
        sent = None
        try:
            while True:
                if (terms := await self._updates.get()) != sent:
                    await self._journal.writer.flush()
                    await self._journal.attempt.report("suspend", **terms)
                sent = terms
        except AmpError as error:
            warn_once(f"A handler starts again after its wait: {error}")
            self._release()

    async def _release_on_drain(self) -> None:
        await self._journal.connection.workload.draining.wait()
        self._release()

    def _has_timeout(self, parents: "set[Step | None]") -> bool:
        """Whether the handler is inside `asyncio.wait_for` or the like, whose timer a suspension would lose."""
        # asyncio has no public list of its timers, so read the private one.
        return any(
            getattr(timer._callback, "__name__", "") in ("_release_waiter", "_on_timeout", "_handle_timeout")
            and self._journal.is_outside(timer._context, parents)
            for timer in getattr(asyncio.get_running_loop(), "_scheduled", ())
        )

    def _is_awaited(self, step: "Step") -> bool:
        """A step that has outlived its parent, such as the loser of a race, holds nothing up."""
        return step.parent is None or (step.parent in self.running and self._is_awaited(step.parent))

    def _restart_deadline(self) -> float:
        return time.monotonic() + float(self._journal.attempt.claimed.get("leftMs", math.inf)) / 1000


def _join_waits(waits: list[Message], at_ms: int) -> Message:
    left_ms = min((wait.get("untilAt", math.inf) for wait in waits), default=math.inf) - at_ms
    approvals = [wait["approval"] for wait in waits if "approval" in wait][:WAITS_MAX]
    while len(approvals) > 1 and len(to_json(approvals)) > APPROVALS_CHARS_MAX:
        approvals.pop()

    delay_ms = min(DELAY_MS_MAX, max(0, math.ceil(left_ms))) if left_ms < math.inf else None
    calls = [wait["call"] for wait in waits if "call" in wait][:WAITS_MAX]
    return without_none({"delayMs": delay_ms, "approvals": approvals, "calls": calls})
