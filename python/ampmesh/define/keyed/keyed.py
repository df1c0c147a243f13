"""Calls with a key: tasks in the queue of a skill's state, which commits the key's next state with each result."""

import asyncio
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from ...calls.failover import failure_of
from ...calls.outgoing import Request, start_span
from ...calls.text_consent import state_consent, withdraw
from ...connection.connection import Connection
from ...protocol.request_terms import RequestTerms
from ...protocol.terms import write_terms
from ...protocol.wire import AmpError, Message, new_id
from ...queue.queues import TRANSIENT, WAIT_MS, Queue
from ..journal.idle import DELAY_MS_MAX
from ..journal.journal import read_journal, read_step
from ..scope import Scope, in_scope
from ..typed import Skill, misuse
from .live import LiveReader, notify
from .texts import derive_id, from_text, queue_of_state, to_text, warn_once, without_none

KEY_BYTES_MAX = 128
# Most calls end sooner, and then need no request to learn whether they wait.
FOLLOW_AFTER_SECONDS = 0.5
# Enough for an election.
STATUS_SECONDS = 5


@dataclass(frozen=True)
class KeyOptions:
    key: str | None = None
    delay: float | None = None
    idempotency_key: str | None = None
    on_restart: Callable[[], object] | None = None
    on_waiting: Callable[[list[Message]], object] | None = None
    is_submitted: bool = False
    winner: str | None = None
    """For a part: the only agent, or identity, that may take the part."""
    keeps_account: bool = False
    """The call waits for its account, instead of outliving it."""
    holds_caller: bool = False
    """The calling handler must stay in memory, because the call asks its account."""
    may_wait: bool = False
    """The deadline is a default, and pauses while the call is suspended."""
    held: tuple[str, ...] = ()
    """The keys, as `state/key`, whose handlers wait for this call."""

    @property
    def needs_state(self) -> bool:
        return self.is_submitted or (self.key, self.delay, self.idempotency_key) != (None, None, None)


def is_live_read(skill: Skill[Any, Any]) -> bool:
    return bool(skill.options.get("live") and skill.options.get("read_only"))


def check_key(skill: Skill[Any, Any], options: KeyOptions) -> None:
    key = options.key
    if skill.state is None:
        raise misuse(f"The skill {skill.name} takes no `key`, delay or idempotency key: it declares no `state`.")

    is_text = isinstance(key, str) and key.encode(errors="ignore").decode() == key
    if not is_text or not 0 < len(str(key).encode()) <= KEY_BYTES_MAX:
        what = f"The skill {skill.name} has state, so give `key`: a text of 1 to {KEY_BYTES_MAX} bytes."
        raise misuse(what, "durable")
    if f"{skill.state.name}/{key}" in options.held and not is_live_read(skill):
        raise misuse(f'{skill.name} would wait for ever: a handler that waits for this call holds the key "{key}".')
    if not 0 <= 1000 * (options.delay or 0) <= DELAY_MS_MAX:
        raise misuse("`delay` takes seconds, up to a year.")
    if options.idempotency_key is not None and not 0 < len(options.idempotency_key) <= 256:
        raise misuse("`idempotency_key` takes a text of 1 to 256 characters.")


