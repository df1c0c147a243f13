"""Plays the drawn programs of the file `ROWS` with Python agents, under pytest. `start-program.ts` is its twin."""

import asyncio
import json
import logging
import os
from pathlib import Path
from typing import Any

import pytest
from history import History
from interpreter import AGENT_COUNT, SKILLS, Failed, Interpreter, evaluate
from request_steps import WHO

from ampmesh import Agent, Task
from ampmesh.define.keyed import texts
from ampmesh.testing import Mesh
from ampmesh.testing.replicas import Deployment

ROWS_FILE = Path(os.environ["ROWS"])
NODE_COUNT = 5
JOBS_SECONDS_MAX = 1300
# Longer than an unwanted reply may go on, or a thinker may wait for a lost budget.
LEFTOVER_SECONDS_MAX = 320


class Player:
    def __init__(self, mesh: Mesh, program: dict[str, Any]) -> None:
        self.history = History(program)
        self._mesh = mesh
        self._interpreter = Interpreter(self.history)
        self._running: dict[int, Agent | Deployment] = {}
        mesh.llm = self._interpreter.answer

    async def play(self) -> None:
        history, program = self.history, self.history.program
        await asyncio.gather(self._start_records(), *map(self._start, range(AGENT_COUNT)))

        playing = asyncio.gather(*map(self._run_job, program["jobs"]), *map(self._inject, program["faults"]))
        await asyncio.wait_for(playing, JOBS_SECONDS_MAX)
        await asyncio.sleep(40 if any(one["kind"] != "upgrade" for one in program["faults"]) else 3)

        for _ in range(0, LEFTOVER_SECONDS_MAX, 3):
            frames = [one.frame for one in history.actions if "endedAt" not in one.facts]
            if all(one.life.is_stopped or one.is_suspended for one in frames):
                break
            await asyncio.sleep(3)

    async def _start_records(self) -> None:
        records = Agent("records")

        @records.skill(WHO, users_from=[self._mesh.user._connection.node_did])
        async def name(_: str, task: Task) -> str:
            return str(task.user)

        await self._mesh.start_on(0, records)

    async def _start(self, at: int) -> None:
        if isinstance(nodes := self.history.program["agents"][at]["nodes"], int):
            self._running[at] = agent = self._interpreter.define(at)
            await self._mesh.start_on(nodes, agent)
        else:
            self._running[at] = await self._mesh.deploy(lambda: self._interpreter.define(at), replicas=nodes)

    async def _run_job(self, job: dict[str, Any]) -> None:
        await asyncio.sleep(job["atMs"] / 1000)
        try:
            if (value := await self._interpreter.run_job(self._mesh.user, job["body"])) != evaluate(job["body"]):
                self.history.breach("wrong value", f"{value} for {evaluate(job['body'])}")
        except Failed as error:
            assert error.culprit is not None
            self.history.culprits.append(error.culprit)

    async def _inject(self, fault: dict[str, Any]) -> None:
        mesh, kind, node = self._mesh, fault["kind"], fault["node"]
        await asyncio.sleep(fault["atMs"] / 1000)
        if kind == "upgrade":
            target = int(fault["agent"][1:])
            assert isinstance(deployment := self._running[target], Deployment)
            return await deployment.upgrade(lambda: self._interpreter.define(target))

        others = [one for one in range(NODE_COUNT) if one != node]
        beginning = mesh.cut([node], others) if kind == "cut" else getattr(mesh, kind)(node)
        await asyncio.gather(beginning, asyncio.sleep(fault["forMs"] / 1000))
        await (mesh.heal() if kind == "cut" else mesh.thaw(node) if kind == "freeze" else mesh.restart(node))

    async def check_places(self) -> None:
        """At the end, every place is free."""
        probes = [
            self._mesh.user.call(SKILLS["act"], "", to=replica.did, timeout=0.95)
            for at, one in self._running.items()
            for replica in (one.replicas if isinstance(one, Deployment) else [one])
            for _ in range(self.history.program["agents"][at]["concurrency"])
        ]
        for end in await asyncio.gather(*probes, return_exceptions=True):
            if isinstance(end, Exception):
                self.history.breach("a slot stays taken", end)

    async def check_effects(self) -> None:
        """Whatever was confirmed has taken effect, and no call with a key twice."""
        history, user = self.history, self._mesh.user
        done = [one for one in history.actions if "endedAt" in one.facts and "error" not in one.facts]

        for key in sorted({one.facts["key"] for one in history.actions if "key" in one.facts}):
            ids = (await user.call(SKILLS["keep"], "", key=key)).split(",")
            lost = [one.id for one in done if one.facts.get("key") == key and one.id not in ids]
            if lost or len(set(ids)) < len(ids):
                history.breach("state", f"{ids} lacks {lost}")

        claims = [one.text for one in await user.graph.query(limit=1000)]
        for action in done:
            if action.step["op"] == "claim" and f"Claim {action.id}" not in claims:
                history.breach("a claim is lost", action.id)


def to_case(row: dict[str, Any]) -> Any:
    mark = pytest.mark.mesh(nodes=NODE_COUNT, seed=row["program"]["seed"], timeout=100_000)
    return pytest.param(row, id=str(row["program"]["seed"]), marks=mark)


@pytest.mark.parametrize("row", [to_case(row) for row in json.loads(ROWS_FILE.read_text())])
async def test_program(mesh: Mesh, caplog: pytest.LogCaptureFixture, row: dict[str, Any]) -> None:
    texts._warned.clear()
    player = Player(mesh, row["program"])
    await player.play()

    played = player.history.describe()
    await player.check_places()
    await player.check_effects()
    played["warnings"] = [one.getMessage() for one in caplog.records if one.levelno == logging.WARNING]
    ROWS_FILE.with_name(f"{row['index']}.json").write_text(json.dumps(played))
