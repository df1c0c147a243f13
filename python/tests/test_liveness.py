"""Lost machines and sick workers, on the nodes of the fixture `mesh`."""

import asyncio
import signal
from collections.abc import Mapping
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Liveness, RecordBatch, Skill
from ampmesh.testing import Mesh

weigh: Skill[Any, Any] = Skill("weigh", "Weighs a parcel")


def make_scale(name: str, is_broken: bool = False) -> Agent:
    agent = Agent(name)

    @agent.skill(weigh)
    def handle(_: str) -> str:
        if is_broken:
            raise RuntimeError("The key has expired")
        return name

    return agent


async def test_calls_avoid_a_failing_replica(mesh: Mesh) -> None:
    await mesh.start(make_scale("broken", True), make_scale("good"))

    ends = [(await asyncio.gather(mesh.user.call(weigh, ""), return_exceptions=True))[0] for _ in range(20)]
    assert ends.count("good") >= 17


@pytest.mark.mesh(nodes=2)
async def test_a_frozen_machine_is_reported_and_named(mesh: Mesh) -> None:
    scale = make_scale("scale")
    await mesh.start_on(1, scale)
    events: list[Liveness] = []
    await mesh.user.watch_liveness([scale.did], events.append)

    mesh._processes[1].send_signal(signal.SIGSTOP)
    try:
        with pytest.raises(AmpError) as silent:
            await mesh.user.call(weigh, "", silence=1)
        with pytest.raises(AmpError) as own:
            await scale.call(Skill("other", "Does other work"), "", timeout=0.5)
    finally:
        mesh._processes[1].send_signal(signal.SIGCONT)

    assert events[-1].verdict != "alive"
    assert (silent.value.facts["outcome"], silent.value.facts["machine"]) == ("not-started", events[-1].machine)
    assert own.value.facts["kind"] == "node-unreachable"
    await mesh.until(lambda: events[-1].verdict == "alive")


@pytest.mark.mesh(nodes=3)
async def test_a_follower_continues_without_the_keepers(mesh: Mesh, caplog: pytest.LogCaptureFixture) -> None:
    class Watcher(Agent):
        async def _post_to_sources(self, operation: str, request: Mapping[str, Any]) -> dict[str, Any]:
            line = int(request["cursor"] or 0)
            return {"records": [{"line": line}], "cursor": str(line + 1), "hasMore": False, "coverage": {"gaps": []}}

    watcher = Watcher("watcher")
    lines: list[int] = []

    @watcher.on_record("all")
    def handle(batch: RecordBatch) -> None:
        lines.extend(record["line"] for record in batch.records)

    await mesh.start_on(0, watcher)
    await mesh.until(lambda: len(lines) > 5, 60)
    await mesh.kill(1)
    await mesh.kill(2)

    await mesh.until(lambda: "without the keepers" in caplog.text, 60)
    count = len(lines)
    await mesh.until(lambda: len(lines) > count + 2)
    assert sorted(set(lines)) == list(range(lines[-1] + 1))
