"""Whose fault a failure is. `protocol/calls/failure-cause.ts` and `protocol/models/reply-cause.ts` do the same.

A cause is a dict with a `fault`. An error without one is its input's fault.
"""

import json
import math
import socket
import time
from collections.abc import Mapping
from contextlib import suppress
from email.utils import mktime_tz, parsedate_tz
from urllib.error import URLError
from urllib.parse import unquote

from ..protocol.wire import AmpError, Message
from .error_origin import list_causes, mark_origin, origin_of

FAULTS = ("input", "rate", "service", "account", "mesh")
# In the `ext` of a `failure`.
CAUSE_MARK = "amp/cause"
# A caller sees no attribute that begins with an underscore.
MARK = "_ampmesh_cause"
# No node, no majority, busy keepers, an overloaded worker, full queues, and a failed store.
MESH_CODES = ("AMP-1503", "AMP-2001", "AMP-2007", "AMP-1431", "AMP-2005", "AMP-1301")
# With these statuses, a provider refuses one request, and would refuse that request again.
REQUEST_STATUSES = (400, 413, 422)
# A gateway finds no server, or the provider is overloaded. 498 is Groq's, and 529 Anthropic's.
OUTAGE_STATUSES = (498, 502, 503, 529)
# The answer to a request that does not fit into its grant.
OVER_GRANT_STATUS = 402
NETWORK_ERRORS = (ConnectionError, TimeoutError, socket.gaierror, URLError)


def read_cause(given: object) -> Message | None:
    """Reads a cause from a message. A later release may know further faults."""
    return given if isinstance(given, dict) and given.get("fault") in FAULTS else None


def mark_cause[Marked: BaseException](error: Marked, cause: Message | None) -> Marked:
    if cause is not None:
        if isinstance(error, AmpError):
            error.facts["cause"] = cause
        else:
            vars(error)[MARK] = cause
    return error


def cause_of(error: BaseException | None) -> Message | None:
    """The cause of an error that a handler has caught or raised, or the cause of the failed call behind it."""
    for link in list_causes(error) if error else []:
        if not isinstance(link, AmpError):
            cause = read_cause(vars(link).get(MARK))
        elif link.facts.get("isOwnBudget"):
            # A handler that exhausts a budget which it set itself has no outside cause to report.
            return None
        else:
            cause = read_cause(link.facts.get("cause")) or ({"fault": "mesh"} if link.code in MESH_CODES else None)

        if cause is not None:
            return cause
    return None


def is_waited_out(cause: Message | None) -> bool:
    """Whether a call waits for this cause to pass, as long as its deadline allows."""
    return cause is not None and "retryAfterMs" in cause and cause["fault"] in ("rate", "service")


def is_over_grant(status: int, cause: Message) -> bool:
    """A provider's 402 is about credit."""
    return status == OVER_GRANT_STATUS and not cause.get("isCommon")


def cause_of_reply(status: int, headers: Mapping[str, str]) -> Message:
    """The cause that the serving node states. Other servers state none, so their status decides."""
    with suppress(ValueError):
        if stated := read_cause(json.loads(unquote(headers.get("x-ampmesh-cause", "")))):
            return stated
    return _cause_of_status(status, None if headers.get("x-should-retry") == "false" else _read_pause_ms(headers))


def _cause_of_status(status: int, retry_after_ms: float | None) -> Message:
    passing = {} if retry_after_ms is None else {"retryAfterMs": retry_after_ms}

    if status in REQUEST_STATUSES:
        return {"fault": "input", "isRefused": True}
    if status in OUTAGE_STATUSES:
        return {"fault": "service", **passing}
    if status == 429 and passing:
        return {"fault": "rate", **passing}
    if status in (401, 402, 403, 429):
        return {"fault": "account"}

    # The input may have broken the server, so it gets only a few tries.
    return {"fault": "input", **(passing if status >= 500 or status in (408, 409) else {})}


def _read_pause_ms(headers: Mapping[str, str]) -> float:
    """Servers state a pause in three forms."""
    for name, unit_ms in (("retry-after-ms", 1), ("retry-after", 1000)):
        with suppress(ValueError):
            if math.isfinite(ms := float(headers.get(name, "")) * unit_ms):
                return max(0, ms)

    date = parsedate_tz(headers.get("retry-after", ""))
    return max(0, 1000 * (mktime_tz(date) - time.time())) if date else 0


def is_of_network(error: BaseException) -> bool:
    # httpx, which the providers' libraries use, has its own class for all errors of the network.
    return any(
        isinstance(link, NETWORK_ERRORS) or any(base.__name__ == "TransportError" for base in type(link).__mro__)
        for link in list_causes(error)
    )


def mark_provider_failure[Marked: BaseException](error: Marked, is_own_code: bool) -> Marked:
    """Gives the error of an LLM call its cause, and marks it as its provider's unless the request is at fault.

    With `is_own_code` it comes from the function of `think`, where only an HTTP status or a network error counts.
    """
    cause = cause_of(error) or _find_cause(error)
    is_providers = not is_own_code if cause is None else not cause.get("isRefused")
    if is_providers and origin_of(error) is None:
        mark_origin(error, "llm")
    return mark_cause(error, cause)


def _find_cause(error: BaseException) -> Message | None:
    """The libraries of OpenAI and Anthropic keep the response in their errors."""
    stated_ms = error.facts.get("retryAfterMs") if isinstance(error, AmpError) else None

    for link in list_causes(error):
        response = getattr(link, "response", None)
        if not isinstance(status := _read_status(link, response), int):
            continue
        if status < 400:
            return None
        if isinstance(headers := getattr(response, "headers", None), Mapping):
            return cause_of_reply(status, headers)
        return _cause_of_status(status, 0 if stated_ms is None and status == 429 else stated_ms)

    if is_of_network(error):
        return {"fault": "service"}
    return None if stated_ms is None else {"fault": "input", "retryAfterMs": stated_ms}


def _read_status(error: BaseException, response: object) -> object:
    if isinstance(error, AmpError):
        return error.facts.get("status")
    return (
        getattr(error, "status_code", None) or getattr(error, "status", None) or getattr(response, "status_code", None)
    )
