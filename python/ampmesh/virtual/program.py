"""The process of a scenario's `program`. Each machine has its own thread and event loop."""

import asyncio
import faulthandler
import io
import logging
import os
import shutil
import sys
import tempfile
import threading
from collections import Counter
from contextlib import AsyncExitStack, suppress
from functools import partial
from typing import Any, NoReturn

from .. import study
from ..agent import Agent
from ..apps.launch.loading import load_agents
from ..connection import node
from ..define.typed import misuse
from ..protocol.wire import AmpError, log
from . import watchdog
from .agents import forget_life, start_processes
from .frames import find_origin
from .inputs import watch_inputs
from .network import list_nodes
from .patches import simulating
from .world import MAIN_RECEIVER, NO_MACHINE, Process, Turn, World, running_process

EVENTS_DESCRIPTOR = 3
ACTIONS_DESCRIPTOR = 4
# Both as for TypeScript: the time until `on_start`, and the nodes among which an agent with `failover` moves.
WARM_UP_SECONDS = 5
FAILOVER_NODES = 3


class Reporter(logging.Handler):
    """Writes logs into the timeline. A handler's error fails the run, unless a caller receives it."""

    def __init__(self, world: World) -> None:
        super().__init__()
        self._world = world

    def emit(self, record: logging.LogRecord) -> None:
        error = record.exc_info[1] if record.exc_info else None
        if error is not None and record.name in (log.name, "asyncio") and not hasattr(record, "is_reported"):
            self._world.fail(error)
        else:
            _write_log(self._world, record.getMessage(), record.levelno >= logging.WARNING)


class Printer(io.TextIOBase):
    """Writes the lines of `print` into the timeline."""

    encoding = "utf-8"

    def __init__(self, world: World) -> None:
        self._world = world
        self._begun: dict[str, str] = {}

    def write(self, text: str) -> int:
        name = running_process.get().name
        *lines, self._begun[name] = (self._begun.get(name, "") + text).split("\n")
        for line in lines:
            _write_log(self._world, line, False)
        return len(text)


def _write_log(world: World, text: str, is_warning: bool) -> None:
    process = running_process.get()
    if process.machine == NO_MACHINE:
        print(text, file=sys.stderr)
    else:
        world.act("log", name=process.name, text=text, isWarning=is_warning)


class Program:
    def __init__(self, path: str) -> None:
        self._path = path
        self._world = World(open(EVENTS_DESCRIPTOR, "rb"), open(ACTIONS_DESCRIPTOR, "wb"), self._fail)
        self._nodes = list_nodes(self._world)
        self._agents: list[Agent] = []
        # The agents' keys follow from the seed, so they must never mix with real keys.
        self._home = tempfile.mkdtemp(prefix="ampmesh-sim-")

    def run(self) -> None:
        world = self._world
        world.on_lost = self._exit

        os.environ["AMPMESH_HOME"] = self._home
        node.private_mesh = lambda: self._list_near(max(0, running_process.get().machine), FAILOVER_NODES)
        study._current.given = world.terms["settings"]
        study._current.record = self._record

        sys.stdout = Printer(world)
        logging.basicConfig(handlers=[Reporter(world)], level=logging.INFO)
        log.setLevel(logging.WARNING)

        with watchdog.watching(world, lambda _, error: self._fail(error), _postpone_dump), simulating(world):
            watch_inputs(world, self._home)
            try:
                self._load()
            except BaseException as error:
                self._fail(error)
            self._serve_events()

    def _load(self) -> None:
        # Cached bytecode would hide an edit within the same second.
        sys.dont_write_bytecode = True
        self._agents = load_agents([self._path])

        [(name, count)] = Counter(agent.name for agent in self._agents).most_common(1)
        if count > 1:
            raise misuse(f"Two agents are named {name}.")
        self._world.act("loaded", settings=study._current.defaults)

    def _serve_events(self) -> NoReturn:
        while True:
            turn = Turn()
            self._world.receivers[MAIN_RECEIVER] = turn.wake
            event = self._world.wait(turn)
            if isinstance(event, int):
                self._start_machine(event)
            else:
                self._world.clocks_ahead_ms[event["node"]] = event["aheadMs"]

    def _start_machine(self, index: int) -> None:
        agents = self._agents[index :: len(self._nodes)]
        for agent in agents:
            forget_life(agent)
            agent._find = partial(self._list_near, index, FAILOVER_NODES if agent._failover else 1)

        starting = [agent for agent in agents if "on_start" in agent._handlers]
        self._note(
            index,
            kind="placed",
            names=[placed_agent.name for placed_agent in agents],
            starting=[starting_agent.name for starting_agent in starting],
        )

        def note_finished(name: str, _: object) -> None:
            self._note(index, kind="finished", name=name)

        async def serve() -> None:
            processes = {agent: Process(index, agent.name) for agent in agents}
            await start_processes(AsyncExitStack(), processes, WARM_UP_SECONDS)
            for agent in starting:
                if agent._starting is not None:
                    agent._starting.add_done_callback(partial(note_finished, agent.name))
            await asyncio.Future[Any]()

        def run() -> None:
            running_process.set(Process(index, f"an agent on n{index}"))
            try:
                asyncio.new_event_loop().run_until_complete(serve())
            except SystemExit as error:
                self._fail(error)

        if agents:
            threading.Thread(target=run).start()

    def _list_near(self, first: int, count: int) -> list[node.Node]:
        nodes = self._nodes
        return [nodes[(first + step) % len(nodes)] for step in range(min(count, len(nodes)))]

    def _record(self, kind: str, name: str, value: float) -> None:
        process = running_process.get()
        if process.machine == NO_MACHINE:
            raise misuse(f"Call `{kind}` in a handler of an agent.")
        self._world.act(kind, name=name, value=value)
        if kind == "measure":
            self._note(process.machine, kind="measured", name=process.name, metric=name, value=value)

    def _note(self, machine: int, **event: Any) -> None:
        """Reports an `AgentEvent` of protocol/programs/study.ts."""
        self._world.act("agents", node=machine, event=event)

    def _fail(self, error: BaseException) -> NoReturn:
        if isinstance(error, AmpError) and error.code in ("AMP-1905", "AMP-1907"):
            self._world.act("fail", code=error.code, what=str(error).removeprefix(f"{error.code} "))
        else:
            place = find_origin(error) or os.path.relpath(self._path)
            reason = f"{type(error).__name__}: {error.msg if isinstance(error, SyntaxError) else error}".rstrip(". :")
            what = f"The code of {running_process.get().name} raised {reason} ({place})."
            self._world.act("fail", code="AMP-1907", what=what)

        # The simulator may have been killed.
        with suppress(BrokenPipeError):
            self._world.flush()
        self._exit()

    def _exit(self) -> NoReturn:
        shutil.rmtree(self._home, ignore_errors=True)
        os._exit(0)


def _postpone_dump() -> None:
    """A loop inside C code stops the watchdog too. Then `faulthandler` prints the stacks, and ends the process."""
    faulthandler.dump_traceback_later(3 * watchdog.CHECKS_MAX * watchdog.CHECK_SECONDS, exit=True, file=2)


if __name__ == "__main__":
    Program(sys.argv.pop()).run()
