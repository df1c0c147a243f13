"""Passes each finished part of a coalition to the user's `on_part`."""

import asyncio
import contextvars
from collections.abc import Awaitable, Callable
from copy import deepcopy
from typing import Any, TypeVar

from ...protocol.wire import AmpError
from ...request.ownership import acting_for, find_own_scope
from ...work.offers import Coalition, FinishedPart
from ..running import call

Value = TypeVar("Value")


class PartListener:
    """`on_part` runs in the handler's own context, so that a durable run records its steps."""

    def __init__(self, on_part: Callable[[FinishedPart], Any], read: Callable[[str, Any], Any]) -> None:
        self._on_part = on_part
        self._read = read
        self._context = contextvars.copy_context()
        self._begun_in = find_own_scope()
        self._notices: list[asyncio.Future[None]] = []
        self._failure: asyncio.Future[Exception] = asyncio.get_running_loop().create_future()

    def notify(self, key: str, worker: str, value: Any) -> None:
        async def run() -> None:
            try:
                with acting_for(self._begun_in):
                    await call(self._on_part, FinishedPart(key, self._read(key, deepcopy(value)), worker))
            except Exception as error:
                if not self._failure.done():
                    self._failure.set_result(error)

        self._notices.append(self._context.run(asyncio.ensure_future, run()))

    def replay(self, outcome: Coalition | Exception) -> None:
        """Gets what a durable run has recorded for the whole coalition."""
        facts = outcome.facts if isinstance(outcome, AmpError) else vars(outcome)
        for key, value in facts.get("results", {}).items():
            self.notify(key, facts["workers"][key], value)

    async def unless_failed(self, work: Awaitable[Value]) -> Value:
        """Cancels `work` if `on_part` raises."""
        working = asyncio.ensure_future(work)
        ends: list[asyncio.Future[Any]] = [working, self._failure]
        try:
            await asyncio.wait(ends, return_when=asyncio.FIRST_COMPLETED)
        finally:
            if working.cancel():
                await asyncio.wait([working])

        if working.cancelled() and self._failure.done():
            raise self._failure.result()
        return working.result()

    async def finish(self) -> None:
        """Waits for `on_part`, and raises its first error."""
        await asyncio.gather(*self._notices)
        if self._failure.done():
            raise self._failure.result()

    def close(self) -> None:
        for notice in self._notices:
            notice.cancel()
