"""Reads exported spans: OTLP's JSON, as a collector writes it, or the replies of Phoenix's API."""

import json
from collections.abc import Iterator
from dataclasses import dataclass
from datetime import datetime
from typing import Any

from ..define.typed import misuse
from ..protocol.wire import Message


@dataclass(frozen=True)
class ExportedSpan:
    trace_id: str
    start_seconds: float
    attributes: Message


def read_spans(exported: str) -> list[ExportedSpan]:
    """In the order of their start."""
    if not isinstance(exported, str):
        raise misuse("`read_trace` takes the text of a file.", "debug")

    documents = _parse_documents(exported.removeprefix("\ufeff"))
    # A viewer's API returns one page at a time.
    if len(documents) == 1 and isinstance(documents[0], dict) and documents[0].get("next_cursor"):
        raise misuse("The text has only one page of the spans. Export them with a larger `limit`.", "debug")
    return sorted(_find_spans(documents), key=lambda span: span.start_seconds)


def _parse_documents(text: str) -> list[Any]:
    try:
        return [json.loads(text)]
    except ValueError:
        return [_parse_line(line, number) for number, line in enumerate(text.split("\n"), 1) if line.strip()]


def _parse_line(line: str, number: int) -> Any:
    try:
        return json.loads(line)
    except ValueError as error:
        todo = "`read_trace` takes the whole text of a file, not its path."
        raise misuse(f"Line {number} of the spans is no JSON: {error}. {todo}", "debug") from None


def _find_spans(value: Any) -> Iterator[ExportedSpan]:
    match value:
        case {"traceId": str(trace_id), "startTimeUnixNano": nanos}:
            listed = value.get("attributes", [])
            attributes = {attribute["key"]: next(iter(attribute["value"].values()), None) for attribute in listed}
            yield ExportedSpan(trace_id, float(nanos) / 1e9, attributes)
        case {"context": {"trace_id": str(trace_id)}, "start_time": str(start), "attributes": dict(attributes)}:
            yield ExportedSpan(trace_id, datetime.fromisoformat(start.replace("Z", "+00:00")).timestamp(), attributes)
        case dict() | list():
            for member in value.values() if isinstance(value, dict) else value:
                yield from _find_spans(member)
