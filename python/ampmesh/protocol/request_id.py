"""Names the request of a call that a program has put into another trace, as protocol/calls/request-id.ts does."""

import re

from .trace_context import TRACESTATE_LENGTH_MAX, list_entries, read_trace_id

ENTRY_START = "ampmesh-request="
ENTRY = re.compile(ENTRY_START + r"([0-9a-f]{16,32})")


def read_request_id(traceparent: object, tracestate: object) -> str | None:
    found = next(filter(None, map(ENTRY.fullmatch, list_entries(tracestate))), None)
    return found[1] if found else read_trace_id(traceparent)


def write_request_id(id: str, tracestate: str | None) -> str | None:
    """Replaces the entry. If it does not fit beside the others, the trace names the request."""
    others = [one for one in list_entries(tracestate) if not one.startswith(ENTRY_START)]
    whole = ",".join([*others, ENTRY_START + id])
    return whole if len(whole) <= TRACESTATE_LENGTH_MAX else tracestate
