"""An event loop that waits for the simulator, where asyncio's own waits for the operating system."""

import asyncio
import itertools
from collections import deque
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from typing import Any, NoReturn, cast

from .world import OUTSIDE, Turn, World, find_world, running_process

NETWORK_ADVICE = "Use `agent.llm` for an LLM, or replace the call with a stub."
PROCESS_ADVICE = "Use a thread, or replace the call with a stub."


class NumberedTask(asyncio.Task[Any]):
    """asyncio keeps tasks in sets, whose order would otherwise depend on memory addresses."""

    def __init__(self, number: int, work: Any, **options: Any) -> None:
        self._number = number
        super().__init__(work, **options)

    def __hash__(self) -> int:
        return self._number


class ReadyQueue(deque[asyncio.Handle]):
    """The callbacks that run next. The callbacks of a frozen or crashed agent are held back."""

    def __init__(self, wake: Callable[[], None]) -> None:
        super().__init__()
        self._wake = wake

    def append(self, handle: Any) -> None:
        process = handle._context.get(running_process, OUTSIDE)
        if process.is_paused:
            process.held.append(partial(self.append, handle))
        else:
            super().append(handle)
            self._wake()

    def popleft(self) -> asyncio.Handle:
        handle: Any = super().popleft()
        if world := find_world():
            world.show_clock(handle._context.get(running_process, OUTSIDE))
        return cast(asyncio.Handle, handle)


class Loop(asyncio.BaseEventLoop):
    def __init__(self) -> None:
        super().__init__()
        self._selector = self
        self._ready = ReadyQueue(self._write_to_self)
        self._clock_resolution = 1e-6
        self._turn: Turn | None = None
        self._numbers = itertools.count()
        # Holds every task, or the garbage collector would run the `finally` blocks of a crashed agent at any time.
        self._tasks: set[asyncio.Task[Any]] = set()
        self.set_task_factory(self._create_task)

    def select(self, timeout: float | None) -> None:
        if timeout != 0:
            self._turn = Turn()
            self._find_world().wait(self._turn, timeout)

    def run_in_executor(self, executor: Any, func: Callable[..., Any], *args: Any) -> asyncio.Future[Any]:  # type: ignore[override]
        if executor is not None:
            return super().run_in_executor(executor, func, *args)

        # Use a thread of its own. The default pool's size depends on the computer, and frozen machines would use it up.
        pool = ThreadPoolExecutor(1)
        future = super().run_in_executor(pool, func, *args)
        pool.shutdown(wait=False)
        return future

    def _create_task(self, loop: asyncio.AbstractEventLoop, work: Any, **options: Any) -> asyncio.Task[Any]:
        task = NumberedTask(next(self._numbers), work, loop=loop, **options)
        self._tasks.add(task)
        task.add_done_callback(self._tasks.discard)
        return task

    def _find_world(self) -> World:
        world = find_world()
        if world is None:
            raise RuntimeError("This event loop belongs to a simulated run that has ended.")
        return world

    def _process_events(self, _: object) -> None:
        """The simulator's events have already queued their callbacks."""

    def _write_to_self(self) -> None:
        if self._turn is not None:
            self._turn.wake()

    def _refuse_socket(self, *_: Any, **__: Any) -> NoReturn:
        self._find_world().refuse("A real socket", NETWORK_ADVICE)

    def _refuse_process(self, *_: Any, **__: Any) -> NoReturn:
        self._find_world().refuse("A child process", PROCESS_ADVICE)

    create_connection = create_server = create_datagram_endpoint = _refuse_socket
    create_unix_connection = create_unix_server = _refuse_socket
    getaddrinfo = sock_connect = add_reader = add_writer = _refuse_socket  # type: ignore[assignment]
    subprocess_exec = subprocess_shell = _refuse_process
