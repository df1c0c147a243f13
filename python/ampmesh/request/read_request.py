"""The user and the listener that a method of the agent passes on."""

from ..define.keyed.texts import warn_once
from ..define.scope import read_scope
from .ownership import HandlerRequest, find_own_scope


def read_request() -> HandlerRequest | None:
    """The request for which the running code acts.

    Warns if the code runs outside its handler's task, and so has lost the request.
    """
    scope = read_scope()
    if scope is None or scope.request is None:
        return None
    if find_own_scope() is None:
        warn_once(
            "A call has lost its user, events and questions, because another task than its handler's has made it. "
            "Make it within `with task.scope():`, and create tools and model clients in the handler."
        )
        return None
    return scope.request
