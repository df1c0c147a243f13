"""A clock and a connection for tests of single classes, which need no node."""

import asyncio
import math
import time
from collections.abc import AsyncIterator, Callable, Coroutine, Iterator
from contextlib import asynccontextmanager, closing, contextmanager
from functools import wraps
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

import pytest

from ampmesh import AmpError
from ampmesh.calls.limiter import Limiter
from ampmesh.calls.place import Place
from ampmesh.calls.place_claim import Claim
from ampmesh.connection.clock_problem import ClockProblem
from ampmesh.define.running import Workload
from ampmesh.define.scope import Scope, living
from ampmesh.graph.own_entries import OwnEntries

SECONDS_MAX = 10_000


class JumpingLoop(asyncio.BaseEventLoop):
    """Jumps to its next timer instead of waiting. It supports neither sockets nor threads."""

    def __init__(self) -> None:
        super().__init__()
        self._selector = self
        self._now = 0.0

    def time(self) -> float:
        return self._now

    def select(self, timeout: float | None) -> None:
        assert timeout is not None and self._now < SECONDS_MAX, "The test would wait forever."
        self._now += timeout

    def _process_events(self, _: object) -> None:
        """There is no I/O."""

    def _write_to_self(self) -> None:
        """The loop never sleeps."""


def with_fake_clock(test: Callable[..., Coroutine[Any, Any, None]]) -> Callable[..., None]:
    """Runs an `async` test whose clocks start at 0. Its leftover tasks are cancelled."""

    @wraps(test)
    def run(**given: Any) -> None:
        loop = JumpingLoop()
        clocks = {"monotonic": loop.time, "time": loop.time, "time_ns": lambda: round(1e9 * loop.time())}
        with closing(loop), patch.multiple(time, **clocks):
            try:
                loop.run_until_complete(test(**given))
            finally:
                while leftovers := asyncio.all_tasks(loop):
                    for task in leftovers:
                        task.cancel()
                    loop.run_until_complete(asyncio.wait(leftovers))

    return run


def make_connection(*features: str) -> Mock:
    """The connection of the agent `own`. Its node finds nothing, and other agents' accounts are open."""
    connection = Mock(did="did:key:own", mesh="test", features=features, on_reconnect=[])
    connection.name = "own"
    connection.loop = asyncio.get_running_loop()
    connection.reading = connection.loop.create_future()
    connection.spawn = asyncio.ensure_future
    connection.share = asyncio.ensure_future
    connection.clock_problem = ClockProblem()
    connection.workload = Workload()
    connection.own_entries = OwnEntries()
    connection.request = AsyncMock(return_value={"items": []})
    connection.send = AsyncMock()
    connection.subscribe = AsyncMock()
    connection.reporter.send = AsyncMock(return_value="open")
    return connection


@asynccontextmanager
async def handling_on(
    limiter: Limiter, skill: str | None = None, ends_at: float = math.inf, queue_max: float = math.inf
) -> AsyncIterator[None]:
    """Runs the block as a handler that holds a place. Its caller is `reader`."""
    await limiter.reserve(claim := Claim(skill=skill, origins=("reader",)), ends_at, queue_max)
    with Place(limiter, claim) as place, living(Scope(ends_at, place=place)):
        yield


class StoredRecords:
    """The inner records of a durable step. As at the keepers, a name keeps its first value."""

    def __init__(self) -> None:
        self.retry = 0
        self.step = Mock(id="step")
        attempt = Mock(fenced={"fencing": 2}, lease=self._lease)
        self.journal = Mock(writer=AsyncMock(), attempt=attempt, connection=Mock(spawn=asyncio.ensure_future))
        self._values: dict[tuple[object, ...], Any] = {}
        self._slices: dict[str, Any] = {}

    async def _lease(self, ledger: str, request: Any) -> Any:
        """A ledger with one holder."""
        if request["serial"] > self._slices.setdefault(ledger, {"serial": 0})["serial"]:
            self._slices[ledger] = {**request, "ceiling": request["uses"]}
        return self._slices[ledger]

    async def read(self, *name: object) -> Any:
        return self._values.get(name)

    async def write(self, value: Any, *name: object) -> None:
        self._values.setdefault(name, value)


@contextmanager
def raises_code(code: str) -> Iterator[pytest.ExceptionInfo[AmpError]]:
    with pytest.raises(AmpError) as raised:
        yield raised
    assert raised.value.code == code


@asynccontextmanager
async def open_idle_account(_: object, outer: object) -> AsyncIterator[Any]:
    """The account of a task that makes no LLM call."""
    spent = {"tokens": 0, "cost": 0, "calls": 0}
    yield Mock(address=outer, spent=spent, usage=None, has_refused=False, unmetered=set())
