"""Every replacement in the standard library. The library time-machine provides the wall clock.

A replacement acts only in the thread that has the turn, because a module can keep it beyond the run.
"""

import _thread
import asyncio
import multiprocessing.process
import os
import queue
import random
import sys
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import ExitStack, contextmanager
from datetime import timedelta
from functools import cache, wraps
from types import BuiltinFunctionType, ModuleType
from typing import Any

import time_machine

from .frames import is_own, list_called_modules
from .loop import NETWORK_ADVICE, PROCESS_ADVICE, Loop
from .threads import Lock, start_thread
from .world import Turn, World, find_world, running_process

# Code takes a monotonic time of 0 for "long ago".
UPTIME_SECONDS = 1024
SOCKET_EVENTS = {"socket.connect", "socket.sendto", "socket.getaddrinfo", "socket.gethostbyname"}
PROCESS_EVENTS = {"subprocess.Popen", "os.system", "os.fork", "os.posix_spawn", "os.exec"}
# Libraries start programs to inspect the computer, through these modules or while they are imported.
INSPECTING_MODULES = {"platform", "ctypes", "uuid", "importlib"}


class Patches(ExitStack):
    def set(self, owner: object, name: str, value: object) -> None:
        self.callback(setattr, owner, name, getattr(owner, name))
        setattr(owner, name, value)

    def divert(self, owner: object, name: str, virtual: Callable[..., Any]) -> None:
        """Inside a run, the function calls `virtual` with the world and its own arguments."""
        real = getattr(owner, name)

        @wraps(real)
        def choose(*given: Any, **named: Any) -> Any:
            world = find_world()
            return real(*given, **named) if world is None else virtual(world, *given, **named)

        # A built-in function does not become a method when a class stores it.
        self.set(owner, name, staticmethod(choose) if isinstance(real, BuiltinFunctionType) else choose)


@contextmanager
def simulating(world: World) -> Iterator[None]:
    """Makes clocks, randomness, threads and event loops virtual, and refuses sockets and processes."""
    with Patches() as patches:
        _patch_clocks(patches, world)
        _patch_randomness(patches, world)
        _patch_threads(patches)
        _patch_asyncio(patches)
        _patch_imported_names(patches, world)
        _guard_system_calls()

        patches.set(World, "active", world)
        yield


def watch_environment(on_read: Callable[[str], None]) -> None:
    """Reports each variable that the user's own code reads, until the process ends."""
    read = type(os.environ).__getitem__

    def report(environment: Any, name: Any) -> Any:
        if list_called_modules(sys._getframe(1)) <= {"os", "collections"}:
            on_read(os.fsdecode(name))
        return read(environment, name)

    Patches().set(type(os.environ), "__getitem__", report)


def _patch_clocks(patches: Patches, world: World) -> None:
    traveller = patches.enter_context(time_machine.travel(0, tick=False))

    def set_clock(now_ms: float) -> None:
        traveller.shift(timedelta(microseconds=round(1000 * now_ms) - time.time_ns() // 1000))

    def read_uptime(world: World) -> float:
        return UPTIME_SECONDS + round(world.now_ms - world.start_ms, 3) / 1000

    def sleep(world: World, seconds: float) -> None:
        if seconds < 0:
            raise ValueError("sleep length must be non-negative")
        world.wait(Turn(), seconds)

    world.on_time = set_clock
    set_clock(world.now_ms)

    patches.divert(time, "sleep", sleep)
    for name in ("monotonic", "perf_counter"):
        patches.divert(time, name, read_uptime)
        patches.divert(time, f"{name}_ns", lambda world: round(1e9 * read_uptime(world)))


def _patch_randomness(patches: Patches, world: World) -> None:
    seed_really = random.Random.seed

    def seed(world: World, generator: random.Random, a: Any = None, version: int = 2) -> None:
        seed_really(generator, world.chance.getrandbits(64) if a is None else a, version)

    patches.divert(os, "urandom", lambda world, size: world.chance.randbytes(size))
    patches.divert(random.Random, "seed", seed)
    patches.callback(random.setstate, random.getstate())
    random.seed(world.terms["seed"])

    # If numpy is imported later, it seeds itself from `os.urandom`.
    if numpy := sys.modules.get("numpy.random"):
        patches.callback(numpy.set_state, numpy.get_state())
        numpy.seed(world.terms["seed"] % 2**32)


def _patch_threads(patches: Patches) -> None:
    start_really = threading.Thread.start
    submit_really = ThreadPoolExecutor.submit

    def submit(world: World, pool: Any, work: Callable[..., Any], /, *given: Any, **named: Any) -> Any:
        if not isinstance(pool._work_queue, queue.SimpleQueue):
            if pool._threads:
                world.refuse("A thread pool that has run before the test", "Create the pool inside the test.")
            pool._work_queue = queue.SimpleQueue()
        process = running_process.get()

        def run_on_own_machine() -> Any:
            running_process.set(process)
            world.show_clock(process)
            return work(*given, **named)

        return submit_really(pool, run_on_own_machine)

    # The versions in Python are built on `Lock`, unlike the versions in C.
    patches.set(threading, "Lock", Lock)
    patches.set(threading, "_allocate_lock", Lock)
    patches.set(threading, "_CRLock", None)
    patches.set(queue, "SimpleQueue", vars(queue)["_PySimpleQueue"])

    patches.divert(threading.Thread, "start", lambda world, thread: start_thread(world, thread, start_really))
    patches.divert(ThreadPoolExecutor, "submit", submit)
    patches.divert(
        multiprocessing.process.BaseProcess, "start", lambda world, _: world.refuse("multiprocessing", PROCESS_ADVICE)
    )


def _patch_asyncio(patches: Patches) -> None:
    as_completed = asyncio.as_completed

    def start_in_order(_: World, works: Any, **named: Any) -> Any:
        """Starts the coroutines in the given order, where asyncio would start them in the order of a set."""
        return as_completed([asyncio.ensure_future(work) for work in dict.fromkeys(works)], **named)

    patches.divert(asyncio, "as_completed", start_in_order)
    for module in (asyncio, asyncio.events):
        patches.divert(module, "new_event_loop", lambda _: Loop())


def _patch_imported_names(patches: Patches, world: World) -> None:
    """Reaches what modules have bound before the run: `from time import sleep`, top-level locks and generators."""
    diverted = [
        function for function in (*vars(time).values(), vars(os)["urandom"]) if isinstance(function, staticmethod)
    ]
    functions = {vars(function.__func__)["__wrapped__"]: function for function in diverted}
    wrap_lock = cache(Lock)

    for title, module in list(sys.modules.items()):
        names = vars(module) if type(module) is ModuleType else {}
        if not names.get("__file__") or title.startswith("_pytest"):
            continue

        for name, value in list(names.items()):
            if type(value) is BuiltinFunctionType and value in functions:
                patches.set(module, name, functions[value])
            elif type(value) is _thread.LockType and is_own(names["__file__"]):
                patches.set(module, name, wrap_lock(value))
            elif type(value) is random.Random and title.startswith("ampmesh."):
                patches.set(module, name, random.Random(f"{title} {world.terms['seed']}"))


@cache
def _guard_system_calls() -> None:
    """An audit hook cannot be removed, so it is added once."""

    def check(event: str, _: object) -> None:
        if event in SOCKET_EVENTS and (world := find_world()):
            world.refuse(event, NETWORK_ADVICE)
        if event in PROCESS_EVENTS and (world := find_world()) and not INSPECTING_MODULES & list_called_modules():
            world.refuse(event, PROCESS_ADVICE)

    sys.addaudithook(check)
