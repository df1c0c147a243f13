"""Beliefs, and writes that outlast a move. `test/crdt/graph/beliefs.test.ts` replays the same cases."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, BeliefChange, Claim, Skill, State
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=3, seed=1)
ROOT = Path(__file__).parents[2]


async def play_case(mesh: Mesh, agents: dict[str, Agent], steps: str, subject: str) -> tuple[str, str, str]:
    ids: dict[str, str] = {}
    for step in steps.split("; "):
        name, verb, *words = step.split()
        if name == "wait":
            await asyncio.sleep(int(verb))
        elif verb == "set":
            expires_in = int(words[1]) if words[1:] else None
            ids[name] = await agents[name].graph.set(subject, "state", words[0], expires_in=expires_in)
        elif verb == "claim":
            ids[name] = await agents[name].graph.claim(words[0], subject=subject, predicate="state", value=words[0])
        elif verb == "retract":
            await agents[name].graph.retract(ids[name])
        else:
            await agents[name].graph.attest(ids[words[0]], verb)
        await asyncio.sleep(2)

    if (belief := await mesh.user.graph.get(subject, "state")) is None:
        return steps, "", ""
    rivals = ",".join(one.value for one in belief.rivals)
    return steps, f"{belief.value} {belief.status} {len(belief.agents)} {belief.against}", rivals


async def test_each_case_gives_its_belief(mesh: Mesh) -> None:
    cases = json.loads((ROOT / "test/crdt/graph/belief-cases.json").read_text(encoding="utf-8"))
    agents = {name: Agent(name) for name in "abcd"}
    await mesh.start(*agents.values())

    found = await asyncio.gather(*(play_case(mesh, agents, one["steps"], f"case {at}") for at, one in enumerate(cases)))
    assert found == [(one["steps"], one["get"], one.get("rivals", "")) for one in cases]


async def test_overlapping_claims_replace_each_other_in_order(mesh: Mesh) -> None:
    graph = mesh.user.graph
    await asyncio.gather(*(graph.claim("It", subject="db", predicate="state", value=value) for value in (1, 2, 3)))
    assert [one.value for one in await graph.query()] == [3]


async def test_values_compare_as_json(mesh: Mesh) -> None:
    graph = mesh.user.graph
    ids = [await graph.set("db", "state", value) for value in (1, 1.0, True, None, (1, 2), [1, 2])]
    assert [ids.index(one) for one in ids] == [0, 0, 2, 3, 4, 4]

    for subject, value in (("", 1), ("db", {1, 2}), ("db", float("nan"))):
        with pytest.raises(AmpError) as raised:
            await graph.set(subject, "state", value)
        assert raised.value.code == "AMP-1502"


async def test_one_replica_hears_each_change_and_a_late_verdict_is_dropped(mesh: Mesh) -> None:
    heard: list[Any] = []

    def make_watcher() -> Agent:
        watcher = Agent("watcher", run_once=["on_belief"])

        @watcher.on_belief("state")
        async def check(change: BeliefChange) -> None:
            if change.belief is not None:
                await asyncio.sleep(8)
                await watcher.graph.attest(change.belief.claim.id, "support")
            heard.append(change.belief and change.belief.value)

        return watcher

    await mesh.deploy(make_watcher)
    await mesh.user.graph.set("db", "state", "up", expires_in=3)
    await asyncio.sleep(20)
    assert heard == ["up", None]


async def test_traces_and_reports_outlast_a_move(mesh: Mesh, caplog: pytest.LogCaptureFixture) -> None:
    rover = Agent("rover", failover=True)
    await mesh.start_on(1, rover)

    async def write(value: str) -> None:
        await rover.traces.deposit("dock", amount=10, half_life=2_000_000)
        await rover.graph.set("db", "state", value)

    await write("up")
    await asyncio.sleep(2)
    await mesh.split([1], [0, 2])
    await write("down")
    await mesh.kill(1)
    await asyncio.sleep(5)
    await write("up")
    await mesh.heal()
    await mesh.restart(1)
    await asyncio.sleep(30)

    assert [round(one.amount) for one in await mesh.user.traces.sense("dock")] == [30]
    assert [one.value for one in await mesh.user.graph.query()] == ["up"]

    for node in (0, 2):
        checker = Agent(f"checker{node}")
        checker.on_claim(lambda _: "support")
        await mesh.start_on(node, checker)
    await write("slow")
    await asyncio.sleep(5)
    assert "rover has moved" in caplog.text


async def test_a_durable_run_replays_the_belief_that_it_has_read(mesh: Mesh) -> None:
    look: Skill[str, str] = Skill("look", "Reads a value", state=State("desk"))
    desk = Agent("desk")
    seen: list[Any] = []

    @desk.skill(look)
    async def read(_: str) -> str:
        belief = await desk.graph.get("db", "state")
        assert belief is not None
        assert isinstance(belief.claim, Claim)
        seen.append(belief.value)
        await desk.graph.set("db", "state", "read")
        if len(seen) == 1:
            await asyncio.sleep(1000)
        return json.dumps(belief.value)

    await mesh.start_on(1, desk)
    await mesh.user.graph.set("db", "state", {"load": [1, 2]})
    await asyncio.sleep(2)
    result = asyncio.ensure_future(mesh.user.call(look, "", key="one", timeout=500))
    await mesh.until(lambda: seen)
    await asyncio.sleep(5)

    await desk.stop(timeout=1)
    await mesh.start_on(1, desk)
    assert await result == '{"load": [1, 2]}'
    assert seen == [{"load": [1, 2]}] * 2
