"""A skill's contract for a caller that has only its name. `client/define/skills/skill-contracts.ts` does the same."""

import re
import time
from typing import Any

from ...connection.connection import Connection
from ..directory import find_replicas
from ..typed import Skill, State, misuse

FORM_TAG = "amp/form:"


async def find_skill(connection: Connection, name: str, seconds: float) -> Skill[Any, Any]:
    """Looks a skill up by name. The skill's input and output types are `object`, so only the worker checks them."""
    if not re.fullmatch(r"[A-Za-z][\w-]{0,47}", name, re.ASCII):
        raise misuse("A call with `key` takes a Skill or its name, and no description.", "durable")

    replicas = await find_replicas(connection, Skill(name, name), None, False, time.monotonic() + seconds)
    forms = (tag for replica in replicas for tag in replica.record["tags"] if tag.startswith(FORM_TAG))
    _, letters, state = next(forms, "::").split(":")
    options: dict[str, Any] = {option: option[0] in letters for option in ("stream", "live", "read_only")}
    if state:
        options["state"] = State(state)

    skill: Skill[Any, Any] = Skill(name, replicas[0].record["text"], **options)
    skill.input = object
    skill.output = object
    return skill
