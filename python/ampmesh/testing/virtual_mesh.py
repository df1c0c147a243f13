"""The fixture `mesh` on simulated nodes, for `@pytest.mark.mesh(nodes=3, seed=1)`."""

import asyncio
import os
import subprocess
from collections.abc import Awaitable, Callable, Iterator, Sequence
from contextlib import AsyncExitStack, contextmanager, suppress
from pathlib import Path
from typing import Any

import pytest

from ..agent import Agent
from ..connection import node as node_module
from ..define.typed import misuse
from ..virtual.agents import forget_life, start_processes
from ..virtual.interrupt import interrupting_hangs
from ..virtual.network import list_nodes
from ..virtual.patches import simulating
from ..virtual.world import NO_MACHINE, Process, World, running_process
from . import Mesh

# As in testing/test-mesh.ts: the time in which news of an agent or a node reaches the other nodes, and a test's limit.
SETTLE_SECONDS = 3
TEST_SECONDS = 600
# The simulator ends this much later than the test should, in case the test blocks its own event loop.
CLEANUP_SECONDS = 3600
INDEXES = ("gossip", "dht", "auto")


class VirtualMesh(Mesh):
    _world: World

    def __init__(
        self,
        command: list[str],
        folder: Path,
        nodes: int = 1,
        *,
        seed: int,
        timeout: float = TEST_SECONDS,
        index: str = "gossip",
    ) -> None:
        if type(seed) is not int or seed < 0:
            raise misuse("`seed` takes a whole number of 0 or more.")
        if index not in INDEXES:
            raise misuse(f"`index` takes one of {', '.join(INDEXES)}.")

        super().__init__(command, folder, nodes, timeout=timeout)
        self.user = Agent(self.user.name, failover=True)
        self._seed = seed
        self._index = index
        self._down: set[int] = set()
        self._frozen: set[int] = set()
        self._living: dict[Agent, Process] = {}
        self._dead: list[Process] = []
        self._crashed: dict[int, list[Agent]] = {}
        """By machine: the agents that crashed with it, apart from replicas."""
        self._failures: list[BaseException] = []

    async def _change(self, fault: str, **fields: Any) -> None:
        node = fields.get("node", NO_MACHINE)
        if fault == "restart" and self._is_running(node):
            raise misuse(f"Node {node} is running.")

        self._world.act("fault", fault=fault, **fields)
        settled = asyncio.ensure_future(asyncio.sleep(SETTLE_SECONDS))
        if fault in ("freeze", "thaw"):
            self._set_frozen(node, fault == "freeze")
        elif fault == "set_clock":
            self._world.clocks_ahead_ms[node] = fields["aheadMs"]
            self._world.show_clock(running_process.get())
        elif fault == "crash":
            await self._end_agents(node)
        elif fault == "restart":
            await self._restart_agents(node)
        await settled

    def _list_living(self, node: int) -> list[Agent]:
        return [agent for agent, process in self._living.items() if process.machine == node and agent._joined]

    def _set_frozen(self, node: int, is_frozen: bool) -> None:
        (self._frozen.add if is_frozen else self._frozen.discard)(node)
        for agent in self._list_living(node):
            if is_frozen:
                self._living[agent].is_paused = True
            else:
                self._living[agent].resume()

    async def _end_agents(self, node: int) -> None:
        self._down.add(node)
        self._frozen.discard(node)
        singles = self._crashed.setdefault(node, [])

        for agent in self._list_living(node):
            process = self._living.pop(agent)
            process.is_paused = True
            self._dead.append(process)
            forget_life(agent)
            if agent._certify is None:
                singles.append(agent)
                self._agents.remove(agent)

        for deployment in self._deployments:
            await deployment._end_on(node)

    async def _restart_agents(self, node: int) -> None:
        self._down.remove(node)
        if node in self._crashed:
            replicas = [
                deployment._start_on([at for at in deployment._nodes if at == node]) for deployment in self._deployments
            ]
            await asyncio.gather(self.start_on(node, *self._crashed.pop(node)), *replicas)

    def _is_running(self, node: int) -> bool:
        return self._checked(node) not in self._down

    def _kill_node(self, node: int) -> None:
        self._down.add(node)
        self._world.act("fault", fault="kill", node=node)

    async def _until_spread(self, new: Sequence[Agent]) -> None:
        await asyncio.sleep(SETTLE_SECONDS)

    async def _join_all(self, stack: AsyncExitStack, places: dict[Agent, int]) -> None:
        if stopped := set(places.values()) & {*self._frozen, *self._crashed}:
            raise misuse(f"No agent can start on machine {min(stopped)}, which is frozen or has crashed.")

        processes = {
            agent: Process(NO_MACHINE if agent is self.user else at, agent.name) for agent, at in places.items()
        }
        self._living.update(processes)
        await start_processes(stack, processes, SETTLE_SECONDS)

    def _answer_first(self, verdict: str) -> str | None:
        question: str | None = self._world.request("approval", verdict=verdict)
        return question

    def _boot(self) -> None:
        """The simulator starts with the test, so that other fixtures keep real time."""

    def _play(self, test: Callable[[], Awaitable[object]]) -> None:
        with self._open_world() as world, pytest.MonkeyPatch.context() as patch:
            self._world = world
            self._nodes = list_nodes(world)
            patch.setattr(node_module, "private_mesh", self._nodes.copy)

            with interrupting_hangs(world), simulating(world):
                try:
                    asyncio.run(self._run_and_clean_up(test))
                except (Exception, asyncio.CancelledError) as error:
                    self._failures.append(error)
                finally:
                    world.end_threads()

        if self._failures:
            raise self._failures[0]

    async def _run_and_clean_up(self, test: Callable[[], Awaitable[object]]) -> None:
        async def play() -> None:
            try:
                await test()
            finally:
                for node in sorted(self._frozen):
                    self._world.act("fault", fault="thaw", node=node)
                    self._set_frozen(node, False)

        try:
            await self._run(play)
        finally:
            # The tasks of crashed agents must run once more, to be cancelled.
            for task in asyncio.all_tasks() - {asyncio.current_task()}:
                task.cancel()
            for process in self._dead:
                process.machine = NO_MACHINE
                process.resume()

    @contextmanager
    def _open_world(self) -> Iterator[World]:
        events, their_events = os.pipe()
        their_actions, actions = os.pipe()
        theirs = (their_actions, their_events)
        terms = (*theirs, self._count, self._seed, 1000 * (self._seconds + CLEANUP_SECONDS), self._index)

        reader = open(events, "rb")
        writer = open(actions, "wb")
        try:
            try:
                command = [*self._command, "sim", "test-worker", *map(str, terms)]
                self._processes.append(subprocess.Popen(command, stdin=subprocess.DEVNULL, pass_fds=theirs))
            finally:
                for descriptor in theirs:
                    os.close(descriptor)
            yield World(reader, writer, self._failures.append)
        finally:
            reader.close()
            # Closing flushes, which fails if the simulator has ended. The test has then failed already.
            with suppress(BrokenPipeError):
                writer.close()
