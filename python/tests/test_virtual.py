"""The fixture `mesh` with a seed: virtual time, faults, and what it refuses."""

import asyncio
import random
import socket
import subprocess
import sys
import threading
import time
import uuid
from collections.abc import Awaitable, Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import datetime
from pathlib import Path
from time import sleep
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Skill, State, Task
from ampmesh.testing import Mesh, _find_command
from ampmesh.testing.virtual_mesh import VirtualMesh
from ampmesh.virtual import watchdog

Scene = Callable[[Mesh], Awaitable[object]]
Play = Callable[..., None]

pytestmark = pytest.mark.mesh(nodes=3, seed=1)
echo: Skill[Any, Any] = Skill("echo", "Repeats a text", read_only=True)
early_lock = threading.Lock()
early_pool = ThreadPoolExecutor(2)


@pytest.fixture
def play(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory, monkeypatch: Any) -> Play:
    """Runs a whole test, so that its failure can be checked."""

    def run(scene: Scene, seed: int = 1) -> None:
        folder = tmp_path_factory.mktemp("play")
        monkeypatch.setenv("AMPMESH_HOME", str(folder))
        mesh = VirtualMesh(_find_command(request.config.getoption("ampmesh_command")), folder, 2, seed=seed)
        try:
            mesh._play(lambda: scene(mesh))
        finally:
            assert [one.wait() for one in mesh._processes] == [0]

    return run


def make_worker(name: str, work: Callable[[str], Any] = lambda text: text) -> Agent:
    agent = Agent(name)
    agent.skill(echo)(work)
    return agent


def make_ticker(ticks: list[str]) -> Agent:
    agent = make_worker("ticker")

    def tick_in_thread() -> None:
        while True:
            time.sleep(1)
            ticks.append("thread")

    @agent.on_start
    async def tick() -> None:
        threading.Thread(target=tick_in_thread).start()
        try:
            while True:
                await asyncio.sleep(1)
                ticks.append("task")
        finally:
            ticks.append("cleaned up")

    agent.on_stop(lambda: ticks.append("stopped"))
    return agent


@pytest.mark.parametrize(("fault", "repair"), [("freeze", "thaw"), ("crash", "restart")])
async def test_a_fault_stops_tasks_and_threads_until_its_repair(mesh: Mesh, fault: str, repair: str) -> None:
    ticks: list[str] = []
    ticker = make_ticker(ticks)
    await mesh.start_on(1, ticker)
    did = ticker.did

    await getattr(mesh, fault)(1)
    with pytest.raises(AmpError):
        await mesh.user.call(echo, "anybody?", timeout=5)
    await asyncio.sleep(30)
    assert ticks == []

    await getattr(mesh, repair)(1)
    await asyncio.sleep(20.5)
    ticks.clear()
    await asyncio.sleep(10)
    assert sorted(ticks) == 10 * ["task"] + 10 * ["thread"]
    assert await mesh.user.call(echo, "back", to=did) == "back"


async def test_a_cut_and_a_split_last_until_they_heal(mesh: Mesh) -> None:
    await mesh.start_on(1, make_worker("far"))
    for separate in (mesh.cut, mesh.split):
        await separate([1], [0, 2])
        with pytest.raises(AmpError):
            await mesh.user.call(echo, "lost", timeout=5)

        await mesh.heal()
        await asyncio.sleep(20)
        assert await mesh.user.call(echo, "x" * 300_000) == "x" * 300_000


async def test_a_state_outlives_the_crash_of_each_machine(mesh: Mesh) -> None:
    visit: Skill[Any, Any] = Skill("visit", "Counts visits", state=State("visits", {"count": 0}))

    def make_counter() -> Agent:
        agent = Agent("counter")

        @agent.skill(visit)
        def count(_: str, task: Task) -> str:
            task.state["count"] += 1
            return str(task.state["count"])

        return agent

    deployment = await mesh.deploy(make_counter)
    assert await mesh.user.call(visit, "", key="door") == "1"
    await asyncio.sleep(60)

    for node in range(3):
        await mesh.crash(node)
        assert len(deployment.replicas) == 2
        assert await mesh.user.call(visit, "", key="door") == str(node + 2)
        await mesh.restart(node)


def test_a_seed_repeats_clocks_randomness_and_the_order_of_threads(play: Play) -> None:
    runs: list[list[object]] = []

    async def scene(mesh: Mesh) -> None:
        seen: list[object] = []
        runs.append(seen)

        def hold_lock() -> None:
            with early_lock:
                sleep(2)

        def work(text: str) -> str:
            sleep(random.random())
            early_pool.submit(hold_lock).result()
            seen.append((text, datetime.now(), time.monotonic(), uuid.uuid4(), random.Random().random()))
            return text

        await mesh.start(make_worker("first", work), make_worker("second", work))
        began = time.time()
        done, _ = await asyncio.wait([asyncio.create_task(mesh.user.call(echo, str(at))) for at in range(8)])
        seen.append([one.result() for one in done])
        assert 16 < time.time() - began < 18

    before = (time.sleep, sleep, threading.Lock, random.getstate())
    for seed in (5, 5, 6):
        play(scene, seed)

    assert runs[0] == runs[1] != runs[2]
    assert (time.sleep, sleep, threading.Lock, random.getstate()) == before
    assert early_pool.submit(time.time).result() == pytest.approx(time.time(), abs=60)


