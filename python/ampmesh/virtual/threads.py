"""Locks and threads that pass the turn instead of blocking."""

import _thread
import asyncio
import threading
from collections.abc import Callable
from typing import Any

from .world import Turn, World, find_world, running_process


class Lock:
    """Events, conditions, queues and futures are all built on it. Outside a run, it is an ordinary lock."""

    def __init__(self, real: _thread.LockType | None = None) -> None:
        self._real = real or _thread.allocate_lock()
        self._waiting: list[Turn] = []

    def acquire(self, blocking: bool = True, timeout: float = -1) -> bool:
        ends_at_ms = None
        while blocking and timeout != 0 and (world := find_world()):
            if self._real.acquire(False):
                return True

            ends_at_ms = ends_at_ms or world.now_ms + 1000 * timeout
            turn = Turn()
            self._waiting.append(turn)
            if not world.wait(turn, None if timeout < 0 else (ends_at_ms - world.now_ms) / 1000):
                return False
        return self._real.acquire(blocking, timeout)

    def release(self) -> None:
        self._real.release()
        while self._waiting:
            self._waiting.pop(0).wake(True)

    def __enter__(self) -> bool:
        return self.acquire()

    def __exit__(self, *_: object) -> None:
        self.release()

    def __getattr__(self, name: str) -> Any:
        return getattr(object.__getattribute__(self, "_real"), name)


def start_thread(world: World, thread: threading.Thread, start_really: Callable[[threading.Thread], None]) -> None:
    """Starts a thread that waits for its turn, on the machine of its creator."""
    if thread.ident is not None:
        raise RuntimeError("threads can only be started once")

    first = Turn()
    ended = threading.Event()
    process = running_process.get()
    work = thread.run

    def run() -> None:
        try:
            first.gate.acquire()
            running_process.set(process)
            world.show_clock(process)
            work()
        except BaseException as error:
            if not isinstance(error, SystemExit | asyncio.CancelledError):
                world.fail(error)
        finally:
            ended.set()
            if current := find_world():
                current.pass_turn()

    def join(timeout: float | None = None) -> None:
        ended.wait(timeout)

    vars(thread).update(run=run, join=join, is_alive=lambda: not ended.is_set())
    # A thread of a crashed machine never ends.
    thread.daemon = True

    # `start` waits for the new thread. That wait must be real, because its caller may hold a real lock.
    world.running_thread = None
    try:
        start_really(thread)
    finally:
        world.running_thread = _thread.get_ident()

    first.thread = thread.ident
    first.wake()
