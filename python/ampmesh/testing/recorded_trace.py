"""A request's exported spans as a recording, from which a test answers LLM calls, as in testing/recorded-trace.ts."""

import json
import os
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any

from ..define.llm.llm import Prompt, Script
from ..define.llm.read_prompt import join_parts
from ..define.models import dump, parse
from ..define.typed import In, Out, Skill, misuse
from ..protocol.wire import AmpError, Message
from .read_spans import ExportedSpan, read_spans

# The characters that an error shows on each side of a difference.
EXCERPT_LENGTH = 120


@dataclass(frozen=True, eq=False)
class _RecordedCall:
    system: str
    prompt: str
    reply: Message
    truncated: list[str]
    """The attributes that have only the start of their text."""

    def fits(self, system: str, prompt: str) -> bool:
        pairs = {"gen_ai.system_instructions": (system, self.system), "gen_ai.input.messages": (prompt, self.prompt)}
        return all(
            asked.startswith(own) if key in self.truncated else asked == own for key, (asked, own) in pairs.items()
        )


class RecordedTrace:
    def __init__(self, spans: list[ExportedSpan]) -> None:
        self._spans = spans
        self._calls = [call for span in spans if (call := _read_call(span.attributes))]

    def input(self, skill: Skill[In, Out]) -> In:
        """The input of the first run of a skill."""
        given = _read_value(self._list_runs(skill)[0], "input", skill)
        parsed: In = parse(f"The recorded input of {skill.name}", skill.input, given, True)
        return parsed

    def output(self, skill: Skill[In, Out]) -> Out:
        """The output of that run."""
        return self._read_output(skill, self._list_runs(skill)[0])

    def stand_in(self, skill: Skill[In, Out]) -> Callable[[In], Any]:
        """A handler that returns the skill's recorded outputs, for an agent that the test does not run."""
        runs = [handler_run for handler_run in self._list_runs(skill) if "output.value" in handler_run]

        async def answer(given: In) -> Out:
            value = dump(f"The input of {skill.name}", skill.input, given, True)
            run = next(
                (handler_run for handler_run in runs if _to_value(handler_run["input.value"], skill.input) == value),
                None,
            )
            if run is None:
                raise misuse(f"The trace has no output of {skill.name} for {value!r}.", "debug")
            return self._read_output(skill, run)

        return answer

    def _open_llm(self, on_difference: Callable[[AmpError], object]) -> Script:
        """Equal prompts get their replies in the recorded order, and then the last one again."""
        unused = list(self._calls)

        def answer(prompt: Prompt) -> Message:
            asked = (prompt.system or "", str(prompt))
            equal = [recorded_call for recorded_call in self._calls if recorded_call.fits(*asked)]
            call = next(
                (recorded_call for recorded_call in equal if recorded_call in unused), equal[-1] if equal else None
            )
            if call is not None and "gen_ai.output.messages" not in call.truncated:
                unused[:] = [recorded_call for recorded_call in unused if recorded_call is not call]
                return call.reply

            if call is None:
                what = _describe_difference(asked, unused or self._calls)
            else:
                what = f"The recorded reply to {prompt[:EXCERPT_LENGTH]!r} is truncated in the trace."
            facts = {"system": asked[0], "prompt": asked[1]}
            error = AmpError("AMP-1502", f"{what} If the change is intended, record the request again.", facts)
            on_difference(error)
            raise error

        return answer

    def _read_output(self, skill: Skill[In, Out], run: Message) -> Out:
        made = _read_value(run, "output", skill)
        parsed: Out = parse(f"The recorded output of {skill.name}", skill.output, made, True)
        return parsed

    def _list_runs(self, skill: Skill[Any, Any]) -> list[Message]:
        handlers = [
            span.attributes for span in self._spans if span.attributes.get("gen_ai.operation.name") == "invoke_agent"
        ]
        if runs := [
            handler_run
            for handler_run in handlers
            if handler_run.get("ampmesh.handler") == skill.name and "input.value" in handler_run
        ]:
            return runs
        raise misuse(f"The trace has no input of the skill {skill.name}.", "debug")


