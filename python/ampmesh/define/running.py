"""Runs the user's functions: in a thread that can be interrupted, and counted so that the agent can drain."""

import asyncio
import concurrent.futures
import contextvars
import ctypes
import inspect
import threading
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import AbstractContextManager, asynccontextmanager, contextmanager, suppress
from typing import Any

from ..apps.launch.exiting import convert_exit, has_caller
from ..request.ownership import acting_for, find_own_scope
from ..work.tracking import WorkTracker
from .scope import Scope

# A stopping TypeScript agent waits as long for its handlers.
OFFER_DRAIN_SECONDS = 30


class Workload(WorkTracker):
    """The work that a graceful shutdown waits for."""

    def __init__(self) -> None:
        super().__init__()
        self.draining = asyncio.Event()
        self.scopes: dict[Scope, None] = {}
        """Those of the handlers that run for a call or a task."""
        self._offers: set[asyncio.Future[None]] = set()
        self._ballots: set[asyncio.Future[None]] = set()
        self._takes_ballots = asyncio.Event()
        self._takes_ballots.set()
        self._count = 0
        self._idle = asyncio.Event()
        self._idle.set()

    @asynccontextmanager
    async def hold(self) -> AsyncIterator[None]:
        """Marks running work. After `drain` it blocks, so that no new work begins."""
        if self.draining.is_set():
            await asyncio.Future()
        self._count += 1
        self._idle.clear()
        try:
            yield
        finally:
            self._count -= 1
            if self._count == 0:
                self._idle.set()

    @asynccontextmanager
    async def voting(self) -> AsyncIterator[None]:
        """Marks a ballot. The vote already waits for the ballot, so the ballot still begins after `drain`."""
        await self._takes_ballots.wait()
        with _mark_running(self._ballots):
            yield

    def offering(self) -> AbstractContextManager[None]:
        """Marks a running `on_broadcast`.

        A handler that nobody awaits any more can run for minutes, so `drain` limits its wait.
        """
        return _mark_running(self._offers)

    async def drain(self) -> None:
        self.draining.set()
        if self._offers:
            await asyncio.wait(self._offers, timeout=OFFER_DRAIN_SECONDS)
        await self._idle.wait()

    async def finish_ballots(self) -> None:
        """Waits for the running ballots. No other begins meanwhile, or a steady flow of votes would hold the agent."""
        self._takes_ballots.clear()
        try:
            if self._ballots:
                await asyncio.wait(self._ballots)
        finally:
            self._takes_ballots.set()


@contextmanager
def _mark_running(running: set[asyncio.Future[None]]) -> Iterator[None]:
    ended = asyncio.get_running_loop().create_future()
    running.add(ended)
    try:
        yield
    finally:
        running.remove(ended)
        ended.set_result(None)


async def call(
    function: Callable[..., Any], argument: Any, cancelled: threading.Event | None = None, *more: Any
) -> Any:
    """Calls a regular or an `async` function. Cancellation raises `CancelledError` in either, and sets `cancelled`."""
    outer = has_caller.get()
    has_caller.set(outer or cancelled is not None)
    try:
        is_async = inspect.iscoroutinefunction(function)
        made = (
            function(argument, *more)
            if is_async
            else await _call_in_thread(lambda value: function(value, *more), argument)
        )
        return await made if inspect.isawaitable(made) else made
    except asyncio.CancelledError:
        if cancelled is not None:
            cancelled.set()
        raise
    except SystemExit as error:
        raise convert_exit(error) from None
    finally:
        has_caller.set(outer)


async def _call_in_thread(function: Callable[[Any], Any], argument: Any) -> Any:
    outcome: concurrent.futures.Future[Any] = concurrent.futures.Future()
    # A thread's id can be reused when it has ended, so the outcome is set under the lock that guards the interrupt.
    lock = threading.Lock()
    begun_in = find_own_scope()

    def run() -> None:
        with suppress(asyncio.CancelledError):
            if not outcome.set_running_or_notify_cancel():
                return
            try:
                with acting_for(begun_in):
                    result = function(argument)
                with lock:
                    outcome.set_result(result)
            except BaseException as error:
                with lock:
                    if not outcome.done():
                        outcome.set_exception(_to_awaitable_error(error))

    # A daemon thread does not keep the process alive after a forced stop.
    thread = threading.Thread(target=contextvars.copy_context().run, args=(run,), daemon=True)
    thread.start()
    try:
        return await asyncio.wrap_future(outcome)
    except asyncio.CancelledError:
        with lock:
            if outcome.running() and hasattr(ctypes, "pythonapi"):
                # CPython raises it at the thread's next bytecode, so a blocking call returns first.
                interrupt = ctypes.pythonapi.PyThreadState_SetAsyncExc
                interrupt(ctypes.c_ulong(thread.ident or 0), ctypes.py_object(asyncio.CancelledError))
        raise


def _to_awaitable_error(error: BaseException) -> BaseException:
    """A future of asyncio cannot hold `StopIteration`, and would never end. A coroutine converts it in the same way."""
    if not isinstance(error, StopIteration):
        return error
    return RuntimeError("the handler raised StopIteration").with_traceback(error.__traceback__)
