"""Where an error arose. `protocol/calls/error-origin.ts` does the same."""

from typing import Literal, get_args

from ..protocol.wire import AmpError

Origin = Literal["budget", "llm", "nested"]

CAUSES_MAX = 8
# The errors of other libraries have no facts. A caller sees no attribute that begins with an underscore.
MARK = "_ampmesh_origin"


def _read_origin(given: object) -> Origin | None:
    """Reads an origin from a message. A later release may know further ones."""
    return next((origin for origin in get_args(Origin) if origin == given), None)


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
    own = [cause for cause in list_causes(error) if isinstance(cause, AmpError)]
    has_not_started = any(cause.facts.get("outcome") == "not-started" or cause.code == "AMP-1406" for cause in own)
    origin = origin_of(error)
    return origin == "llm" or (origin == "nested" and has_not_started)


def is_thrown_by_callee(error: BaseException) -> bool:
    """Whether the handler of a called agent has raised by itself. A wrong input may be the cause."""
    all_facts = [cause.facts for cause in list_causes(error) if isinstance(cause, AmpError)]
    return any(facts.get("kind") == "failed" and "origin" not in facts for facts in all_facts)


def is_repetition(error: BaseException) -> bool:
    """Whether it is the stored failure of an earlier call with the same idempotency key. Nothing has run again."""
    return any(isinstance(cause, AmpError) and "repeats" in cause.facts for cause in list_causes(error))


def list_causes(error: BaseException) -> list[BaseException]:
    causes = [error]
    while len(causes) < CAUSES_MAX and (cause := causes[-1].__cause__) is not None:
        causes.append(cause)
    return causes
