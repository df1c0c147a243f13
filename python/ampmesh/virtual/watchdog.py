"""Notices code that keeps the turn, such as an endless loop. Virtual time would stand still for ever."""

import sys
import threading
import traceback
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from ..protocol.wire import AmpError
from .frames import find_place, list_called_modules
from .world import World

# As in sim/scenario/run-thread.ts, the watchdog counts checks instead of time, so that a suspended computer does not
# trigger it.
CHECK_SECONDS = 1
CHECKS_MAX = 20
# A large library can take much longer to load.
IMPORT_CHECKS_MAX = 300
# A loop around `await asyncio.sleep(0)` spends most of its time outside the user's code.
SAMPLES_MAX = 2000
DEBUGGERS = ("bdb", "pydevd", "_pydevd")


@contextmanager
def watching(
    world: World, on_hang: Callable[[int, AmpError], None], on_check: Callable[[], None] = lambda: None
) -> Iterator[None]:
    """Calls `on_hang` with the thread, at each check until the run moves on. Enter it before `simulating`."""
    stopped = threading.Event()

    def locate() -> str:
        for _ in range(SAMPLES_MAX):
            if place := find_place(sys._current_frames().get(world.running_thread or 0)):
                return place
            stopped.wait(0.001)
        return "inside a library"

    def watch() -> None:
        seen_count = -1
        checks = 0
        while not stopped.wait(CHECK_SECONDS):
            on_check()
            thread = world.running_thread
            if world.event_count != seen_count:
                seen_count = world.event_count
                checks = 0
            if thread is None:
                continue

            checks += 1
            if _is_hanging(thread, checks):
                what = f"The Python code has not returned for {checks * CHECK_SECONDS} s ({locate()})."
                advice = "Check for an endless loop, or a wait for something outside the simulation."
                on_hang(thread, AmpError("AMP-1907", f"{what} {advice}"))

    on_check()
    threading.Thread(target=watch, daemon=True).start()
    try:
        yield
    finally:
        stopped.set()


def _is_hanging(thread: int, checks: int) -> bool:
    frame = sys._current_frames().get(thread)
    if checks < CHECKS_MAX or frame is None:
        return False
    if any(
        stack_frame.f_globals.get("__name__", "").startswith(DEBUGGERS)
        for stack_frame, _ in traceback.walk_stack(frame)
    ):
        return False
    return checks >= IMPORT_CHECKS_MAX or "importlib" not in list_called_modules(frame)
