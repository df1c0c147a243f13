"""Reads a caller's W3C Trace Context, as `protocol/calls/trace-context.ts` does."""

import re
from dataclasses import dataclass

TRACESTATE_LENGTH_MAX = 512
TRACESTATE_ENTRIES_MAX = 32
ACCOUNT_ENTRY = re.compile(r"ampmesh=([^@]+)@(did:key:\w+)")
TRACEPARENT = re.compile(r"(?!ff)([0-9a-f]{2})-((?!0{32})[0-9a-f]{32}-(?!0{16})[0-9a-f]{16}-[0-9a-f]{2})(-.*)?")


def read_trace_context(traceparent: object, tracestate: object) -> tuple[str | None, str | None]:
    """Both in version 00. They are `None` if `traceparent` is invalid, so that a new trace starts."""
    found = TRACEPARENT.fullmatch(traceparent) if isinstance(traceparent, str) else None
    if found is None or (found[1] == "00" and found[3] is not None):
        return None, None

    state = f"{tracestate}," if isinstance(tracestate, str) and re.fullmatch(r"[ -~\t]*", tracestate) else ""
    # A longer list loses whole entries from its end.
    return f"00-{found[2]}", state[: TRACESTATE_LENGTH_MAX + 1].rpartition(",")[0] or None


@dataclass(frozen=True)
class AccountAddress:
    """Where a handler reports its LLM calls. It travels as an entry of `tracestate`."""

    requester: str
    id: str


def read_account(tracestate: object) -> AccountAddress | None:
    entries = tracestate.split(",") if isinstance(tracestate, str) else []
    found = next(filter(None, (ACCOUNT_ENTRY.fullmatch(one.strip()) for one in entries)), None)
    return AccountAddress(found[2], found[1]) if found else None


def write_account(account: AccountAddress, tracestate: str | None = None) -> str:
    """Puts the account first, in the place of an outer one."""
    others = [one.strip() for one in (tracestate or "").split(",") if one.strip() and not read_account(one)]
    entries = [f"ampmesh={account.id}@{account.requester}", *others][:TRACESTATE_ENTRIES_MAX]
    while len(",".join(entries)) > TRACESTATE_LENGTH_MAX:
        entries.pop()
    return ",".join(entries)
