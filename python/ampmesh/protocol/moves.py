"""The wire form of moves. `protocol/calls/moves.ts` is the same, and explains it."""

import hashlib
import json
import re
from collections.abc import Sequence
from typing import Literal

from .wire import AmpError, Message

MoveScope = Literal["any", "instances"]
"""Where work may move: to any replica of its skill, or only to other instances of the agent that has it."""

MOVES_MAX = 8
VACANCY_SKILL = "amp:vacancy/"
VACANCY_GUARANTEE = "amp/bids-vacancy"
# Stands for a skill's name, for the tasks of an agent without typed skills.
TASKS_NAME = "amp:tasks"
# The key in an award's `ext` that holds the scope within which the task may move.
MOVABLE_MARK = "amp/movable"
# In the `ext` of a `decline`: why the task has not started, as a call's kind of error.
REFUSAL_MARK = "amp/refusal"

_MARKED_ID = re.compile(r"~\.(00?)(?:0|[1-9]\d*)\Z", re.ASCII)


def read_move_scope(mark: object) -> MoveScope | None:
    if mark == "any":
        return "any"
    return "instances" if mark == "instances" else None


def write_call_id(session: str, number: int, scope: MoveScope | None) -> str:
    """Leading zeros in the id say that the call may move."""
    mark = {None: "", "any": "0", "instances": "00"}[scope]
    return f"{session}~.{mark}{number}"


def read_call_scope(id: str) -> MoveScope | None:
    """Returns the scope that `write_call_id` has put into an id. It is `None` if the call must stay."""
    if (found := _MARKED_ID.search(id)) is None:
        return None
    return "any" if found[1] == "0" else "instances"


def read_moved_to(fields: object) -> str | None:
    """Returns the replica that the `value` of a reply, or the refusal of a task, suggests."""
    to = fields.get("to") if isinstance(fields, dict) else None
    return to if isinstance(to, str) else None


def read_refusal(error: AmpError) -> Message | None:
    """Reads the error of `request_task`. The result has `kind` and `message`, and for a move also `to`."""
    refusal = error.facts.get("refusal")
    if not isinstance(refusal, dict) or not isinstance(refusal.get("kind"), str):
        return None
    return {"kind": refusal["kind"], "message": error.facts["reason"], "to": read_moved_to(refusal)}


def digest_terms(audience: Sequence[str] | None, llm: str, input: Message | None) -> str:
    """Only replicas with the same digest exchange work. `input` is a JSON Schema, of which only the names count."""
    schema = input or {}
    listed = None if audience is None else sorted(audience)
    terms = [listed, llm, sorted(schema.get("properties", {})), sorted(schema.get("required", []))]
    return hashlib.sha256(json.dumps(terms, separators=(",", ":"), ensure_ascii=False).encode()).hexdigest()[:16]