class KeyedCall:
    def __init__(self, connection: Connection, skill: Skill[Any, Any], request: Request, options: KeyOptions) -> None:
        assert skill.state is not None
        self._connection = connection
        self._skill = skill
        self._request = request
        self._options = options
        self._queue = Queue(connection, queue_of_state(skill.state.name))
        self._journal = read_journal()
        self._step = read_step() if self._journal and self._journal.writer.is_durable else None
        self._is_stored = False
        self._is_repeated = False

        self._is_lasting = bool(options.idempotency_key or self._step)
        self._may_cancel = not self._is_lasting
        self._id = self._step.id if self._step else new_id()
        # After a retry, the id of the step still names the call that had failed.
        if self._journal and (retry := self._journal.init.recorded.retried.get(self._id)):
            self._id = derive_id(self._id, "retry", retry)
        if options.idempotency_key:
            self._id = derive_id(skill.name, str(options.key), options.idempotency_key)

        on_item = request.on_item if skill.options.get("live") else None
        self._reader = LiveReader(connection, on_item, options.on_restart) if on_item else None

    async def run(self) -> Message:
        """Returns the worker's `name` and the output as `value`."""
        adding = asyncio.ensure_future(self._add(self._write_input()))
        replying = asyncio.ensure_future(self._await_reply(adding))

        try:
            await asyncio.wait([replying], timeout=(self._options.delay or 0) + self._request.seconds)
            if not replying.done() and not await self._may_take_longer():
                raise TimeoutError
            reply = await replying
        except (TimeoutError, AmpError, asyncio.CancelledError) as error:
            is_restart = isinstance(error, AmpError) and error.facts.get("kind") == "stream-restarted"
            continues = is_restart or (self._journal is not None and self._journal.will_resume)
            if (
                not continues
                and not self._is_left_to_keepers
                and (self._may_cancel or isinstance(error, asyncio.CancelledError))
            ):
                self._connection.spawn(self._cancel(adding))
            has_ended = isinstance(error, AmpError) and error.code == "AMP-2003"
            explained = self._explain(error)
            raise (self._note_repetition(explained) if has_ended else explained) from None
        finally:
            _abandon(replying)

        if self._step is not None:
            self._step.wait = None
        if "error" in reply:
            raise self._note_repetition(failure_of(reply["name"], self._skill.name, reply["error"], reply["value"]))
        if self._reader is None or not isinstance(reply["value"], list):
            return {"name": reply["name"], "value": reply["value"]}

        await self._reader.finish(reply["value"])
        return {"name": reply["name"], "value": None}

    @property
    def _is_left_to_keepers(self) -> bool:
        """After a stop, only the keepers know whether another run waits for the same call."""
        is_stopped = self._journal is not None and self._journal.attempt.refused == "stopped"
        return bool(is_stopped and self._options.idempotency_key and self._step and self._step.wait)

    async def is_open(self) -> bool:
        """Whether the keepers confirm that the call with this idempotency key has not ended."""
        self._queue._owner = self._journal.attempt.queue._owner if self._journal else None
        return (await self._read_status()).get("hasEnded") is False

    def _write_input(self) -> str:
        request = self._request
        trace, parent = start_span(request.traceparent)
        head = {**request.head, "step": None, "skill": request.skill, "name": self._connection.name}
        head.update(held=self._options.held, traceparent=trace, parentSpan=parent)
        head.update(write_terms(state_consent(request.terms, request.consent), self._connection.did))
        # A stored result cannot say whether it is private, so withdraw the consent to show texts.
        if not self._options.is_submitted:
            withdraw(request.consent)
        if self._options.winner:
            head["isPinned"] = True
        head["keepsAccount"] = self._options.keeps_account or None
        if self._journal and not self._options.is_submitted:
            head["calledBy"] = {"queue": self._journal.attempt.queue.name, "id": self._journal.attempt.id}
        return to_text(f"The input of {request.skill}", request.value, **head, mayWait=self._options.may_wait or None)

    async def _add(self, text: str) -> None:
        options = self._options
        # With the state key, the replica that takes over can follow the call.
        permit = self._journal.attempt.queue._owner if self._journal and self._is_lasting else None
        plain = {"key": options.key, "deadlineMs": max(1, round(1000 * self._request.seconds))}
        plain.update(await self._queue._pack(text))
        terms = {
            "fingerprint": derive_id(to_text("", self._request.value)) if self._is_lasting else None,
            "winner": options.winner,
            "isRead": is_live_read(self._skill) or None,
            "delayMs": round(1000 * (options.delay or 0)) or None,
            "sharedWith": permit and permit["did"],
        }

        # The request is repeated for a minute, and keepers know its id for longer.
        with in_scope(Scope(terms=RequestTerms(payer=self._request.terms.payer))):
            [added] = await self._queue._call("add", {"tasks": [{"id": self._id, **plain, **without_none(terms)}]})

        if added.get("isConflict"):
            raise AmpError("AMP-2004", "The idempotency key was used with another input. Use a new one.")
        self._is_repeated = not added["isNew"]
        if self._is_repeated:
            self._queue._owner = permit

    async def _await_reply(self, adding: asyncio.Future[None]) -> Message:
        await asyncio.shield(adding)
        self._is_stored = True
        if self._options.is_submitted:
            return {"name": "", "value": self._id}

        if self._options.delay and (await self._read_status()).get("hasEnded") is False:
            self._suspend_caller()
        if self._reader is not None:
            await self._follow()

        result = asyncio.ensure_future(_until_answered(lambda: self._queue.result(self._id)))
        try:
            if self._reader is None and (self._step or self._options.on_waiting):
                await asyncio.wait([result], timeout=FOLLOW_AFTER_SECONDS)
                if not result.done():
                    await self._follow()
            return await from_text(self._connection, await result)
        finally:
            _abandon(result)

    async def _follow(self) -> None:
        terms: Message = {"id": self._id, "waited": 0, "waitMs": WAIT_MS}

        while True:
            terms.update(self._reader.cursor if self._reader else {})
            [followed] = await _until_answered(lambda: self._queue._call("follow", terms))

            if self._reader is not None:
                await self._reader.read(followed)
            if followed["hasEnded"]:
                return
            if (wait := followed.get("wait")) and wait["fencing"] > terms["waited"]:
                terms["waited"] = wait["fencing"]
                self._suspend_caller("keepsWorker" in wait or self._request.head.get("chooser") == "llm")
                if "problem" in wait:
                    warn_once(f"The call {self._id} of {self._skill.name} has stopped, because {wait['problem']}.")
                if self._options.on_waiting is not None:
                    await notify(self._options.on_waiting, wait["approvals"])

    def _suspend_caller(self, is_for_tool: bool = False) -> None:
        """A handler whose call is suspended needs no worker either."""
        if self._journal and self._step:
            call = {"queue": self._queue.name, "id": self._id}
            self._journal.wait(self._step, call=call, isForTool=is_for_tool, holdsCaller=self._options.holds_caller)

    async def _read_status(self) -> Message:
        """Returns an empty status if the keepers do not answer."""
        try:
            return (await asyncio.wait_for(self._queue._call("follow", {"id": self._id}), STATUS_SECONDS))[0]
        except (TimeoutError, AmpError):
            return {}

    async def _may_take_longer(self) -> bool:
        """Only the leader knows the deadline of a call that was suspended, or that an earlier request has added."""
        if not self._is_stored or not self._options.may_wait:
            return False

        status = await self._read_status()
        self._may_cancel &= bool(status)
        return bool(status and (status["hasWaited"] or status["hasEnded"] or self._is_lasting))

    async def _cancel(self, adding: asyncio.Future[None]) -> None:
        # If the cancellation fails, the call has either finished, or its deadline ends it.
        with suppress(AmpError):
            await adding
            await self._queue.cancel(self._id)

    def _note_repetition(self, error: BaseException) -> BaseException:
        is_repetition = self._options.idempotency_key and self._is_repeated
        if not is_repetition or not isinstance(error, AmpError):
            return error

        what = str(error).removeprefix(f"{error.code} ")
        why = "This repeats the stored failure of a call with the same idempotency key."
        todo = f"To run it again: ampmesh run retry {self._id}"
        return AmpError(error.code, f"{what} {why} {todo}", {**error.facts, "repeats": self._id})

    def _explain(self, error: BaseException) -> BaseException:
        skill = self._skill.name
        is_ended = isinstance(error, AmpError) and error.code == "AMP-2003"

        if isinstance(error, asyncio.TimeoutError) or (isinstance(error, AmpError) and error.facts.get("isLate")):
            what = f'{skill} did not finish for the key "{self._options.key}" within {self._request.seconds:g} s.'
            todo = (
                "Check that an agent with this skill runs and no earlier call of the key waits, or raise `timeout`."
                if self._is_stored
                else 'The keepers did not confirm the call: see "ampmesh queue keepers".'
            )
            return AmpError("AMP-1505", f"{what} {todo}", {"outcome": "unknown", "kind": "deadline"})
        if is_ended:
            return failure_of("The replicas", skill, {"kind": "unknown", "message": str(error).rstrip(".")})
        if not isinstance(error, AmpError) or "outcome" in error.facts:
            return error

        is_refused = not self._is_stored and error.code in ("AMP-1005", "AMP-1009", "AMP-1212", "AMP-2004", "AMP-2005")
        what = str(error).removeprefix(f"{error.code} ")
        return AmpError(error.code, what, {"outcome": "not-started" if is_refused else "unknown"})


def _abandon(task: asyncio.Future[Any]) -> None:
    """A task can outlive its cancellation, if a reply arrives at that moment. Its later error concerns nobody."""
    task.cancel()
    task.add_done_callback(lambda ended: ended.cancelled() or ended.exception())


async def _until_answered(ask: Callable[[], Awaitable[Any]]) -> Any:
    while True:
        try:
            return await ask()
        except AmpError as error:
            if error.code not in TRANSIENT:
                raise
