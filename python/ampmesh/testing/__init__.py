"""The pytest fixture `mesh`: real nodes on loopback, or with a seed simulated ones. It also runs `async` tests.

@pytest.mark.mesh(nodes=3)
async def test_counts(mesh):
    await mesh.start(counter)
    assert await mesh.user.call(count, Text(text="one two")) == Count(words=2)
"""

import asyncio
import gc
import inspect
import json
import logging
import math
import os
import shlex
import subprocess
import time
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack
from importlib.util import find_spec
from pathlib import Path
from typing import Any, Literal, TypeVar, overload

import pytest

from ..agent import Agent, start_agents
from ..apps.launch.command import await_node, require_command, spawn_node
from ..connection.node import Node
from ..define.directory import count_listed, list_agents
from ..define.llm.llm import Prompt, Script, ScriptedReply
from ..define.typed import misuse
from ..graph.graph import SENSE_SECONDS
from ..protocol.wire import AmpError, log
from ..request.questions import OnQuestion
from .recorded_trace import RecordedTrace as RecordedTrace
from .recorded_trace import read_trace as read_trace
from .replicas import Deployment

Value = TypeVar("Value")

TEST_SECONDS = 300
# Time for the thread of a regular `on_start` to begin.
BEGIN_SECONDS = 0.1
# Time for running handlers at the end of a test. It is longer than `find` takes to fail.
FINISH_SECONDS = 7


