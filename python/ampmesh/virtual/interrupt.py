"""Ends hanging code in a test, where the process must live on for the other tests."""

import asyncio
import ctypes
import signal
import threading
import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from types import FrameType

from ..protocol.wire import AmpError
from .frames import find_place
from .watchdog import SAMPLES_MAX, watching
from .world import World


@contextmanager
def interrupting_hangs(world: World) -> Iterator[None]:
    """Fails the run, and raises `CancelledError` in the code that hangs."""
    interrupted: set[int] = set()
    is_due = False

    def on_signal(_: int, frame: FrameType | None) -> None:
        nonlocal is_due
        if is_due and find_place(frame):
            is_due = False
            raise asyncio.CancelledError

    def interrupt_main(thread: int) -> None:
        """A signal also ends a blocking call. The signal is repeated until it hits the user's code."""
        nonlocal is_due
        is_due = True
        for _ in range(SAMPLES_MAX):
            if is_due:
                signal.pthread_kill(thread, signal.SIGURG)
                time.sleep(0.001)
        is_due = False

    def on_hang(thread: int, error: AmpError) -> None:
        world.fail(error)
        if thread == threading.main_thread().ident:
            interrupt_main(thread)
        elif thread not in interrupted:
            interrupted.add(thread)
            ctypes.pythonapi.PyThreadState_SetAsyncExc(ctypes.c_ulong(thread), ctypes.py_object(asyncio.CancelledError))
        else:
            # The thread is blocked inside C code, so the run ends without that thread.
            world.pass_turn()

    with ExitStack() as stack:
        if threading.current_thread() is threading.main_thread():
            # By default this signal is ignored, so a late one does no harm.
            stack.callback(signal.signal, signal.SIGURG, signal.signal(signal.SIGURG, on_signal))
        stack.enter_context(watching(world, on_hang))
        yield
