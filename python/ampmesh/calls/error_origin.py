"""Where an error arose, which decides whose fault it is. `protocol/calls/error-origin.ts` does the same."""

import socket
from typing import Literal, get_args
from urllib.error import URLError

from ..protocol.wire import AmpError

Origin = Literal["budget", "llm", "nested"]

CAUSES_MAX = 8
# With these statuses, a provider refuses one request, and would refuse it again.
REQUEST_STATUSES = (400, 413, 422)
NETWORK_ERRORS = (ConnectionError, TimeoutError, socket.gaierror, URLError)
# The errors of other libraries have no facts. A caller sees no attribute that begins with an underscore.
MARK = "_ampmesh_origin"


def _read_origin(given: object) -> Origin | None:
    """Reads an origin from a message. A later release may know further ones."""
    return next((one for one in get_args(Origin) if one == given), None)


def mark_origin[Marked: BaseException](error: Marked, origin: Origin | None) -> Marked:
    if origin is not None:
        if isinstance(error, AmpError):
            error.facts["origin"] = origin
        else:
            vars(error)[MARK] = origin
    return error


def origin_of(error: BaseException) -> Origin | None:
    """The origin of an error that a handler has caught or raised, also through `raise … from`.

    It is None for the handler's own error, and "budget" only for the budget of the handler's caller.
    """
    return next(filter(None, map(_read_one, list_causes(error))), None)


def _read_one(error: BaseException) -> Origin | None:
    if not isinstance(error, AmpError):
        return _read_origin(vars(error).get(MARK))

    # A budget that the handler has set itself is its own choice, and so is an input that was refused.
    facts = error.facts
    if (facts.get("origin") == "budget" and facts.get("isOwnBudget")) or facts.get("kind") == "invalid":
        return None
    is_of_agent = "outcome" in facts or error.code in ("AMP-1406", "AMP-1407")
    return _read_origin(facts.get("origin")) or ("nested" if is_of_agent else None)


def is_outage(error: BaseException) -> bool:
    """Whether an error says that an LLM provider is down, or that a called agent could not start."""
    own = [one for one in list_causes(error) if isinstance(one, AmpError)]
    has_not_started = any(one.facts.get("outcome") == "not-started" or one.code == "AMP-1406" for one in own)
    origin = origin_of(error)
    return origin == "llm" or (origin == "nested" and has_not_started)


def is_thrown_by_callee(error: BaseException) -> bool:
    """Whether the handler of a called agent has raised by itself. A wrong input may be the cause."""
    all_facts = [one.facts for one in list_causes(error) if isinstance(one, AmpError)]
    return any(facts.get("kind") == "failed" and "origin" not in facts for facts in all_facts)


def is_repetition(error: BaseException) -> bool:
    """Whether it is the stored failure of an earlier call with the same idempotency key. Nothing has run again."""
    return any(isinstance(one, AmpError) and "repeats" in one.facts for one in list_causes(error))


def is_provider_fault(status: int) -> bool:
    return status >= 400 and status not in REQUEST_STATUSES


def mark_provider_failure(error: BaseException, is_own_code: bool) -> None:
    """Marks the error of an LLM call as its provider's, unless the request is at fault.

    With `is_own_code` it comes from the function of `think`, where only an HTTP status or a network error counts.
    """
    causes = list_causes(error)
    status = next((one for one in map(_read_status, causes) if isinstance(one, int)), None)
    if status is None:
        # httpx, which the providers' libraries use, has its own class for all errors of the network.
        is_of_httpx = any(base.__name__ == "TransportError" for one in causes for base in type(one).__mro__)
        is_providers = not is_own_code or is_of_httpx or any(isinstance(one, NETWORK_ERRORS) for one in causes)
    else:
        is_providers = is_provider_fault(status)

    if is_providers and origin_of(error) is None:
        mark_origin(error, "llm")


def _read_status(error: BaseException) -> object:
    if isinstance(error, AmpError):
        return error.facts.get("status")
    response = getattr(error, "response", None)
    return (
        getattr(error, "status_code", None) or getattr(error, "status", None) or getattr(response, "status_code", None)
    )


def list_causes(error: BaseException) -> list[BaseException]:
    causes = [error]
    while len(causes) < CAUSES_MAX and (cause := causes[-1].__cause__) is not None:
        causes.append(cause)
    return causes
