"""Shared definitions: messages, ids and errors."""

import difflib
import json
import logging
import os
import secrets
import time
import uuid
from collections.abc import Iterable
from typing import Any
from urllib.parse import quote, quote_plus

Message = dict[str, Any]
Content = str | dict[str, Any]

REMEMBERED_MAX = 4096
MASKED_LENGTH_MIN = 6
TOOLS_TAG = "amp/tools"
# Tags of a skill's capability.
CALLS_TAG = "amp/calls"
IDEMPOTENT_TAG = "amp/idempotent"
AUDIENCE_TAG = "amp/audience"
AGENT_SKILL_TAG = "amp/agent"
# In the `ext` of an award that stands for a call, and the only key of content that holds a payload as text.
CALL_MARK = "amp/call"
# Under `ext` of a result: its task was delivered again, so an earlier process of the worker may have begun it.
RESUMED_MARK = "amp/resumed"
THINKING_MARK = "amp/thinking"

log = logging.getLogger("ampmesh")
# The tag of a skill that must be named, so that callers do not choose it by meaning.
EFFECTS_MARK = "amp/effects"
NAMED_TAG = "amp/named"


class AmpError(Exception):
    """Match on `code`, such as "AMP-1202"; docs/reference/errors.md lists them."""

    def __init__(self, code: str, message: str, facts: Message | None = None) -> None:
        message = "".join(char if char.isprintable() else " " for char in message)
        super().__init__(message if message.startswith(code) else f"{code} {message}")
        self.code = code
        self.facts = facts or {}
        """For a call, `outcome` is "not-started", "failed" or "unknown", and `name` is the class of its error."""


def suggest(given: str, known: Iterable[str]) -> str:
    return "".join(f' Did you mean "{match}"?' for match in difflib.get_close_matches(given, list(known), 1))


def activity(agent: str, line: str, *, is_detail: bool = False, caller: str | None = None) -> None:
    """A line for `ampmesh agent dev`. client/define/agent/activity.ts explains the facts by which it chooses lines."""
    facts: Message = {"isDetail": is_detail} if caller is None else {"caller": caller}
    log.debug("%s", line, extra={"agent": agent, "facts": facts})


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def new_id() -> str:
    """A UUID of version 7."""
    return str(uuid.UUID(int=now_ms() << 80 | 7 << 76 | secrets.randbits(12) << 64 | 2 << 62 | secrets.randbits(62)))


def time_of_id(id: str) -> float:
    """The Unix time in ms at which the id was made, by its maker's clock. It is infinite for other texts."""
    try:
        return int(id[:8] + id[9:13], 16)
    except ValueError:
        return float("inf")


def as_text(content: Any) -> str:
    return content if isinstance(content, str) else json.dumps(content, ensure_ascii=False, allow_nan=False)


def mask_secrets(text: str) -> str:
    """The counterpart of client/mask-secrets.ts."""
    names = os.environ.get("AMPMESH_SECRETS", "").split(",")
    lines = {line: name for name in names for line in os.environ.get(name, "").splitlines()}
    for line in sorted(lines, key=len, reverse=True):
        if len(line) >= MASKED_LENGTH_MIN:
            raw = os.fsencode(line)
            for spelling in dict.fromkeys([line, quote(raw), quote(raw, safe=""), quote_plus(raw)]):
                text = text.replace(spelling, f"[{lines[line]}]")
    return text


def reason_of(error: BaseException) -> str:
    text = str(error) if isinstance(error, AmpError) else f"{type(error).__name__}: {error}"
    return mask_secrets(text).rstrip(".")[:500]


def remember[Value](known: dict[str, Value], key: str, value: Value) -> None:
    """Add an entry, and drop the oldest one beyond the limit."""
    known[key] = value
    if len(known) > REMEMBERED_MAX:
        del known[next(iter(known))]
