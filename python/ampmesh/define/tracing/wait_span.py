"""The span of a wait for other work, such as a call or a vote."""

from ...calls.text_consent import TextConsent
from ..scope import peek_scope
from .span import NO_SPAN, NoSpan, Span, find_parent, find_sdk


def open_wait_span(name: str, agent: str, consent: TextConsent | None = None, parent: str | None = None) -> NoSpan:
    """`name` must hold no text of a user. `parent` is a `traceparent` that the program has chosen."""
    if find_sdk() is None:
        return NO_SPAN

    scope = peek_scope()
    # Some viewers keep only spans with an attribute of `gen_ai`, and would break the tree.
    return Span(
        name, {"gen_ai.agent.name": agent}, parent or find_parent(scope.traceparent if scope else None), consent
    )
