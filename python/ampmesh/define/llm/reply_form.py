"""Asks an LLM for one of some choices or for a model's value, and checks its reply."""

import json
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any

from ...protocol.wire import AmpError, Message
from ..models import json_schema, parse
from ..typed import misuse

JSON_TYPES = {str: "string", bool: "boolean", int: "number", float: "number"}
MARKUP = " \t\r\n\"'`*"


@dataclass(frozen=True)
class ReplyForm:
    schema: Message
    instruction: str
    """For servers that ignore the schema."""
    check: Callable[[str], Any]

    def read(self, reply: str) -> Any:
        """Raises an `AmpError` that says why the reply does not fit."""
        return self.check(reply.rpartition("</think>")[2].strip())


def to_reply_form(choices: Sequence[Any] | None, schema: Any) -> ReplyForm | None:
    if schema is None:
        return None if choices is None else _to_choice_form(choices)
    if choices is not None or not hasattr(schema, "model_json_schema"):
        raise misuse("`llm` takes either `choices`, or a pydantic model as its `schema`.")

    instruction = f"Reply with only JSON of this schema: {json.dumps(json_schema(schema))}"
    return ReplyForm(json_schema(schema), instruction, lambda text: parse("It", schema, _find_object(text)))


def _to_choice_form(choices: Sequence[Any]) -> ReplyForm:
    if isinstance(choices, str) or not choices or any(type(choice) not in JSON_TYPES for choice in choices):
        raise misuse('`choices` takes a list of texts, numbers or booleans, such as ["yes", "no"].')
    listed = ", ".join(json.dumps(choice, ensure_ascii=False) for choice in choices)

    def check(text: str) -> Any:
        value = (_find_object(text) or {}).get("answer", text)
        similar = [choice for choice in choices if _to_bare(choice) == _to_bare(value)]
        fitting = similar if len(similar) == 1 else [choice for choice in similar if str(choice) == str(value)]
        if not fitting:
            raise AmpError("AMP-1005", f"It is none of {listed}.")
        return fitting[0]

    types = list(dict.fromkeys(JSON_TYPES[type(choice)] for choice in choices))
    answer = {"type": types[0] if len(types) == 1 else types, "enum": list(choices)}
    # Hosted APIs accept only an object at the top of a schema.
    schema = {"type": "object", "properties": {"answer": answer}, "required": ["answer"], "additionalProperties": False}
    return ReplyForm(schema, f"Reply with only one of: {listed}", check)


def _to_bare(value: object) -> str:
    """Case, quotes, emphasis and a full stop make no difference. Further words could, so they do not match."""
    is_whole = isinstance(value, float) and value.is_integer()
    return str(value).removesuffix(".0" if is_whole else "").lower().lstrip(MARKUP).rstrip(f"{MARKUP}.!")


def _find_object(text: str) -> Any:
    """Reads a JSON object, also inside a code fence."""
    try:
        return json.loads(text[text.index("{") : text.rindex("}") + 1])
    except ValueError:
        return None
