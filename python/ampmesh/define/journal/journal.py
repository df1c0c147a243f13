"""The steps of one attempt at a call with a key. It is the counterpart of client/define/journal/journal.ts."""

import asyncio
import contextvars
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from typing import Any

from ...protocol.origin import UserPass
from ...protocol.request_terms import RequestTerms
from ...protocol.wire import Message, now_ms
from ...queue.queues import Attempt
from ..keyed.texts import derive_id, from_text, to_text, warn_once
from ..scope import Scope, in_scope, peek_scope
from .idle import IdleWatch
from .step_errors import Classes, describe_failure, rebuild_error
from .step_order import STOP_STALL_SECONDS, StepOrder
from .step_records import UNDO_WANTED, RecordedSteps, RecordWriter, may_have_effect, shorten

# After this time, a handler that is not strict gets its recorded outcomes without waiting for the steps that it has not
# reached.
STALL_SECONDS = 1
# A stopped call is tried again after this time, because only a replica knows whether its code fits.
STOPPED_MS = 30_000
CANCELLED = "its handler cancelled it"


@dataclass(frozen=True)
class StepRequest:
    name: str
    input: Any
    """Identifies the step, together with `name`."""
    note: Message
    """The step's `kind` and `name` in the history."""
    errors: Classes = ()
    undo: Callable[[Any, str], Awaitable[object]] | None = None
    summarize: Callable[[Any], str] | None = None
    on_replay: Callable[[Any], Awaitable[object]] | None = None
    """Gets a recorded result before its turn."""
    on_replay_error: Callable[[Exception], object] | None = None


@dataclass(eq=False)
class Step:
    id: str
    parent: "Step | None"
    request: StepRequest
    note: Message
    has_start_record: bool
    wait: Message | None = None
    """Set while the step needs no worker: its `untilAt`, `approval` or `call`."""
    is_deferred: bool = False
    """The step's record is sent only together with a later one."""
    partial: Any = None
    """Recorded if the handler cancels the step."""
    text: str | None = None
    """The step's record, once the step is recorded."""
    order: int = 0
    ended: asyncio.Event = field(default_factory=asyncio.Event)


@dataclass(frozen=True)
class JournalInit:
    attempt: Attempt
    recorded: RecordedSteps
    writer: RecordWriter
    skill: str
    errors: Classes
    may_wait: bool
    replay: str | None
    """The skill's option."""
    is_on_trial: bool
    is_replay_only: bool
    """The call has ended. Its handler runs only to declare the `undo` of its recorded steps."""
    root: str | None = None
    """The parent of all steps in the journal of an undo."""
    user_pass: UserPass | None = None
    """An undo works for the same user. Its listener may have left."""

    @property
    def is_strict(self) -> bool:
        return self.replay == "strict"


Act = Callable[[Step], Awaitable[Any]]


def read_journal() -> "Journal | None":
    """Background work that outlives a finished handler is not recorded."""
    journal = scope.journal if (scope := peek_scope()) else None
    return None if journal is None or journal.is_finished else journal


def read_step() -> Step | None:
    return scope.step if (scope := peek_scope()) else None


