"""The Python end of the simulator's pipe, and the turns of threads.

Threads are real, but only one runs at a time, until it sleeps or waits. When none can run, the simulator gets the
actions so far, and answers with its next event.
"""

import _thread
import asyncio
import itertools
import json
import math
import random
import sys
from collections import deque
from collections.abc import Callable
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import Any, BinaryIO, ClassVar, NoReturn

from ..protocol.wire import AmpError, Message
from .frames import find_place

NO_MACHINE = -1
# The receiver of the events that the simulator sends by itself.
MAIN_RECEIVER = 0
# A year. No run is longer.
DELAY_SECONDS_MAX = 366 * 86_400


@dataclass
class Process:
    """One run of an agent, from its start to its end. The agent's tasks and threads inherit this object."""

    machine: int
    name: str
    is_paused: bool = False
    held: list[Callable[[], None]] = field(default_factory=list)

    def resume(self) -> None:
        self.is_paused = False
        for schedule in self.held:
            schedule()
        self.held.clear()


OUTSIDE = Process(NO_MACHINE, "the program")
running_process = ContextVar("running_process", default=OUTSIDE)


class World:
    active: ClassVar["World | None"] = None

    def __init__(self, events: BinaryIO, actions: BinaryIO, on_failure: Callable[[BaseException], None]) -> None:
        first = events.readline()
        if not first:
            raise AmpError("AMP-1503", "The simulator did not start. It needs the `ampmesh` command of this release.")

        start_ms, _, terms = json.loads(first)
        self.terms: Message = terms
        self.start_ms: float = start_ms
        self.now_ms: float = start_ms
        self.chance = random.Random(f"bytes {terms['seed']}")
        self.fail = on_failure
        """Fails the run, whatever the user's code catches."""
        self.clocks_ahead_ms: dict[int, int] = {}
        """How far each machine's clock is ahead, for the machines whose clock a test has set."""
        self.on_time: Callable[[float], None] = lambda _: None
        self.on_lost: Callable[[], None] = lambda: None
        self.receivers: dict[int, Callable[..., object]] = {}
        self.event_count = 0

        self.main_thread = _thread.get_ident()
        self.running_thread: int | None = self.main_thread
        self.ready: deque[Turn] = deque()
        self.waiting: dict[int, Turn] = {}
        """By thread."""

        self._events = events
        self._output = actions
        self._actions: list[Message] = []
        self._ids = itertools.count(MAIN_RECEIVER + 1)

    def act(self, type: str, **fields: Any) -> None:
        """Queues an action of sim/python/actions.ts."""
        self._actions.append({"type": type, "machine": running_process.get().machine, **fields})

    def show_clock(self, process: Process) -> None:
        """All machines share one wall clock, which must show the time of the code that runs next."""
        if self.clocks_ahead_ms:
            self.on_time(self.now_ms + self.clocks_ahead_ms.get(process.machine, 0))

    def listen(self, receive: Callable[..., object]) -> int:
        id = next(self._ids)
        self.receivers[id] = receive
        return id

    def request(self, type: str, **fields: Any) -> Any:
        """Blocks this thread until the simulator has answered."""
        turn = Turn(awaits_simulator=True)
        id = self.listen(turn.wake)
        self.act(type, id=id, machine=self._find_blocked_machine(), **fields)
        try:
            return self.wait(turn)
        finally:
            del self.receivers[id]

    def wait(self, turn: "Turn", seconds: float | None = None) -> Any:
        """Lets others run. Returns the value with which `turn` was woken, or None after `seconds`."""
        timer = None if seconds is None else self._set_timer(turn, seconds)
        self.waiting[_thread.get_ident()] = turn
        try:
            self.pass_turn(turn)
        finally:
            del self.waiting[_thread.get_ident()]
            if timer is not None:
                del self.receivers[timer]
                self.act("cancel", id=timer)

        if isinstance(turn.value, BaseException):
            raise turn.value
        return turn.value

    def pass_turn(self, own: "Turn | None" = None) -> None:
        """Lets the next thread run, and blocks until the turn `own` comes."""
        self.running_thread = None
        while not self.ready:
            self._exchange()

        following = self.ready.popleft()
        self.running_thread = following.thread
        try:
            following.gate.release()
        finally:
            # The next thread can cancel this one at once. Even then, it must not unwind before its turn.
            if own is not None:
                own.gate.acquire()
                self.show_clock(running_process.get())

    def flush(self) -> None:
        line = json.dumps(self._actions).encode()
        self._actions.clear()
        self._output.write(line + b"\n")
        self._output.flush()

    def refuse(self, what: str, advice: str) -> NoReturn:
        place = find_place(sys._getframe())
        error = AmpError("AMP-1905", f"{what} cannot be simulated{f' ({place})' if place else ''}. {advice}")
        self.fail(error)
        raise error

    def end_threads(self) -> None:
        """Cancels the threads that no event will wake any more. The idle threads of a pool can serve a later run."""
        for turn in list(self.waiting.values()):
            if turn.awaits_simulator:
                turn.wake(asyncio.CancelledError())

        while self.ready:
            last = Turn()
            last.wake()
            self.wait(last)

    def _find_blocked_machine(self) -> int:
        # All machines of a test share the main thread, so no fault may stop it.
        return NO_MACHINE if _thread.get_ident() == self.main_thread else running_process.get().machine

    def _set_timer(self, turn: "Turn", seconds: float) -> int:
        # At least 1 ms, so that a loop which polls lets time pass.
        delay_ms = max(1, math.ceil(round(1000 * min(seconds, DELAY_SECONDS_MAX), 3)))
        id = self.listen(turn.wake)
        turn.awaits_simulator = True
        self.act("timer", id=id, machine=self._find_blocked_machine(), delayMs=delay_ms)
        return id

    def _exchange(self) -> None:
        try:
            self.flush()
            line = self._events.readline()
        except BrokenPipeError:
            line = b""

        if not line:
            self.on_lost()
            self.waiting[self.main_thread].wake(AmpError("AMP-1503", "The simulator has ended before the test."))
            return

        self.now_ms, id, *given = json.loads(line)
        self.event_count += 1
        self.on_time(self.now_ms)
        # A cancelled request has no receiver.
        if id in self.receivers:
            self.receivers[id](*given)


class Turn:
    """One wait of one thread."""

    def __init__(self, awaits_simulator: bool = False) -> None:
        self.awaits_simulator = awaits_simulator
        self.thread: int | None = _thread.get_ident()
        self.value: Any = None
        self.gate = _thread.allocate_lock()
        self.gate.acquire()
        self._is_woken = False

    def wake(self, value: Any = None) -> None:
        if self._is_woken:
            return
        self._is_woken = True
        self.value = value

        if World.active is None:
            self.gate.release()
        else:
            World.active.ready.append(self)


def find_world() -> World | None:
    """The run in which this thread has the turn. Other threads, such as those of a test runner, stay real."""
    world = World.active
    return world if world is not None and world.running_thread == _thread.get_ident() else None
