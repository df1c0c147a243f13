"""A source in an agent's code. It is a read-only skill, so it runs wherever the agent does, also with replicas."""

import asyncio
import inspect
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import datetime, timezone
from typing import Any

from .typed import Skill, misuse

SOURCE_PREFIX = "amp-source-"
SOURCE_TAG = "amp/source"
DESCRIPTION = "Looks up its own records"
# The limits of docs/reference/sources.md.
RECORDS_MAX = 400
HITS_MAX = 40
RECORD_CHARS_MAX = 2_000

Records = Sequence[str | Mapping[str, Any]]


@dataclass(frozen=True)
class Window:
    """The time window of a question. An open end is `None`."""

    since: datetime | None
    until: datetime | None


FindRecords = Callable[[str, Window], Records | Awaitable[Records]]
ListChanges = Callable[[Window], Records | Awaitable[Records]]


def define_source(
    name: str, lookup: FindRecords | None, match: FindRecords | None, changes: ListChanges | None
) -> tuple[Skill[Any, Any], Callable[[Any], Awaitable[Any]]]:
    """Return the source's skill and its handler."""
    if not re.fullmatch(r"[\w-]{1,36}", name, re.ASCII) or (lookup or match or changes) is None:
        raise misuse('A source needs a name such as "billing", and `lookup`, `match` or `changes`.')
    try:
        from pydantic import BaseModel
    except ImportError:
        raise misuse("A source needs the package pydantic.") from None

    class Request(BaseModel, extra="ignore"):
        kind: str
        text: str = ""
        identifiers: list[str] = []
        since: float | None = None
        until: float | None = None

    class Reply(BaseModel):
        records: list[dict[str, Any]]
        notices: list[str] = []

    async def answer(request: Request) -> Reply:
        window = Window(_to_time(request.since), _to_time(request.until))
        if request.kind == "match":
            return Reply(records=await _collect(match, request.text, window))
        if request.kind == "changes":
            notices = [] if changes else ["It does not report changes."]
            return Reply(records=await _collect(changes, window), notices=notices)

        records: list[dict[str, Any]] = []
        for identifier in request.identifiers:
            found = await _collect(lookup, identifier, window)
            share = RECORDS_MAX // len(request.identifiers)
            records += [{**record, "identifier": identifier} for record in found[:share]]
        return Reply(records=records)

    skill = Skill(SOURCE_PREFIX + name, DESCRIPTION, input=Request, output=Reply, read_only=True, llm="hide")
    return skill, answer


async def _collect(function: Callable[..., Any] | None, *given: Any) -> list[dict[str, Any]]:
    if function is None:
        return []
    found = await asyncio.to_thread(function, *given)
    if inspect.isawaitable(found):
        found = await found
    if not isinstance(found, list | tuple):
        raise TypeError("A source must return a list of texts or records.")
    return [{"count": len(found), **_to_record(one)} for one in found[:HITS_MAX]]


def _to_record(given: str | Mapping[str, Any]) -> dict[str, Any]:
    record: dict[str, Any] = {"text": given} if isinstance(given, str) else dict(given)
    if isinstance(record.get("at"), datetime):
        record["at"] = round(record["at"].timestamp() * 1_000)

    # The limit counts UTF-16 units.
    units = record["text"].encode("utf-16-le")
    if len(units) > 2 * RECORD_CHARS_MAX:
        record["text"] = units[: 2 * RECORD_CHARS_MAX - 2].decode("utf-16-le", "ignore") + "…"
    return {field: value for field, value in record.items() if value is not None}


def _to_time(ms: float | None) -> datetime | None:
    return None if ms is None else datetime.fromtimestamp(ms / 1_000, timezone.utc)
