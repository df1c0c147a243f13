"""`agent.ask_user`: asks the nearest caller that takes questions."""

import asyncio
import json
import math
from dataclasses import dataclass, field
from typing import Any

from ..calls.values import to_json
from ..connection.connection import Connection
from ..define.journal.journal import Journal, Step, StepRequest, read_journal
from ..define.journal.steps import is_text
from ..define.journal.waits import ask_durably
from ..define.keyed.texts import derive_id, warn_once, without_none
from ..define.lending import freeing_place
from ..define.scope import waiting_in_scope
from ..define.typed import misuse
from ..protocol.origin import QUESTION_MARK, ListenerAddress, Origin
from ..protocol.wire import AmpError, Message, new_id
from .ownership import HandlerRequest
from .questions import OnQuestion, answer_with, ask_up, read_question
from .read_request import read_request

TEXT_LENGTH_MAX = 8000
TRIES_MAX = 3


async def ask_user(
    connection: Connection, text: str, schema: Any, timeout: float | None, script: OnQuestion | None
) -> Any:
    """In a test, `script` answers the questions that no caller takes."""
    if not is_text(text, TEXT_LENGTH_MAX):
        raise misuse("`ask_user` takes a question of up to 8,000 characters.", "frameworks")
    if timeout is not None and not 0 < timeout < math.inf:
        raise misuse("`timeout` takes seconds.", "frameworks")
    form = AnswerForm(schema)

    request = read_request() or HandlerRequest(Origin(), new_id())
    if not request.origin.takes_questions and script is None:
        lost_at = request.origin.lost_at
        why = f"{lost_at} has no client library, and passes no question on" if lost_at else "no caller takes questions"
        warn_once(f"`ask_user` of {connection.name} returns None, because {why}.")
        return None

    asker = _Asker(connection, request, timeout, script)
    refusal = None
    for count in range(1, TRIES_MAX + 1):
        answer = await asker.ask(without_none({"text": text, "schema": form.schema, "refusal": refusal}))
        try:
            return None if answer is None else form.read(answer)
        except AmpError as error:
            if count == TRIES_MAX:
                raise
            refusal = str(error).removeprefix(f"{error.code} ")


class AnswerForm:
    """A text, or any type that pydantic can check. As everywhere, "3" is not a number."""

    def __init__(self, kind: Any) -> None:
        self.schema: Message = {"type": "string"}
        self._adapter: Any = None
        if kind is str:
            return

        from pydantic import PydanticUserError, TypeAdapter

        advice = "`schema` takes a type, such as a pydantic model, `bool` or a `Literal`."
        if isinstance(kind, dict | list | str):
            raise misuse(advice, "frameworks")
        try:
            self._adapter = TypeAdapter(kind)
            self.schema = self._adapter.json_schema()
        except PydanticUserError as error:
            raise misuse(advice, "frameworks") from error

    def read(self, answer: Any) -> Any:
        """Raises AMP-1005 if the answer does not fit."""
        if self._adapter is None:
            if isinstance(answer, str):
                return answer
            raise AmpError("AMP-1005", "The answer is invalid: expected a string.")

        from pydantic import ValidationError

        try:
            return self._adapter.validate_json(json.dumps(answer), strict=True)
        except ValidationError as error:
            issues = [
                ": ".join(filter(None, [".".join(map(str, issue["loc"])), issue["msg"]])) for issue in error.errors()
            ]
            raise AmpError("AMP-1005", f"The answer is invalid: {'; '.join(issues[:5])}.") from None
        except TypeError:
            raise AmpError("AMP-1005", "The answer is invalid: expected JSON.") from None


@dataclass(frozen=True)
class _Asker:
    connection: Connection
    request: HandlerRequest
    timeout: float | None
    script: OnQuestion | None
    holds_key: bool = field(default_factory=lambda: read_journal() is not None)

    async def ask(self, asked: Message) -> Any:
        if (journal := read_journal()) is None:
            return await self._ask_live(self._identify(asked), asked)
        if (listener := self.request.origin.listener) and listener.reads_stored and journal.writer.is_durable:
            return await self._ask_stored(journal, listener, asked)

        async def act(step: Step) -> Message:
            return {"answer": await self._ask_live(step.id, asked)}

        recorded = await journal.run(StepRequest("question", asked, {"kind": "approval", "name": asked["text"]}), act)
        return recorded.get("answer")

    async def _ask_live(self, id: str, asked: Message) -> Any:
        # The user reads what leads up to the question first.
        if self.request.reporter is not None:
            await self.request.reporter.flush()

        async with freeing_place():
            with waiting_in_scope(is_costly=True):
                asking = self._send({"id": id, "from": self.connection.name, **asked})
                try:
                    return await asyncio.wait_for(asking, self.timeout)
                except TimeoutError:
                    return None

    async def _send(self, question: Message) -> Any:
        if (listener := self.request.origin.listener) and listener.takes_questions:
            return await ask_up(self.connection.request_listeners, listener, question, self.holds_key)

        assert self.script is not None
        return await answer_with(self.script, read_question(question))

    async def _ask_stored(self, journal: Journal, listener: ListenerAddress, asked: Message) -> Any:
        """The keepers hold the question as an approval with a mark, and the run is suspended."""
        form = {name: value for name, value in asked.items() if name != "text"}
        opinions = {QUESTION_MARK: to_json({"listener": listener.id, **form})}
        timeout_ms = self.timeout and math.ceil(1000 * self.timeout)
        approval = without_none({"question": asked["text"], "opinions": opinions, "timeoutMs": timeout_ms})

        journal.idle.expects_replay = True
        given = await ask_durably(journal, approval, asked)
        return json.loads(given["reason"]) if given["verdict"] == "approve" and "reason" in given else None

    def _identify(self, asked: Message) -> str:
        """Another attempt at the same part gets the same answers. Equal questions of other work do not."""
        content = to_json(asked)
        self.request.question_counts[content] += 1
        return derive_id(self.request.asker, content, self.request.question_counts[content])