class Mesh:
    def __init__(self, command: list[str], folder: Path, nodes: int = 1, *, timeout: float | None = None) -> None:
        if type(nodes) is not int or nodes < 1:
            raise misuse("`nodes` takes a whole number of 1 or more.")

        self.user = Agent("test-user")
        """An agent without skills on node 0, through which the test can act."""
        self.llm: Script | None = None
        """Answers `agent.llm` with a text, or a dict of `text`, `tokens` and `cost`. It can be `async`.

        Its argument is the prompt, whose attributes `system` and `model` have the rest of the call.
        """
        self.on_question: OnQuestion | None = None
        """Answers `agent.ask_user` where no caller has `on_question`."""
        self._folder, self._count, self._started = folder, nodes, 0
        self._command = command
        self._seconds = timeout or TEST_SECONDS
        self._processes: list[subprocess.Popen[bytes]] = []
        self._nodes: list[Node] = []
        self._agents: list[Agent] = []
        self._deployments: list[Deployment] = []
        self._stack = AsyncExitStack()

    async def start(self, *agents: Agent) -> None:
        """Start agents on the nodes 0, 1, 2, … in turn. Returns when they have joined and `on_start` has begun."""
        first, self._started = self._started, self._started + len(agents)
        await self._start({agent: (first + at) % self._count for at, agent in enumerate(agents)})

    def replay(self, trace: RecordedTrace) -> None:
        """Answer LLM calls from a trace of `read_trace`. The first prompt that differs from it fails the test."""
        if not isinstance(trace, RecordedTrace):
            raise misuse("`replay` takes the result of `read_trace`.", "debug")
        self.llm = trace._open_llm(lambda error: log.error("A prompt differs from the trace.", exc_info=error))

    async def start_on(self, node: int, *agents: Agent) -> None:
        await self._start(dict.fromkeys(agents, self._checked(node)))

    async def deploy(self, make: Callable[[], Agent], *, replicas: int | Sequence[int] | None = None) -> Deployment:
        """Start replicas that share one identity. `make` returns a new agent each time.

        `replicas` is a count, or the node of each replica. By default, each running node gets one.
        """
        running = list(filter(self._is_running, range(self._count)))
        if isinstance(replicas, int):
            replicas = [running[at % len(running)] for at in range(replicas)]
        nodes = running if replicas is None else list(replicas)
        if not nodes or not all(map(self._is_running, nodes)):
            raise misuse("`deploy` takes at least one replica, and only nodes that are running.")

        self._deployments.append(deployment := Deployment(self, make, nodes))
        self._stack.push_async_callback(deployment._end_on)
        await deployment._start_on(nodes)
        return deployment

    def _is_running(self, node: int) -> bool:
        return self._processes[self._checked(node)].poll() is None

    async def kill(self, node: int) -> None:
        """`kill -9` a node with its replicas. Returns when its agents with `failover=True` have moved on."""
        moving = [
            agent for agent in self._list_joined() if agent._failover and agent._connection.node == self._nodes[node]
        ]
        self._kill_node(self._checked(node))
        for deployment in self._deployments:
            await deployment._end_on(node)

        moving = [agent for agent in moving if agent._joined]
        await self.until(lambda: all(agent._connection.node != self._nodes[node] for agent in moving))
        await self._until_spread(moving)

    def _kill_node(self, node: int) -> None:
        self._processes[node].kill()
        self._processes[node].wait()

    # These faults need a seed. Each begins at once, and returns three virtual seconds later.

    async def crash(self, node: int) -> None:
        """End a machine's node and all agents that were started on it, as SIGKILL does. `user` moves on."""
        await self._change("crash", node=self._checked(node))

    async def restart(self, node: int) -> None:
        """Start a node from its disk. After `crash`, its agents and replicas start again too."""
        await self._change("restart", node=self._checked(node))

    async def freeze(self, node: int) -> None:
        """Stop a machine's node and agents until `thaw`, as SIGSTOP does."""
        await self._change("freeze", node=self._checked(node))

    async def thaw(self, node: int) -> None:
        await self._change("thaw", node=self._checked(node))

    async def cut(self, senders: Sequence[int], receivers: Sequence[int], *, one_way: bool = False) -> None:
        """Drop the packets between two groups of nodes. Their connections close after 15 s."""
        await self._change("cut", groups=self._checked_groups([senders, receivers]), isOneWay=one_way)

    async def split(self, *groups: Sequence[int]) -> None:
        """Let only the nodes of the same group reach each other. Connections close at once."""
        await self._change("split", groups=self._checked_groups(groups))

    async def heal(self) -> None:
        """End every `cut` and `split`."""
        await self._change("heal")

    async def set_clock(self, node: int, seconds: float) -> None:
        """Put the clock of a machine's node and agents ahead of the true time, or behind it. 0 corrects it.

        A node restarts when its clock is set back. The test and `user` keep the true time.
        """
        if not math.isfinite(seconds):
            raise misuse("`set_clock` takes a node, and a number of seconds.")
        await self._change("set_clock", node=self._checked(node), aheadMs=round(1000 * seconds))

    async def slow_disk(self, node: int, seconds: float) -> None:
        """Make each write block the node for `seconds`. 0 ends the fault."""
        if seconds < 0:
            raise misuse("`slow_disk` takes a node, and 0 or more seconds.")
        await self._change("slow_disk", node=self._checked(node), commitMs=round(1000 * seconds))

    async def _change(self, fault: str, **fields: Any) -> None:
        raise misuse(f"`{fault}` needs simulated nodes. Add a seed: @pytest.mark.mesh(nodes={self._count}, seed=1).")

    def _checked_groups(self, groups: Sequence[Sequence[int]]) -> list[list[int]]:
        if len(groups) < 2 or not all(isinstance(group, Sequence) for group in groups):
            raise misuse("Give groups of nodes, as in cut([0], [1, 2]).")
        return [list(map(self._checked, group)) for group in groups]

    @overload
    async def until(self, check: Callable[[], Awaitable[Value]], timeout: float = ...) -> Value: ...
    @overload
    async def until(self, check: Callable[[], Value], timeout: float = ...) -> Value: ...
    async def until(self, check: Callable[[], Any], timeout: float = 30) -> Any:
        """The first result of `check` that is true. Raises `AmpError` after `timeout` seconds."""
        ends_at = time.monotonic() + timeout
        while time.monotonic() < ends_at:
            value: Any = check()
            if value := await value if inspect.isawaitable(value) else value:
                return value
            await asyncio.sleep(0.05)
        raise AmpError("AMP-1505", f"The condition did not hold within {timeout} s.")

    async def answer(self, verdict: Literal["approve", "deny"]) -> str:
        """Wait until something needs a person's approval, answer it, and return the question."""
        return str(await self.until(lambda: asyncio.to_thread(self._answer_first, verdict)))

    def _answer_first(self, verdict: str) -> str | None:
        for at, node in enumerate(self._nodes):
            if self._processes[at].poll() is not None:
                continue

            operator = Node(node.origin, (self._folder / f"n{at}" / "token").read_text().strip(), node.place)
            if asked := [
                approval for approval in json.loads(operator.fetch("GET", "/approvals")) if "answer" not in approval
            ]:
                operator.fetch("POST", f"/approvals/{asked[-1]['id']}", json.dumps({"verdict": verdict}).encode())
                return str(asked[-1]["question"])
        return None

    def _checked(self, node: int) -> int:
        if node not in range(self._count):
            raise misuse(f"This mesh has the nodes 0 to {self._count - 1}. For more, use @pytest.mark.mesh(nodes=3).")
        return node

    def _answer(self, prompt: Prompt) -> ScriptedReply | Awaitable[ScriptedReply]:
        if self.llm is None:
            raise misuse("Set `mesh.llm` to answer `agent.llm`.")
        return self.llm(prompt)

    async def _start(self, places: dict[Agent, int], of_replica: AsyncExitStack | None = None) -> None:
        # The name of a stopped agent is free again.
        self._agents = [member for member in self._agents if member._joined or member._certify or not member._stopping]
        for agent, at in places.items():
            taken = [member.name for member in self._agents if not (of_replica and member._certify == agent._certify)]
            if not isinstance(agent, Agent) or agent.name in taken:
                raise misuse(
                    "`start` takes agents with different names, as in start(first, second). For replicas, use `deploy`."
                )
            nodes = (self._nodes[at:] + self._nodes[:at])[: None if agent._failover else 1]
            self._stack.callback(setattr, agent, "_find", agent._find)
            self._stack.callback(setattr, agent, "_script", None)
            self._stack.callback(setattr, agent, "_find_answers", agent._find_answers)
            agent._find_answers = lambda: self.on_question
            agent._find, agent._script = nodes.copy, self._answer
            self._agents.append(agent)
        await self._join_all(of_replica or self._stack, places)
        if starting := [member._starting for member in places if member._starting]:
            await asyncio.wait(starting, timeout=BEGIN_SECONDS)

    async def _join_all(self, stack: AsyncExitStack, places: dict[Agent, int]) -> None:
        await start_agents(stack, list(places), lambda: self._until_spread(list(places)))

    async def _until_spread(self, new: Sequence[Agent]) -> None:
        await self.until(lambda: self._is_spread(list(new)))

    def _list_joined(self) -> list[Agent]:
        return [agent for agent in self._agents if agent._joined]

    def _is_idle(self) -> bool:
        return all(
            (agent._starting is None or agent._starting.done())
            and agent._joined.workload._idle.is_set()
            and not agent._joined.workload._ballots
            and not agent._incoming.running
            for agent in self._agents
            if agent._joined
        )

    async def _is_spread(self, new: list[Agent]) -> bool:
        """Whether every running node with an agent knows the nodes and capabilities of the new agents."""
        running = [node for node, process in zip(self._nodes, self._processes, strict=True) if process.poll() is None]
        viewers = {
            agent._connection.node: agent._connection
            for agent in self._list_joined()
            if agent._connection.node in running
        }
        for connection in viewers.values():
            known = {entry["did"]: entry for entry in await list_agents(connection)}
            for own in (agent._connection for agent in new):
                seen = known.get(own.did, {})
                if seen.get("node") != own.node_did or len(seen["capabilities"]) < count_listed(own):
                    return False
        return True

    def _boot(self) -> None:
        # As on the temporary node of `ampmesh agent dev`. Otherwise no claim could become a fact.
        first = self._spawn(["--independence", "model"] if self._count == 1 else [])
        addresses = self._await_ready(first)
        for at in [self._spawn(["--bootstrap", ",".join(addresses)]) for _ in range(1, self._count)]:
            self._await_ready(at)

    def _spawn(self, flags: list[str]) -> int:
        at = len(self._processes)
        self._processes.append(spawn_node(self._command, self._folder, f"n{at}", ["--mesh", "test", *flags]))
        return at

    def _await_ready(self, at: int) -> list[str]:
        ready = await_node(self._processes[at], self._folder, f"n{at}")
        self._nodes.append(Node(ready["origin"], ready["token"], ready["origin"]))
        return list(ready["addresses"])

    def _play(self, test: Callable[[], Awaitable[object]]) -> None:
        asyncio.run(self._run(test))

    async def _run(self, test: Callable[[], Awaitable[object]]) -> None:
        """An error in an agent's handler fails the test, unless a caller receives it."""
        failed: asyncio.Future[None] = asyncio.get_running_loop().create_future()

        class Watcher(logging.Handler):
            def emit(self, record: logging.LogRecord) -> None:
                error = record.exc_info[1] if record.exc_info else None
                if error is not None and not hasattr(record, "is_reported") and not failed.done():
                    failed.set_exception(error)

        def on_loop_error(loop: asyncio.AbstractEventLoop, context: dict[str, Any]) -> None:
            is_lost_call = isinstance(context.get("future"), asyncio.Task)
            if is_lost_call and isinstance(context.get("exception"), AmpError) and not failed.done():
                failed.set_exception(context["exception"])
            else:
                loop.default_exception_handler(context)

        asyncio.get_running_loop().set_exception_handler(on_loop_error)
        async with self._stack:
            log.addHandler(watcher := Watcher())
            self._stack.callback(log.removeHandler, watcher)
            await self.start_on(0, self.user)
            running: asyncio.Future[Any] = asyncio.ensure_future(test())
            await asyncio.wait([running, failed], timeout=self._seconds, return_when=asyncio.FIRST_COMPLETED)
            if running.cancel():
                await asyncio.gather(running, return_exceptions=True)
                if not failed.done():
                    raise AmpError(
                        "AMP-1505", f"The test still waits after {self._seconds} s. Raise `timeout` in its mark."
                    )
            (failed if failed.done() else running).result()
            if any(
                agent._trace_listeners or agent._belief_listeners or {"on_claim", "on_fact"} & agent._handlers.keys()
                for agent in self._agents
            ):
                # The last claims and traces reach their handlers, which may fail.
                await asyncio.wait([failed], timeout=1.5 * SENSE_SECONDS)
            ends_at = time.monotonic() + FINISH_SECONDS
            while not (self._is_idle() or failed.done()) and time.monotonic() < ends_at:
                await asyncio.sleep(0.02)
            # A failed task that nobody awaited is reported when it is collected.
            gc.collect()
        if failed.done():
            failed.result()


