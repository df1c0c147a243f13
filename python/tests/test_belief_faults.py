"""Beliefs after partitions and crashes. `test/crdt/graph/belief-faults.test.ts` has the same cases."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest
from pydantic import BaseModel

from ampmesh import Agent, AmpError, BeliefChange
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=3, seed=1)
CASES = json.loads((Path(__file__).parents[2] / "test/crdt/graph/repeat-cases.json").read_text(encoding="utf-8"))
ROOMS = [f"room{at}" for at in range(12)]


async def report(mesh: Mesh, value: str) -> None:
    await asyncio.gather(*(mesh.user.graph.set(room, "heat", value) for room in ROOMS))


async def test_a_repeated_report_counts_at_its_time(mesh: Mesh) -> None:
    agents = {name: Agent(name) for name in "abc"}
    await mesh.start(*agents.values())

    async def play(steps: str, subject: str, pause: float) -> None:
        for name, verb, value in map(str.split, steps.split("; ")):
            await asyncio.sleep(pause)
            if verb == "set":
                await agents[name].graph.set(subject, "state", value)
            else:
                await agents[name].graph.claim("A claim", subject=subject, predicate="state", value=value)

    await asyncio.gather(*(play(one["before"], f"case {at}", 2) for at, one in enumerate(CASES)))
    await asyncio.sleep(3)
    await mesh.split([0], [1], [2])
    await asyncio.gather(*(play(one["apart"], f"case {at}", 120) for at, one in enumerate(CASES)))
    await mesh.heal()
    await asyncio.sleep(40)

    beliefs = [await mesh.user.graph.get(f"case {at}", "state") for at in range(len(CASES))]
    assert [one and f"{one.value} {one.status} {len(one.rivals)}" for one in beliefs] == [one["get"] for one in CASES]


async def test_a_gauge_writes_once_a_minute(mesh: Mesh) -> None:
    ids, times = set(), set()
    for _ in range(200):
        ids.add(await mesh.user.graph.set("pump", "state", "on"))
        belief = await mesh.user.graph.get("pump", "state")
        times.add(belief and belief.at)
        await asyncio.sleep(1)
    assert (len(ids), len(times)) == (1, 4)


async def deploy_heater(mesh: Mesh) -> list[tuple[str, Any]]:
    actions: list[tuple[str, Any]] = []

    def make() -> Agent:
        agent = Agent("heater", run_once=["on_belief"])

        @agent.on_belief("heat")
        async def heat(change: BeliefChange) -> None:
            actions.append((change.subject, change.belief and change.belief.value))

        return agent

    await mesh.deploy(make, replicas=[1, 2])
    await report(mesh, "cold")
    await asyncio.sleep(5)
    return actions


async def test_after_a_crash_the_other_replica_hears_the_changes(mesh: Mesh) -> None:
    actions = await deploy_heater(mesh)
    assert len(actions) == len(ROOMS)

    await asyncio.gather(mesh.crash(1), report(mesh, "hot"))
    await asyncio.sleep(120)
    assert dict(actions) == dict.fromkeys(ROOMS, "hot")


async def test_a_replica_that_was_cut_off_acts_on_the_present_values(mesh: Mesh) -> None:
    actions = await deploy_heater(mesh)
    await mesh.split([0, 1], [2])
    await report(mesh, "hot")
    await asyncio.sleep(120)
    assert "cold" in dict(actions).values()

    await mesh.heal()
    await asyncio.sleep(120)
    assert dict(actions) == dict.fromkeys(ROOMS, "hot")

    actions.clear()
    await report(mesh, "warm")
    await asyncio.sleep(10)
    assert len(actions) == len(ROOMS)


async def test_an_integer_stays_a_number_or_is_refused(mesh: Mesh) -> None:
    for value in (2**53, -(10**20), [10**18]):
        await mesh.user.graph.set("order", "id", value)
        belief = await mesh.user.graph.get("order", "id")
        assert belief is not None and belief.value == value

    for value in (2**53 + 1, 10**21, {"id": 1234567890123456789}):
        with pytest.raises(AmpError, match="AMP-1502"):
            await mesh.user.graph.set("order", "id", value)


async def test_a_report_takes_models_inside_lists_and_dicts(mesh: Mesh) -> None:
    class Reading(BaseModel):
        degrees: int

    await mesh.user.graph.set("oven", "state", {"readings": [Reading(degrees=180)]})
    belief = await mesh.user.graph.get("oven", "state")
    assert belief is not None and belief.value == {"readings": [{"degrees": 180}]}


async def test_a_report_takes_the_scalars_of_numpy(mesh: Mesh) -> None:
    numpy = pytest.importorskip("numpy")
    await mesh.user.graph.set("oven", "state", [numpy.bool_(True), numpy.float32(0.5), {"n": numpy.int64(3)}])
    belief = await mesh.user.graph.get("oven", "state")
    assert belief is not None and belief.value == [True, 0.5, {"n": 3}]