def read_trace(exported: str, trace_id: str | None = None) -> RecordedTrace:
    """Read the spans of one request, for `mesh.replay`.

    `exported` is the text of a file with OTLP's JSON, also in lines, or with the reply of Phoenix's API. `trace_id` is
    needed if it has several traces.
    """
    spans = [span for span in read_spans(exported) if trace_id in (None, span.trace_id)]
    ids = list(dict.fromkeys(span.trace_id for span in spans))
    if not ids:
        raise misuse(f"The text has no spans{f' of the trace {trace_id}' if trace_id else ''}.", "debug")
    if len(ids) > 1:
        raise misuse(f"The text has {len(ids)} traces, such as {ids[0]}. Give `read_trace` the id of one.", "debug")

    if not any(span.attributes.get("ampmesh.texts") == "shown" for span in spans):
        todo = "Record the request with `show_texts`, in processes that capture content."
        raise misuse(f"The spans have no texts. {todo}", "debug")
    return RecordedTrace(spans)


def _list_truncated(attributes: Message) -> list[str]:
    return str(attributes.get("ampmesh.truncated", "")).split(",")


def _read_value(run: Message, side: str, skill: Skill[Any, Any]) -> Any:
    key = f"{side}.value"
    if key not in run:
        raise misuse(f"The trace has no {side} of {skill.name}.", "debug")
    if key in _list_truncated(run):
        raise misuse(f"The {side} of {skill.name} is truncated in the trace.", "debug")
    return _to_value(run[key], getattr(skill, side))


def _to_value(recorded: Any, model: Any) -> Any:
    """A skill without a model takes and returns texts."""
    return recorded if model is str else _parse_json(recorded)


def _parse_json(value: Any) -> Any:
    try:
        return json.loads(value) if isinstance(value, str) else value
    except ValueError:
        return value


def _list_objects(value: Any) -> list[Message]:
    parsed = _parse_json(value)
    return [item for item in parsed if isinstance(item, dict)] if isinstance(parsed, list) else []


def _join_texts(parts: Any) -> str:
    return join_parts(_list_objects(parts))


def _read_call(attributes: Message) -> _RecordedCall | None:
    asked = _list_objects(attributes.get("gen_ai.input.messages"))
    replies = _list_objects(attributes.get("gen_ai.output.messages"))
    if not asked or not replies or attributes.get("gen_ai.operation.name") != "chat":
        return None

    parts, reason = replies[0].get("parts"), replies[0].get("finish_reason")
    if reason == "error":
        return None

    calls = [
        {**part, "input": part.get("arguments")} for part in _list_objects(parts) if part.get("type") == "tool_call"
    ]
    reply: Message = {"text": _join_texts(parts), "tool_calls": calls, "is_cut_off": reason == "length"}
    if "gen_ai.usage.input_tokens" in attributes:
        reply["tokens"] = sum(int(attributes.get(f"gen_ai.usage.{kind}_tokens", 0)) for kind in ("input", "output"))
    if "ampmesh.cost" in attributes:
        reply["cost"] = float(attributes["ampmesh.cost"])

    system = next((message.get("parts") for message in asked if message.get("role") == "system"), None)
    return _RecordedCall(
        _join_texts(attributes.get("gen_ai.system_instructions", system)),
        _join_texts(asked[-1].get("parts")),
        reply,
        _list_truncated(attributes),
    )


def _describe_difference(asked: tuple[str, str], recorded: list[_RecordedCall]) -> str:
    """Compares a call with the most similar recorded one. An equal field counts for more than a long common start."""
    if not recorded:
        return f"The trace has no LLM call, but the test asks {asked[1][:EXCERPT_LENGTH]!r}."

    def share_of(own: str, other: str) -> float:
        return 1 if own == other else len(os.path.commonprefix([own, other])) / max(len(own), len(other))

    nearest = max(((call.system, call.prompt) for call in recorded), key=lambda texts: sum(map(share_of, asked, texts)))
    field = 0 if asked[0] != nearest[0] else 1
    at = len(os.path.commonprefix([asked[field], nearest[field]]))
    own, other = (texts[field][max(0, at - EXCERPT_LENGTH) : at + EXCERPT_LENGTH] for texts in (asked, nearest))
    name = ("system prompt", "prompt")[field]
    return f"A {name} differs from the trace at character {at + 1}. The test has {own!r}, and the trace has {other!r}."
