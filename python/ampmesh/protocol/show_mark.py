"""A request's consent to texts in OpenTelemetry spans. protocol/calls/show-mark.ts describes how it travels."""

from .trace_context import TRACESTATE_LENGTH_MAX, list_entries

CAUSES_FEATURE = "causes"
AUDIENCE_FEATURE = "has-audience"
SHOW_MARK = "amp/show"
ENTRY_START = "ampmesh-show="


def has_show_entry(tracestate: object, sender: str) -> bool:
    if not isinstance(tracestate, str) or ENTRY_START not in tracestate:
        return False
    return ENTRY_START + sender[-5:] in tracestate.split(",")


def remove_show_entry(tracestate: str | None) -> str | None:
    if not isinstance(tracestate, str) or ENTRY_START not in tracestate:
        return tracestate
    return ",".join(one for one in list_entries(tracestate) if not one.startswith(ENTRY_START)) or None


def add_show_entry(tracestate: str | None, sender: str) -> str | None:
    """If the entry does not fit beside the others, the consent ends here."""
    whole = ",".join(filter(None, [tracestate, ENTRY_START + sender[-5:]]))
    return whole if len(whole) <= TRACESTATE_LENGTH_MAX else tracestate