class Journal:
    def __init__(self, init: JournalInit) -> None:
        self.init = init
        self.attempt = init.attempt
        self.connection = init.attempt.queue._connection
        self.records = init.recorded.texts
        self.writer = init.writer
        self.may_wait = init.may_wait
        self.position = 0
        self.is_finished = False
        self.is_interrupted = False
        self.is_halted = False
        """No further step begins, because the steps are about to be undone."""
        self.undoables: dict[str, Step] = {}
        self.began: asyncio.Future[None] = asyncio.get_running_loop().create_future()
        """Done when the handler has its place."""
        self.suspension: asyncio.Future[Message] = asyncio.get_running_loop().create_future()
        """Gets the terms of `suspend` when all steps wait."""
        self.idle = IdleWatch(self)
        self.idle.expects_replay = init.is_strict
        self._orders: dict[str | None, StepOrder] = {}
        self._unexpected: list[Message] = []
        self._has_warned = False
        self._has_cancelled = False

    @property
    def will_resume(self) -> bool:
        """Whether the attempt has ended without ending the call, so that another will need the calls that it made."""
        return self.attempt.refused != "stopped" and (self.is_interrupted or self.attempt.refused is not None)

    @property
    def is_cleaning_up(self) -> bool:
        """The handler was cancelled and has no `undo`. It may still publish or retract, without a record."""
        return self.is_interrupted and not (self.init.is_strict or self.suspension.done() or self.undoables)

    def start(self, work: Awaitable[Any]) -> asyncio.Future[Any]:
        """Runs `work` as a task whose steps belong to this journal."""
        with in_scope(Scope(terms=RequestTerms(payer=self.attempt.payer), journal=self)):
            return asyncio.ensure_future(work)

    def is_outside(self, context: contextvars.Context, parents: set[Step | None]) -> bool:
        """Whether `context` belongs to the handler's own code, in one of these steps or in none."""
        scope = context.copy().run(peek_scope)
        return scope is not None and scope.journal is self and scope.step in parents

    async def run(self, request: StepRequest, act: Act) -> Any:
        """Returns or raises what was recorded for this step. Otherwise runs it, and records its outcome."""
        self._refuse_if_ended(request.note)
        step = self._open(request)
        self.idle.running[step] = None
        self.idle.notice()

        try:
            with in_scope(replace(peek_scope() or Scope(), step=step)):
                return await (self._perform(step, act) if step.text is None else self._replay(step, step.text))
        finally:
            self.order_in(step.parent).drop(step.order)
            step.ended.set()
            del self.idle.running[step]
            self.idle.notice()

    async def remember(self, name: str, compute: Callable[[], Awaitable[Any]]) -> Any:
        """Stores a value of the library's own with the next record. It is no step of the handler."""
        if (id := derive_id(self.attempt.id, name, to_text("", None))) in self.records:
            return await self.read(self.records[id])
        self.writer.add(id, to_text(name, value := await compute()))
        return value

    def wait(self, step: Step, **wait: Any) -> None:
        """Marks a running step as waiting. The attempt is suspended as soon as all its steps wait."""
        step.wait = wait
        self.add_start(step)
        self.idle.notice(True)

    def add_start(self, step: Step | None, text: str = "{}") -> None:
        """Notes that the step and its enclosing steps have begun, so that later attempts must take them too."""
        if step is not None and not step.has_start_record:
            self.add_start(step.parent)
            step.has_start_record = True
            self.writer.add(derive_id(step.id, "start"), text, {**step.note, "begins": step.id})

    def order_in(self, parent: Step | None) -> StepOrder:
        if (id := parent.id if parent else self.init.root) not in self._orders:
            seconds = STOP_STALL_SECONDS if self.init.is_strict else STALL_SECONDS
            expected = self.init.recorded.expected[id]
            self._orders[id] = StepOrder(expected, seconds, self._may_continue_without, self._is_guarded)
        return self._orders[id]

    async def read(self, text: str, errors: Classes = ()) -> Any:
        record = await from_text(self.connection, text)
        if (failure := record.get("failure")) is None:
            return record["value"]
        raise rebuild_error(failure, record["value"], [*errors, *self.init.errors])

    def describe_failure(self, error: Exception, errors: Classes) -> str:
        return describe_failure(error, [*errors, *self.init.errors])

    async def check_path(self) -> None:
        """Suspends the call if its handler skipped a step that an earlier attempt recorded and that it must repeat.

        Call this after the handler has ended.
        """
        if not self.init.recorded.notes or not self.began.done() or self.init.is_replay_only:
            return
        if self.suspension.done() and (self.init.is_strict or not self._unexpected):
            return

        root_order = self.order_in(None)
        if self.init.is_strict:
            return await root_order.await_replay()
        if not self.suspension.done():
            await self._stop_if_missed(root_order)
        if missing := next((note for order in self._orders.values() for note in order.unreached.values()), None):
            self._may_continue_without(missing)
        await self.writer.flush()

    def suspend(self, terms: Message) -> None:
        self.is_interrupted = True
        if not self.suspension.done():
            self.suspension.set_result(terms)

    def close(self) -> None:
        self.is_finished = not (self.is_interrupted or self.is_halted)
        self.idle.close()
        for order in [] if self.is_finished else self._orders.values():
            order.close()

    def _open(self, request: StepRequest) -> Step:
        parent = read_step()
        scope = parent.id if parent else self.init.root
        id, match = self.init.recorded.identify(scope or self.attempt.id, request.name, request.input)
        known = self.init.recorded.notes.get(id, {})
        order = self.order_in(parent)
        note = {**request.note, "parent": scope, "match": None if match == id else match, "after": order.delivered}
        note.update(leadMs=now_ms() - order.delivered_at, hasUndo=request.undo and True)

        step = Step(id, parent, request, note, bool(known), text=self.records.get(id))
        step.order = known.get("order", 0) if step.text else 0
        self.position += 1
        order.reach(id)
        if known or step.text:
            self._add_undo(step)
        return step

    async def _replay(self, step: Step, text: str) -> Any:
        try:
            value = await self.read(text, step.request.errors)
            if step.request.on_replay is not None:
                await step.request.on_replay(value)
        except Exception as error:
            if step.request.on_replay_error is not None:
                step.request.on_replay_error(error)
            await self._await_recorded_turn(step)
            raise

        await self._await_recorded_turn(step)
        return value

    async def _await_recorded_turn(self, step: Step) -> None:
        """The handler cancels the loser of a race again before its turn. A timeout is not waited for again."""
        await self.order_in(step.parent).await_turn(step.order)
        was_cancelled = self.init.recorded.notes.get(step.id, {}).get("error") == CANCELLED
        if was_cancelled or derive_id(step.id, "cancelled", step.order) in self.records:
            raise TimeoutError

    async def _perform(self, step: Step, act: Act) -> Any:
        if self.init.is_replay_only:
            step.ended.set()
            await asyncio.shield(self.suspension)
            raise asyncio.CancelledError

        try:
            await self._prepare(step)
            return await self._act(step, act)
        except asyncio.CancelledError:
            self._note_cancellation(step)
            raise

    async def _prepare(self, step: Step) -> None:
        order = self.order_in(step.parent)
        if order.unreached and not step.has_start_record:
            self._unexpected.append(step.note)
            # This unrecorded step may be a parallel one that was in flight. That is certain only once the handler has
            # replayed all recorded steps.
            if self.init.is_strict:
                await order.await_replay()

        # The step may repeat a recorded effect beside it, or beside the new steps around it.
        around = step if may_have_effect(step.note) else None
        while around is not None and around.id not in self.init.recorded.notes:
            await self._stop_if_missed(self.order_in(around.parent))
            around = around.parent

        if step.request.undo is not None:
            self.add_start(step)
            self._add_undo(step)
        if step.request.undo is not None or self._has_cancelled:
            await self.writer.flush()
        await self.attempt.confirm_lease()
        self._refuse_if_ended(step.note)

    async def _act(self, step: Step, act: Act) -> Any:
        request = step.request
        try:
            value = await act(step)
            text = to_text(f"The result of {request.name}", value)
        except Exception as error:
            # The failures of a version on trial must not bind the replica that takes over.
            step.is_deferred |= self.init.is_on_trial
            step.note["error"] = str(error)
            await self._save(step, self.describe_failure(error, request.errors))
            raise

        if request.summarize is not None:
            step.note["summary"] = request.summarize(value)
        step.note["endsInner"] = self.writer.end_inner(step.id) or None
        await self._save(step, text)
        return value

    async def _save(self, step: Step, text: str) -> None:
        step.wait = None
        if self.is_interrupted:
            raise asyncio.CancelledError
        if self.is_finished:
            return

        self._add_outcome(step, text)
        self.order_in(step.parent).append(step.order)
        if not step.is_deferred:
            await self.writer.flush()
        await self.order_in(step.parent).await_turn(step.order)

    def _add_outcome(self, step: Step, text: str) -> None:
        self.add_start(step.parent)
        step.text = text
        step.order = self.writer.add(step.id, text, step.note)

    def _note_cancellation(self, step: Step) -> None:
        """A later attempt must not give the handler a result that this one has stopped waiting for."""
        if self._has_ended():
            return

        self._has_cancelled = True
        if step.text is not None:
            self.writer.add(derive_id(step.id, "cancelled", step.order))
        else:
            step.note["error"] = CANCELLED
            self._add_outcome(step, to_text("", step.partial))

    def _add_undo(self, step: Step) -> None:
        """The first one tells the leader not to end the call without asking a worker."""
        if step.request.undo is None:
            return
        if not self.undoables and UNDO_WANTED not in self.records:
            self.writer.add(UNDO_WANTED)
        self.undoables[step.id] = step

    def _has_ended(self) -> bool:
        is_forward = self.init.root is None and not self.init.is_replay_only
        return self.is_interrupted or self.is_halted or (is_forward and self.attempt.undoing.done())

    def _refuse_if_ended(self, note: Message) -> None:
        if not self._has_ended():
            return
        if note["kind"] == "step" and not self.will_resume:
            todo = "To reverse an earlier step, give that one an `undo`."
            warn_once(f"The {_describe_step(note)} did not run, because its call has ended. {todo}")
        raise asyncio.CancelledError

    def _is_guarded(self, id: str) -> bool:
        recorded = self.init.recorded
        is_released = recorded.notes[id]["order"] <= recorded.released_up_to
        return self.init.replay is None and not is_released and recorded.may_have_acted(id)

    async def _stop_if_missed(self, order: StepOrder) -> None:
        if (missing := await order.find_missed()) and not (self.is_finished or self._has_ended()):
            self._stop(missing)
            # The suspension cancels this wait.
            await asyncio.get_running_loop().create_future()

    def _may_continue_without(self, missing: Message) -> bool:
        if self.init.is_replay_only or self.is_finished or self.is_halted:
            return True
        # The handler may yet reach a guarded step, for example after the reply to a changed prompt.
        if any(missing in order.guarded.values() for order in self._orders.values()):
            return True

        if self.init.is_strict and missing["order"] > self.init.recorded.released_up_to:
            self._stop(missing)
            return False
        if not self._has_warned:
            risk = " and may act twice" if may_have_effect(missing) else ""
            self.writer.warn(f"took another path{risk}: {self._describe_path(missing)}")
        self._has_warned = True
        return True

    def _stop(self, missing: Message) -> None:
        problem = self._describe_path(missing)
        release = f"ampmesh queue retry {self.attempt.queue.name} {self.attempt.id} --force"
        self.writer.warn(f'has stopped, because {problem}. It continues after a rollback, or with "{release}"')
        self.connection.workload._record(self.init.skill, "failed", "AMP-1432", problem)
        self.suspend({"delayMs": STOPPED_MS, "pausesDeadline": self.may_wait, "problem": problem})

    def _describe_path(self, missing: Message) -> str:
        recorded = _describe_step(missing) + (f" of version {missing['version']}" if "version" in missing else "")
        begun = [_describe_step(step) for step in self._unexpected]
        if _describe_step(missing) in begun:
            return f"its {recorded} now has another input"
        return f"it began {begun[0]} instead of {recorded}" if begun else f"it left out {recorded}"


def _describe_step(note: Message) -> str:
    return f'{note["kind"]} "{shorten(note["name"], 60)}"'
