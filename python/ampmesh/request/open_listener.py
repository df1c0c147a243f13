"""The caller's side of a request: the options `user`, `on_event` and `on_question` of calls and coalitions."""

import asyncio
import contextvars
from collections import deque
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace
from typing import Any

from ..define.directory import list_agents
from ..define.keyed.live import notify
from ..define.keyed.texts import warn_once
from ..define.scope import Scope, read_scope
from ..define.typed import misuse
from ..protocol.origin import LISTENER_ID_LENGTH, USER_ID, ListenerAddress, Origin
from ..protocol.wire import Message, new_id, reason_of
from .listen import RequestListeners
from .ownership import HandlerRequest, find_own_scope, owning
from .pulses import PULSE_SECONDS
from .questions import OnQuestion, Question, QuestionHandler, answer_with
from .run_reporter import FLUSH_SECONDS
from .run_watcher import RunWatcher

OnEvent = Callable[[dict[str, Any]], object]


@dataclass(frozen=True)
class RequestOptions:
    user: str | None = None
    on_event: OnEvent | None = None
    on_question: OnQuestion | None = None

    @property
    def is_listening(self) -> bool:
        return self.on_event is not None or self.on_question is not None

    def check_request(self) -> None:
        if self.user is not None and not (isinstance(self.user, str) and USER_ID.fullmatch(self.user)):
            raise misuse(
                "`user` takes an id of up to 64 letters, digits and _.:@-, so hash any other id.", "frameworks"
            )
        if self.is_listening and not all(
            handler is None or callable(handler) for handler in (self.on_event, self.on_question)
        ):
            raise misuse("`on_event` and `on_question` take functions.", "frameworks")


@asynccontextmanager
async def open_listener(
    listeners: RequestListeners,
    options: RequestOptions,
    origin: Origin,
    lasting_id: str | None,
    on_asking: Callable[[], None],
) -> AsyncIterator[Origin]:
    """Puts this caller in the place of the listener above it, which gets all events and the remaining questions.

    `lasting_id` is the same for each attempt at a stored call. `on_asking` is called every few seconds while a
    question of the nested work is open.
    """
    connection = listeners.connection
    outer = origin.listener
    listed = await list_agents(connection, [connection.did]) if lasting_id else []
    address = ListenerAddress(
        (lasting_id or new_id())[-LISTENER_ID_LENGTH:],
        listed[0].get("identity", connection.did) if listed else connection.did,
        takes_events=options.on_event is not None or (outer is not None and outer.takes_events),
        takes_questions=options.on_question is not None or origin.takes_questions,
        is_lasting=lasting_id is not None,
        run=outer.run if outer else None,
    )
    handlers = _Handlers(listeners, options, address.run)

    async def note_asking() -> None:
        while True:
            await asyncio.sleep(PULSE_SECONDS)
            on_asking()

    async def take_question(note: Message) -> Message:
        if handlers.questions is not None:
            return await handlers.questions.take(note)

        answer = await listeners.send_up(outer, note) if outer and outer.takes_questions else {"state": "closed"}
        # The asker takes a lasting listener's `closed` for a pause between two attempts, and would ask for ever.
        if address.is_lasting and answer["state"] == "closed":
            return {"state": "failed", "reason": "The caller that took questions no longer waits."}
        return answer

    async def take(note: Message) -> Message:
        if "question" in note:
            on_asking()
            asking = asyncio.create_task(note_asking())
            try:
                return await take_question(note)
            finally:
                asking.cancel()

        if handlers.runs is not None:
            handlers.runs.take(note["report"])
        reply = await listeners.send_up(outer, note) if outer and outer.takes_events else None
        # This listener still wants the events if the one above it has left.
        return {"state": "open"} if reply is None or handlers.runs else reply

    try:
        with listeners.listening(address.id, take):
            yield replace(origin, listener=address)
    finally:
        await handlers.close()


class _Handlers:
    """Runs `on_event` and `on_question` in the context and the scope of their caller."""

    def __init__(self, listeners: RequestListeners, options: RequestOptions, own_run: str | None) -> None:
        self.runs = RunWatcher(self._add_event, own_run) if options.on_event else None
        self.questions = QuestionHandler(self._begin_answer) if options.on_question else None
        self._options = options
        self._connection = listeners.connection
        self._context = contextvars.copy_context()
        self._scope = _leave_journal(read_scope())
        self._events: deque[Message] = deque()
        self._notifying: asyncio.Task[None] | None = None

    async def close(self) -> None:
        if self.questions is not None:
            self.questions.close()
        if self.runs is not None:
            self.runs.close()
        if self._notifying is not None:
            await asyncio.wait([self._notifying], timeout=FLUSH_SECONDS)

    def _add_event(self, event: Message) -> None:
        self._events.append(event)
        if self._notifying is None or self._notifying.done():
            self._notifying = self._context.run(self._connection.spawn, self._notify())

    async def _notify(self) -> None:
        """An `async` function gets the next event when it has finished with the previous one."""
        with owning(self._scope):
            while self._events and (on_event := self._options.on_event):
                try:
                    await notify(on_event, self._events.popleft())
                except Exception as error:
                    warn_once(f"`on_event` has raised {reason_of(error)}.")

    def _begin_answer(self, question: Question) -> asyncio.Future[Any]:
        return self._context.run(asyncio.create_task, self._answer(question))

    async def _answer(self, question: Question) -> Any:
        """`on_question` may call `ask_user`, which then asks the next listener."""
        scope = self._scope
        on_question = self._options.on_question
        assert on_question is not None
        if scope is not None and scope.request is not None:
            scope = replace(scope, request=HandlerRequest(scope.request.origin, question.id, scope.request.reporter))

        with owning(scope):
            return await answer_with(on_question, question)


def _leave_journal(scope: Scope | None) -> Scope | None:
    """Events and questions arrive in no fixed order, so what their handlers do is no step of a durable run."""
    if scope is None:
        return None

    journal = scope.journal or scope.within
    # A waiting handler's deadline stands still, for as long as the nested work needs. So the listener gets none.
    ends_at = None if journal is not None and journal.may_wait else scope.ends_at
    request = scope.request if find_own_scope() else None
    return replace(scope, ends_at=ends_at, journal=None, step=None, within=None, request=request, owner=None)
