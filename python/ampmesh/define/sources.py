"""A source in an agent's code. It is a read-only skill, so it runs wherever the agent does, also with replicas."""

import asyncio
import inspect
import json
import re
from collections.abc import Awaitable, Callable, Mapping, Sequence
from dataclasses import dataclass
from datetime import UTC, datetime
from typing import Any, Literal

from .typed import Skill, misuse

SOURCE_PREFIX = "amp-source-"
SOURCE_TAG = "amp/source"
PER_MACHINE_TAG = "amp/per-machine"
OPERATION_TAGS = [f"amp/source:{name}" for name in ("describe", "query", "open", "follow")]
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
ReadLog = Callable[[Window], Sequence[str] | Awaitable[Sequence[str]]]
Rows = Sequence[Mapping[str, Any]]


@dataclass(frozen=True)
class SourceTable:
    """A table for SQL. A time window applies to the first column of the type `time`."""

    columns: Mapping[str, Literal["text", "integer", "number", "boolean", "time"]]
    rows: Callable[[Window], Rows | Awaitable[Rows]]


def define_source(
    name: str,
    finders: Mapping[str, Callable[..., Any] | None],
    tables: Mapping[str, SourceTable],
    log: ReadLog | None,
    mask: bool,
    evaluate: Callable[[Mapping[str, Any]], Awaitable[dict[str, Any]]],
) -> tuple[Skill[Any, Any], Callable[[Any], Awaitable[Any]]]:
    """Return the source's skill and its handler. `evaluate` lets the node query and mask the source's data."""
    has_data = bool(tables or log)
    if not re.fullmatch(r"[\w-]{1,36}", name, re.ASCII) or not (has_data or any(finders.values())):
        raise misuse('A source needs a name such as "billing", and `tables`, `log`, `lookup`, `match` or `changes`.')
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
        operation: dict[str, Any] | None = None

    class Reply(BaseModel):
        records: list[dict[str, Any]]
        notices: list[str] = []
        coverage: dict[str, Any] | None = None
        result: str = ""

    async def answer(given: Request) -> Reply:
        request = given.operation or given.model_dump(exclude_none=True)
        if given.operation is None and (finders.get(given.kind) or not has_data):
            reply = await find(given)
            if not mask:
                return reply
            data = {"reply": reply.model_dump()}
        elif has_data:
            data = await _collect_data(tables, log, request)
        else:
            return Reply(records=[])
        return Reply(**await evaluate({"name": name, "request": request, **data}))

    async def find(request: Request) -> Reply:
        finder = finders.get(request.kind)
        window = Window(_to_time(request.since), _to_time(request.until))
        if request.kind == "match":
            return Reply(records=await _collect(finder, request.text, window))
        if request.kind == "changes":
            notices = [] if finder else ["It does not report changes."]
            return Reply(records=await _collect(finder, window), notices=notices)

        records: list[dict[str, Any]] = []
        for identifier in request.identifiers:
            found = await _collect(finder, identifier, window)
            share = RECORDS_MAX // len(request.identifiers)
            records += [{**record, "identifier": identifier} for record in found[:share]]
        return Reply(records=records)

    skill = Skill(SOURCE_PREFIX + name, DESCRIPTION, input=Request, output=Reply, read_only=True, llm="hide")
    return skill, answer


async def _collect(function: Callable[..., Any] | None, *given: Any) -> list[dict[str, Any]]:
    if function is None:
        return []
    found = await _call(function, *given)
    return [{"count": len(found), **_to_record(hit)} for hit in found[:HITS_MAX]]


async def _collect_data(
    tables: Mapping[str, SourceTable], log: ReadLog | None, request: Mapping[str, Any]
) -> dict[str, Any]:
    """Call only the functions that the request may need."""
    kind = request["kind"]
    # A comparison also needs the past, and a follower the last line that it has read.
    since = None if kind in ("changes", "follow") else request.get("since")
    window = Window(_to_time(since), _to_time(request.get("until")))

    def is_named(name: str) -> bool:
        return "sql" not in request or name.lower() in request["sql"].lower()

    collected = []
    for name, table in tables.items():
        rows = await _call(table.rows, window) if kind not in ("describe", "follow") and is_named(name) else []
        texts = [[_to_text(row.get(column)) for column in table.columns] for row in rows]
        collected.append({"name": name, "columns": list(table.columns.items()), "rows": texts})

    wants_log = is_named("lines") or is_named("requests")
    return {"tables": collected, "log": await _call(log, window) if log and wants_log else None}


def _to_text(cell: object) -> str | None:
    if isinstance(cell, datetime):
        return cell.astimezone(UTC).isoformat()
    if isinstance(cell, bool | dict | list):
        return json.dumps(cell, default=str)
    return None if cell is None else str(cell)


async def _call(function: Callable[..., Any], *given: Any) -> Sequence[Any]:
    found = await asyncio.to_thread(function, *given)
    if inspect.isawaitable(found):
        found = await found
    if not isinstance(found, list | tuple):
        raise TypeError("A source must return a list of texts or records.")
    return found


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
    return None if ms is None else datetime.fromtimestamp(ms / 1_000, UTC)
