"""`task.scope()`: lets a task or a thread that several requests share work for one of them."""

import asyncio
from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from ..protocol.wire import AmpError
from ..request.ownership import choose_scope, find_current_task, owning
from .scope import Scope, has_lost_context


def require_owner(running: Iterable[Scope]) -> None:
    """Refuses a paid or recorded call from a thread that may work for any of the running requests."""
    if has_lost_context() and any(scope.journal or scope.terms.account for scope in [*running]):
        raise AmpError(
            "AMP-1502",
            "This call comes from a thread that belongs to no request, while a request with a bill or with recorded "
            "steps is running. Make it within `with task.scope():`, or for the agent's own work `with agent.scope():`.",
        )


@contextmanager
def enter_scope(scope: Scope) -> Iterator[None]:
    """The request's cancellation ends the block with an error, so that a shared task survives it."""
    own = choose_scope(scope)
    interrupt = _Interrupt(find_current_task())

    own.life.on_cancel.append(interrupt.request)
    try:
        with owning(own):
            yield
    except asyncio.CancelledError:
        if not own.life.is_cancelled or interrupt.is_cancelled_by_others:
            raise
        raise AmpError("AMP-1407", "The request of this work was cancelled.", {"kind": "cancelled"}) from None
    finally:
        own.life.on_cancel.remove(interrupt.request)
        interrupt.end()


class _Interrupt:
    """Cancels the present `await` of a task, as `asyncio.timeout` does."""

    def __init__(self, task: "asyncio.Task[object] | None") -> None:
        self._task = task
        self._has_cancelled = False

    @property
    def is_cancelled_by_others(self) -> bool:
        return self._task is not None and self._task.cancelling() > self._has_cancelled

    def request(self) -> None:
        """Any thread can call it."""
        if self._task is not None:
            self._task.get_loop().call_soon_threadsafe(self._cancel)

    def end(self) -> None:
        if self._has_cancelled and self._task is not None:
            self._task.uncancel()
        self._task = None

    def _cancel(self) -> None:
        if self._task is not None:
            self._has_cancelled = self._task.cancel()
