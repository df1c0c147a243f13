"""Decides whether running code has the consent of its handler.

A task that one handler has started may run the private job of another. So, like a user, the consent goes only with what
the handler's own task or thread begins, or a block of `task.scope()`.
"""

from ...calls.text_consent import TextConsent, withdraw
from ...request.ownership import find_own_scope
from ..keyed.texts import warn_once
from ..scope import peek_scope


def read_consent() -> TextConsent | None:
    """For a request to other agents. Without the consent, its answer cannot say that it is not private."""
    if _is_foreign():
        withdraw_consent()
    scope = peek_scope()
    return scope.consent if scope else None


def read_llm_consent() -> TextConsent | None:
    """The reply of an LLM is no more private than its prompt, so the handler keeps its consent."""
    return TextConsent(is_given=False) if _is_foreign() else read_consent()


def withdraw_consent() -> None:
    """For a handler that gets private data, which its later prompts, its output and its errors may quote."""
    if (scope := peek_scope()) is not None:
        withdraw(scope.consent)


def _is_foreign() -> bool:
    scope = peek_scope()
    if scope is None or scope.consent is None or not scope.consent.is_given or find_own_scope() is not None:
        return False

    warn_once(
        "Spans have lost their texts, because another task than their handler's has made a call. "
        "Make it within `with task.scope():`, and create tools and model clients in the handler."
    )
    return True