def connect(_: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as server, socket.socket() as client:
        client.connect(server.getsockname())


def start_program(_: str) -> None:
    subprocess.run([sys.executable, "-V"])


def spin(_: str) -> None:
    while True:
        random.random()


async def spin_in_loop(_: str) -> None:
    while True:
        await asyncio.sleep(0)


@pytest.mark.parametrize(
    ("work", "expected"),
    [
        (connect, "AMP-1905 socket.connect"),
        (start_program, "AMP-1905 subprocess.Popen"),
        (spin, "AMP-1907"),
        (spin_in_loop, "AMP-1907"),
    ],
)
def test_what_cannot_be_simulated_fails_the_test_even_if_it_is_caught(
    play: Play, monkeypatch: pytest.MonkeyPatch, work: Any, expected: str
) -> None:
    async def scene(mesh: Mesh) -> None:
        await mesh.start(make_worker("worker", work))
        monkeypatch.setattr(watchdog, "CHECKS_MAX", 3)
        await asyncio.gather(mesh.user.call(echo, ""), return_exceptions=True)

    with pytest.raises(AmpError, match=rf"{expected}.*{Path(__file__).name}, line \d+"):
        play(scene)


async def test_no_task_of_the_library_outlives_its_agent(mesh: Mesh) -> None:
    async def wait_long(_: object) -> str:
        await asyncio.sleep(1000)
        return "yes"

    before = asyncio.all_tasks()
    worker = make_worker("worker", wait_long)
    worker.on_ballot(wait_long)

    async with worker, Agent("caller") as caller:
        uses = asyncio.gather(
            caller.call(echo, ""),
            caller.form_coalition("Echo", {"one": echo.with_input("")}),
            caller.decide("Go?", ["yes", "no"], voters=["worker"], timeout=100),
            return_exceptions=True,
        )
        await asyncio.sleep(5)
        await mesh.freeze(0)

        # The search for this skill still runs when the agent leaves.
        with pytest.raises(AmpError):
            await caller.call(Skill("other", "Does other work"), "", timeout=0.5)
        uses.cancel()

    await asyncio.gather(uses, return_exceptions=True)
    assert asyncio.all_tasks() - before == set()


def test_live_agents_import_no_patches() -> None:
    code = "import sys, ampmesh.__main__, ampmesh.study, ampmesh.testing; assert 'ampmesh.virtual' not in sys.modules"
    subprocess.run([sys.executable, "-c", code], check=True)


async def test_a_clock_is_set_for_one_machine(mesh: Mesh) -> None:
    read: Skill[Any, Any] = Skill("read", "Reads the clock")
    clock = Agent("clock")

    @clock.skill(read)
    async def read_clock(_: str) -> str:
        return f"{time.time()} {await asyncio.to_thread(time.time)}"

    await mesh.start_on(1, clock)
    for seconds in (20, -20, 0):
        await mesh.set_clock(1, seconds)
        times = (await mesh.user.call(read, "")).split()
        assert [round(float(one) - time.time()) for one in times] == [seconds, seconds]


async def test_short_deadlines_hold_at_a_fast_worker(mesh: Mesh) -> None:
    worker = make_worker("worker")
    worker.on_ballot(lambda _: "yes")
    await mesh.set_clock(1, 25)
    await mesh.start_on(1, worker)

    assert await mesh.user.call(echo, "hello", durable=True, timeout=10) == "hello"
    vote = await mesh.user.decide("Go?", ["yes", "no"], voters=["worker"], rule="unanimity", timeout=10)
    assert vote.outcome == "yes"


@pytest.mark.parametrize("seconds", [600, -600])
async def test_an_error_names_the_clock(mesh: Mesh, seconds: int) -> None:
    await mesh.set_clock(1, seconds)
    await mesh.start_on(1, make_worker("worker"))

    with pytest.raises(AmpError, match="The clock of the machine n1 is 10 minutes") as raised:
        await mesh.user.call(echo, "hello")
    assert raised.value.facts["clock"] in str(raised.value)


async def test_a_durable_sleep_keeps_its_length_while_its_clock_steps(mesh: Mesh) -> None:
    nap: Skill[Any, Any] = Skill("nap", "Sleeps durably", state=State("nap"))
    sleeper = Agent("sleeper")

    @sleeper.skill(nap)
    async def sleep_long(_: str) -> str:
        await sleeper.sleep(180)
        return "awake"

    await mesh.start_on(1, sleeper)
    started_at = time.monotonic()
    running = asyncio.ensure_future(mesh.user.call(nap, "", key="a", timeout=400))
    await asyncio.sleep(2)
    await mesh.set_clock(1, 3600)
    assert await running == "awake"
    assert 180 <= time.monotonic() - started_at < 185
