"""Both ends of a question. Its call waits for the answer, and is repeated if it fails, so neither end stores it."""

import asyncio
import time
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ..calls.values import encode
from ..define.running import call
from ..protocol.origin import ListenerAddress
from ..protocol.wire import AmpError, Message, reason_of
from .listen import RequestListeners, hold_seconds_of
from .pulses import PULSE_LEASE_SECONDS

# Open questions move a default deadline no further than this.
ASKING_SECONDS = 3600
# A question that nobody has repeated for this long has lost its asker.
LEASE_SECONDS = 10
# No event tells that a listener is back.
RETRY_SECONDS = 1
# For all questions of an agent, so that thousands do not overload a listener that is only slow.
RETRIES_PER_SECOND = 100
# A listener that has crashed never answers, and the asker's key or lock would stay blocked for an hour.
LOST_SECONDS_WITH_KEY = 30
LOST_SECONDS = 300
QUESTIONS_MAX = 1000


@dataclass(frozen=True)
class Question:
    """What `on_question` gets. That function is cancelled when nobody waits for the answer any longer."""

    id: str
    """The same when the question is asked again after a crash."""
    text: str
    schema: dict[str, Any] | None
    """The JSON Schema of the answer."""
    asker: str
    """The name that the asking agent chose for itself."""
    refusal: str | None = None
    """Why the previous answer did not fit the schema."""


OnQuestion = Callable[[Question], object]


def read_question(asked: Message) -> Question:
    return Question(asked["id"], asked["text"], asked.get("schema"), asked["from"], asked.get("refusal"))


async def answer_with(on_question: OnQuestion, question: Question) -> Any:
    """A regular function runs in a thread, so it may block. Raises `AmpError` if its answer cannot be sent."""
    answer = await call(on_question, question)
    content = answer.model_dump(mode="json", by_alias=True) if hasattr(answer, "model_dump") else answer
    encode("The answer", content)
    return content


async def ask_up(listeners: RequestListeners, to: ListenerAddress, question: Message, holds_key: bool = False) -> Any:
    """Returns `None` if the listener declines. Raises AMP-1407 if it has failed or ended."""
    heard_at = time.monotonic()
    lost_seconds = LOST_SECONDS_WITH_KEY if holds_key else LOST_SECONDS
    while True:
        sent_at = time.monotonic()
        reply = await listeners.send_up(to, {"question": question, "isHeld": True})
        if reply["state"] != "away":
            heard_at = time.monotonic()
        elif time.monotonic() - sent_at > PULSE_LEASE_SECONDS + RETRY_SECONDS:
            # Only heartbeats keep a call open for longer than their lease.
            heard_at = time.monotonic() - PULSE_LEASE_SECONDS
        is_lost = not to.is_lasting and time.monotonic() - heard_at > lost_seconds

        match "closed" if is_lost else reply["state"]:
            case "answered":
                return reply.get("answer")
            case "failed":
                raise AmpError("AMP-1407", f"The question was not answered: {reply.get('reason')}")
            case "closed":
                raise AmpError("AMP-1407", "The caller that took questions no longer waits.")
            case state if state != "open":
                listeners.retrying_count += 1
                try:
                    await asyncio.sleep(max(RETRY_SECONDS, listeners.retrying_count / RETRIES_PER_SECOND))
                finally:
                    listeners.retrying_count -= 1


@dataclass(eq=False)
class _TakenQuestion:
    answering: asyncio.Future[Any]
    wait_count: int = 0
    """The calls that wait for the answer now."""
    lease: asyncio.TimerHandle | None = None


class QuestionHandler:
    """Starts `answer` once for each id, and remembers the result for the later attempts at the same work."""

    def __init__(self, answer: Callable[[Question], asyncio.Future[Any]]) -> None:
        self._answer = answer
        self._questions: dict[str, _TakenQuestion] = {}

    async def take(self, note: Message) -> Message:
        """Waits for the answer, as long as the note allows."""
        asked = note["question"]
        id = asked["id"]
        if id not in self._questions and len(self._questions) >= QUESTIONS_MAX:
            return {"state": "failed", "reason": f"A request takes at most {QUESTIONS_MAX} questions."}

        taken = self._questions.get(id) or self._begin(asked)
        await self._wait(id, taken, hold_seconds_of(note))
        # What `on_question` returns after the withdrawal is no answer.
        if self._questions.get(id) is not taken:
            return {"state": "away"}
        return _read_reply(taken.answering)

    def close(self) -> None:
        """Withdraws the open questions."""
        for id, taken in [*self._questions.items()]:
            self._withdraw(id, taken)

    def _begin(self, asked: Message) -> _TakenQuestion:
        question = read_question(asked)
        taken = self._questions[question.id] = _TakenQuestion(self._answer(question))
        # Only an asker that still waits needs the error.
        taken.answering.add_done_callback(lambda ended: ended.cancelled() or ended.exception())
        return taken

    async def _wait(self, id: str, taken: _TakenQuestion, seconds: float) -> None:
        if taken.lease is not None:
            taken.lease.cancel()

        lease_seconds = 0
        taken.wait_count += 1
        try:
            await asyncio.wait([taken.answering], timeout=seconds)
            lease_seconds = LEASE_SECONDS
        finally:
            taken.wait_count -= 1
            if taken.wait_count == 0 and not taken.answering.done():
                taken.lease = asyncio.get_running_loop().call_later(lease_seconds, self._withdraw, id, taken)

    def _withdraw(self, id: str, taken: _TakenQuestion) -> None:
        if self._questions.get(id) is taken and taken.answering.cancel():
            del self._questions[id]


def _read_reply(answering: asyncio.Future[Any]) -> Message:
    if not answering.done():
        return {"state": "open"}
    if answering.cancelled():
        return {"state": "failed", "reason": "`on_question` was cancelled."}
    if error := answering.exception():
        return {"state": "failed", "reason": f"`on_question` has raised {reason_of(error)}."}
    return {"state": "answered", "answer": answering.result()}