def _find_command(named: str | None) -> list[str]:
    return shlex.split(named) if named else require_command()


def _import_virtual_mesh() -> type[Mesh]:
    if os.name != "posix":
        raise misuse("Python agents cannot be simulated on Windows. Use WSL, or remove `seed`.")
    if not all(map(find_spec, ("time_machine", "cryptography"))):
        raise misuse("A test with a seed needs two libraries: pip install time-machine cryptography")

    from .virtual_mesh import VirtualMesh

    return VirtualMesh


@pytest.fixture
def mesh(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Mesh]:
    """One node by default. `@pytest.mark.mesh(nodes=3)` starts more, and `seed=1` simulates them."""
    if not inspect.iscoroutinefunction(request.function):
        raise misuse("A test that uses `mesh` must be an `async def`.")
    mark = request.node.get_closest_marker("mesh")
    command = _find_command(request.config.getoption("ampmesh_command"))
    options = mark.kwargs if mark else {}
    kind = _import_virtual_mesh() if "seed" in options else Mesh
    made = kind(command, tmp_path_factory.mktemp("mesh"), *(mark.args if mark else ()), **options)
    with pytest.MonkeyPatch.context() as patch:
        for name in [variable for variable in os.environ if variable.startswith("AMPMESH_")]:
            patch.delenv(name)
        # A module under test may have called `start_mesh`.
        patch.setattr("ampmesh.connection.node.private_mesh", None)
        patch.setenv("AMPMESH_HOME", str(made._folder / "home"))
        patch.setenv("AMPMESH_EMBEDDER", "builtin")
        try:
            made._boot()
            yield made
        finally:
            for process in made._processes:
                process.kill()
                process.wait()


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--ampmesh-command", help="the command with which the fixture `mesh` starts nodes")


def pytest_configure(config: pytest.Config) -> None:
    config.addinivalue_line("markers", "mesh(nodes, seed, timeout): the fixture `mesh`. A seed gives virtual time")


def pytest_collection_modifyitems(items: list[pytest.Item]) -> None:
    """A forgotten `await` would otherwise do nothing, silently."""
    for item in (candidate for candidate in items if "mesh" in getattr(candidate, "fixturenames", ())):
        item.add_marker(pytest.mark.filterwarnings("error:coroutine .* was never awaited"))
        item.add_marker(pytest.mark.filterwarnings("error::pytest.PytestUnraisableExceptionWarning"))


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    made = pyfuncitem.funcargs.get("mesh")
    if not isinstance(made, Mesh):
        return None
    # Another plugin for `async` tests may have wrapped the function.
    test = inspect.unwrap(pyfuncitem.obj, stop=inspect.iscoroutinefunction)
    given = {
        name: pyfuncitem.funcargs[name] for name in inspect.signature(test).parameters if name in pyfuncitem.funcargs
    }
    made._play(lambda: test(**given))
    return True
