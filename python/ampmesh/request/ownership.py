"""Decides whether running code acts for the user and the listener of its handler.

A task inherits its scope, so one that a handler starts and other requests share would act for the first user. The user
and the listener therefore go only with what the handler's own task or thread begins, or a block of `task.scope()`.
"""

import asyncio
import functools
import threading
from collections import Counter
from collections.abc import Callable, Coroutine, Iterator
from contextlib import AbstractContextManager, contextmanager, nullcontext
from dataclasses import dataclass, field, replace
from types import MethodType
from typing import TYPE_CHECKING, Any, cast

from ..define.scope import Scope, in_scope, peek_scope
from ..protocol.origin import Origin
from ..protocol.wire import AmpError

if TYPE_CHECKING:
    from .run_reporter import RunReporter


# `inspect` takes any callable with these for a function.
FUNCTION_FIELDS = ("__code__", "__defaults__", "__kwdefaults__")


@dataclass(frozen=True)
class HandlerRequest:
    """The context of a request. Only a handler with a user or a listener has this context."""

    origin: Origin
    asker: str
    """The same in each attempt at this work, so that their questions have the same ids."""
    reporter: "RunReporter | None" = None
    question_counts: Counter[str] = field(default_factory=Counter)


class Owner:
    """The task, or else the thread, that creates it."""

    def __init__(self) -> None:
        self._runner: object = find_current_task() or threading.current_thread()

    @property
    def is_running(self) -> bool:
        return self._runner is not None and self._runner in (find_current_task(), threading.current_thread())

    def end(self) -> None:
        self._runner = None


def find_current_task() -> "asyncio.Task[object] | None":
    try:
        return asyncio.current_task()
    except RuntimeError:
        # The thread has no event loop.
        return None


@contextmanager
def owning(scope: Scope | None) -> Iterator[None]:
    """Enters a scope, and lets the running task or thread act for its request."""
    if scope is None or (scope.request is None and scope.consent is None):
        with in_scope(scope):
            yield
        return

    owner = Owner()
    try:
        with in_scope(replace(scope, owner=owner)):
            yield
    finally:
        owner.end()


def find_own_scope() -> Scope | None:
    """The scope, if it has a request for which the running code acts."""
    scope = peek_scope()
    return scope if scope is not None and scope.owner is not None and scope.owner.is_running else None


def acting_for(begun_in: Scope | None) -> AbstractContextManager[None]:
    """Continues, in any task or thread, one piece of work for which `find_own_scope` has returned `begun_in`."""
    if begun_in is not None:
        return owning(choose_scope(begun_in))
    return nullcontext() if (own := find_own_scope()) is None else in_scope(replace(own, owner=None))


def agreeing_with(made_in: Scope | None) -> AbstractContextManager[None]:
    """Wraps each use of a tool or a client.

    A tool or client that a handler has made belongs to that handler's request.
    """
    ambient = peek_scope()
    if made_in is None:
        return nullcontext()
    if ambient is None:
        # A pool's thread may work for any request, so the call keeps the budget and carries no user.
        return in_scope(replace(made_in, owner=None))
    if not made_in.is_akin(ambient):
        raise AmpError(
            "AMP-1502",
            "A tool or a model client belongs to one request, and was used inside another. Create it in each handler. "
            "If a shared task runs the job, run it within `with task.scope():`.",
        )
    return owning(ambient) if made_in.owner is not None else nullcontext()


def note_maker() -> Scope | None:
    """The scope in which a tool or a client is made. It has an `owner` only if this code acts for its request."""
    scope = peek_scope()
    return scope and (find_own_scope() or replace(scope, owner=None))


def choose_scope(scope: Scope) -> Scope:
    """Inside a step, a check or an undo of the same handler, the scope of that still applies."""
    ambient = peek_scope()
    return ambient if ambient is not None and scope.is_akin(ambient) else scope


class _BindingFunction:
    """An `async def` would learn only who awaits it, and not who has called it.

    `inspect` still sees this wrapper as an `async def`.
    """

    def __init__(self, function: Callable[..., Coroutine[Any, Any, Any]]) -> None:
        functools.update_wrapper(self, function, (*functools.WRAPPER_ASSIGNMENTS, *FUNCTION_FIELDS))
        self._function = function

    def __get__(self, instance: object, _: object = None) -> object:
        return self if instance is None else MethodType(self, instance)

    def __call__(self, *given: Any, **named: Any) -> Coroutine[Any, Any, Any]:
        begun_in = find_own_scope()

        async def run() -> Any:
            with acting_for(begun_in):
                return await self._function(*given, **named)

        # Python names the coroutine by `__qualname__` in the warning about a forgotten `await`.
        run.__qualname__ = self._function.__qualname__
        return run()


def binding_request[Method: Callable[..., Coroutine[Any, Any, Any]]](method: Method) -> Method:
    """The method acts for the request of the code that calls it, also if `gather` runs it in another task."""
    return cast(Method, _BindingFunction(method))
