"""No call runs twice, and none is lost: `faults.system.test.ts` with Python workers and callers. SEEDS lists the seeds."""

import asyncio
import json
import os
import random
import re
import time
from collections import Counter
from dataclasses import dataclass

import pytest
from ampmesh import Agent, AmpError, Skill
from ampmesh.apps.launch.retiring import retire
from ampmesh.testing import Mesh
from ampmesh.virtual.network import Socket

CALL_COUNT = 60
TIMEOUT_SECONDS = 120
CALL_FRAME = re.compile(r'"type": ?"call(_(reply|item|ack|cancel|probe|status))?"')
MOVED = re.compile(r'"kind": ?"moved"')
VACANCY = re.compile(r'amp:vacancy|"queuedCount"')

report: Skill[str, str] = Skill("report", "Writes a long research report", llm="allow")


@dataclass(frozen=True)
class CallEnd:
    input: str
    outcome: str
    is_durable: bool
    seconds: float


class Scene:
    def __init__(self, mesh: Mesh, seed: int) -> None:
        self.mesh = mesh
        self.random = random.Random(seed)
        self.runs: Counter[str] = Counter()
        self.moved_count = 0
        self.has_crash = False

    def make_worker(self, name: str) -> Agent:
        agent = Agent(name, at_once=1)

        @agent.skill(report)
        async def work(text: str) -> str:
            self.runs[text] += 1
            await asyncio.sleep(float(text.split()[0]))
            return "ok"

        return agent

    def disturb_frames(self, patch: pytest.MonkeyPatch) -> None:
        send = Socket.send
        late: set[asyncio.Task[None]] = set()

        async def send_late(socket: Socket, frame: str) -> None:
            await asyncio.sleep(self.random.uniform(0, 3))
            await send(socket, frame)

        async def disturb(socket: Socket, text: str) -> None:
            for frame in text.split("\x1e"):
                self.moved_count += bool(MOVED.search(frame))
                share = 0.25 if MOVED.search(frame) or VACANCY.search(frame) else 0.05
                chance = self.random.random() if CALL_FRAME.search(frame) else 1
                if chance >= 2 * share:
                    await send(socket, frame)
                elif chance >= share:
                    late.add(asyncio.create_task(send_late(socket, frame)))

        patch.setattr(Socket, "send", disturb)

    async def end_worker(self, worker: Agent, node: int) -> None:
        await asyncio.sleep(self.random.uniform(0, 15))
        match self.random.choice(["leave", "stop", "retire", "crash"]):
            case "leave":
                await worker.stop(timeout=0)
            case "stop":
                await worker.stop(timeout=self.random.uniform(0, 4))
            case "retire":
                await retire(worker)
                await worker.stop()
            case "crash":
                self.has_crash = True
                await self.mesh.crash(node)

    async def add_worker(self) -> None:
        await asyncio.sleep(self.random.uniform(0, 10))
        await self.mesh.start_on(1, self.make_worker("added"))

    async def call(self, caller: Agent, number: int) -> CallEnd:
        await asyncio.sleep(self.random.uniform(0, 15))
        text = f"{4 if self.random.random() < 0.2 else 0.5} {number}"
        patience = self.random.uniform(0, 3) if self.random.random() < 0.15 else None
        is_durable = self.random.random() < 0.2
        started_at = time.monotonic()

        try:
            calling = caller.call(report, text, timeout=TIMEOUT_SECONDS, durable=is_durable)
            outcome = await asyncio.wait_for(calling, patience)
        except AmpError as error:
            outcome = str(error.facts.get("outcome", error))
        except asyncio.TimeoutError:
            outcome = "cancelled"
        return CallEnd(text, outcome, is_durable, time.monotonic() - started_at)


@pytest.mark.parametrize(
    "seed",
    [
        pytest.param(seed, marks=pytest.mark.mesh(nodes=4, seed=seed, timeout=10_000))
        for seed in json.loads(os.environ["SEEDS"])
    ],
)
async def test_seed(mesh: Mesh, monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    scene = Scene(mesh, seed)
    callers = [Agent(f"c{at}") for at in range(4)]
    ending = {node: scene.make_worker(f"w{node}") for node in (2, 3)}
    await asyncio.gather(
        mesh.start_on(0, *callers),
        mesh.start_on(1, scene.make_worker("w0"), scene.make_worker("w1")),
        *(mesh.start_on(node, worker) for node, worker in ending.items()),
    )
    scene.disturb_frames(monkeypatch)
    has_faults = seed % 3 != 0

    calling = asyncio.gather(*(scene.call(callers[at % 4], at) for at in range(CALL_COUNT)))
    if has_faults:
        await asyncio.gather(scene.add_worker(), *(scene.end_worker(one, node) for node, one in ending.items()))
    ends = await calling
    await asyncio.sleep(10)

    # Where workers end, the others may never be idle.
    assert has_faults or scene.moved_count > 0
    assert [text for text, count in scene.runs.items() if count > 1] == []
    assert [one for one in ends if one.outcome == "ok" and not scene.runs[one.input]] == []

    def is_explained(end: CallEnd) -> bool:
        """Only the end of a worker can fail a call, and only that of a whole machine is unnoticed until the deadline."""
        if end.is_durable:
            return has_faults and end.outcome != "not-started"
        return has_faults and end.outcome == "unknown" and (scene.has_crash or end.seconds < TIMEOUT_SECONDS)

    failed = [one for one in ends if one.outcome not in ("ok", "cancelled")]
    assert [one for one in failed if not is_explained(one)] == []
    assert len(failed) < CALL_COUNT / 4
