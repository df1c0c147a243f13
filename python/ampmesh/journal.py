"""The steps of one attempt at a call with a key. It is the counterpart of client/define/keyed/journal.ts."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass
from typing import Any

from .idle import IdleWatch
from .queues import Attempt
from .texts import derive_id, from_text, is_unsupported, to_text, warn_once
from .wire import AmpError, Message, mask_secrets

STEPS_MAX = 10_000


class StepError(Exception):
    """The recorded failure of a step. `name` is the class of the exception that it raised."""

    def __init__(self, name: str, message: str) -> None:
        super().__init__(message)
        self.name = name


@dataclass(eq=False)
class Step:
    id: str
    parent: "Step | None"
    wait: Message | None = None
    """Set while the step needs no worker: its `untilAt`, `approval` or `call`."""
    is_unrecorded: bool = False
    is_deferred: bool = False
    """Its record is sent only together with a later one."""


running_journal: ContextVar["Journal | None"] = ContextVar("running_journal", default=None)
running_step: ContextVar[Step | None] = ContextVar("running_step", default=None)


def read_journal() -> "Journal | None":
    """Background work that outlives a finished handler is not recorded."""
    journal = running_journal.get()
    return None if journal is None or journal.is_finished else journal


class Journal:
    def __init__(self, attempt: Attempt, records: dict[str, str], may_wait: bool, is_on_trial: bool) -> None:
        self.attempt = attempt
        self.connection = attempt.queue._connection
        self.records = records
        self.may_wait = may_wait
        self.is_on_trial = is_on_trial
        self.position = 0
        self.is_durable = True
        self.is_finished = False
        self.is_interrupted = False
        self.suspension: asyncio.Future[Message] = asyncio.get_running_loop().create_future()
        """Gets the terms of `suspend` when all steps wait."""
        self._counts: Counter[str] = Counter()
        self.idle = IdleWatch(self)
        self._deferred: list[tuple[str, str]] = []
        self._record_count = len(records)

    @property
    def will_resume(self) -> bool:
        """Whether the attempt has ended without ending the call, so that another will need the calls that it made."""
        return self.is_interrupted and self.attempt.refused != "stopped"

    async def run(self, name: str, input: Any, act: Callable[[Step], Awaitable[Any]]) -> Any:
        """Returns or raises what was recorded for this step. Otherwise runs it, and records its outcome."""
        parent = running_step.get()
        first_id = derive_id(parent.id if parent else self.attempt.id, name, to_text(f"The input of {name}", input))
        count = self._counts[first_id]
        self._counts[first_id] += 1
        self.position += 1

        step = Step(derive_id(first_id, count) if count else first_id, parent)
        with self.track(step):
            if step.id in self.records:
                return await self.read(self.records[step.id])
            return await self._perform(step, name, act)

    @contextmanager
    def track(self, step: Step) -> Iterator[None]:
        if self.is_interrupted:
            raise asyncio.CancelledError
        self.idle.running[step] = None
        self.idle.notice()
        token = running_step.set(step)

        try:
            yield
        finally:
            running_step.reset(token)
            del self.idle.running[step]
            self.idle.notice()

    def wait(self, step: Step, **wait: Any) -> None:
        """Marks a running step as waiting. The attempt is suspended as soon as all its steps wait."""
        step.wait = wait
        self.idle.notice(True)

    async def read(self, text: str) -> Any:
        record = await from_text(self.connection, text)
        if (failure := record.get("failure")) is None:
            return record["value"]
        if "code" in failure:
            raise AmpError(failure["code"], failure["message"], record["value"])
        raise StepError(failure["name"], failure["message"])

    async def record(self, id: str, text: str) -> None:
        self._deferred.append((id, text))
        await self.flush()

    async def flush(self) -> None:
        while self._deferred and self.is_durable and not self.is_finished:
            id, text = self._deferred.pop(0)
            self._record_count += 1
            if self._record_count > STEPS_MAX:
                return self.stop_recording(f"a call records at most {STEPS_MAX}")

            try:
                if not await self.attempt.report("record", step=id, **await self.attempt.queue._pack(text)):
                    self.is_interrupted = True
                    raise asyncio.CancelledError
            except AmpError as error:
                if not is_unsupported(error):
                    raise
                self.stop_recording("the keepers and this agent's node need release 0.7.0")
        self._deferred.clear()

    def stop_recording(self, why: str) -> None:
        self.is_durable = False
        warn_once(f"Steps of {self.connection.name} are not recorded, and may repeat after a crash: {why}.")

    async def _perform(self, step: Step, name: str, act: Callable[[Step], Awaitable[Any]]) -> Any:
        try:
            value = await act(step)
            text = to_text(f"The result of {name}", value)
        except Exception as error:
            # The failures of a version on trial must not bind the replica that takes over.
            step.is_deferred |= self.is_on_trial
            await self._save(step, describe_failure(error))
            raise

        await self._save(step, text)
        return value

    async def _save(self, step: Step, text: str) -> None:
        step.wait = None
        if self.is_interrupted:
            raise asyncio.CancelledError
        if step.is_unrecorded:
            return

        self._deferred.append((step.id, text))
        if not step.is_deferred:
            await self.flush()

    def suspend(self, terms: Message) -> None:
        self.is_interrupted = True
        self.suspension.set_result(terms)


def describe_failure(error: Exception) -> str:
    name = error.name if isinstance(error, StepError) else type(error).__name__
    failure = {"name": name, "message": mask_secrets(str(error))}
    if not isinstance(error, AmpError):
        return to_text("", None, failure=failure)
    return to_text("", error.facts, failure={**failure, "code": error.code, "what": failure["message"]})
