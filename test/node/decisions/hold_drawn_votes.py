"""Holds the votes of scenes.json with Python agents, as paper.system.test.ts does. Results go to SEED.json."""

import asyncio
import json
import time
from pathlib import Path
from typing import Any

import pytest
from ampmesh import Agent, AmpError, Ballot
from ampmesh.testing import Mesh

Data = dict[str, Any]
SCENES = [
    pytest.param(one, id=str(one["seed"]), marks=pytest.mark.mesh(nodes=one["machineCount"], seed=one["seed"]))
    for one in json.loads(Path("scenes.json").read_text())
]


async def start_voter(mesh: Mesh, scene: Data, position: int, seen: list[Data]) -> str:
    name: str = scene["agents"][position]["name"]
    machines = scene["agents"][position]["machines"]
    upcoming = iter(machines)

    def make() -> Agent:
        agent = Agent(name)
        machine = next(upcoming)

        @agent.on_ballot
        async def choose(ballot: Ballot) -> Any:
            if ballot.question == "Earlier":
                return "b"

            voter = scene["votes"][int(ballot.question)]["voters"][position]
            own = seen[int(ballot.question)]
            seconds = voter["atMs"] / 1000
            if ballot.rule == "tie":
                own["tieMachine"] = machine
                await asyncio.sleep(seconds / 2 if voter["atMs"] < scene["deadlineMs"] else 0)
                return ballot.options[0]

            own["asked"].setdefault(name, []).append(machine)
            await asyncio.sleep(own["startedAt"] + seconds - time.time())
            return voter["choice"]

        return agent

    if len(machines) > 1:
        await mesh.deploy(make, replicas=machines)
        return name

    single = make()
    await mesh.start_on(machines[0], single)
    return single.did


async def lose_machine(mesh: Mesh, loss: Data) -> None:
    if loss:
        await asyncio.sleep(loss["atMs"] / 1000)
        await getattr(mesh, loss["kind"])(loss["machine"])


@pytest.mark.parametrize("scene", SCENES)
async def test_votes(mesh: Mesh, scene: Data) -> None:
    seen: list[Data] = [{"asked": {}} for _ in scene["votes"]]
    await mesh.start(*(Agent(f"witness{at}") for at in range(scene["machineCount"])))
    voters = [await start_voter(mesh, scene, at, seen) for at in range(len(scene["agents"]))]
    for rule in scene["earlierRules"]:
        await mesh.user.decide("Earlier", ["a", "b"], voters=voters, rule=rule)

    async def decide(at: int, vote: Data) -> Data:
        seen[at]["startedAt"] = time.time()
        try:
            result = await mesh.user.decide(
                str(at),
                vote["options"],
                voters=voters,
                rule=vote["rule"],
                tie_break=vote["tieBreak"],
                machines_min=vote["machinesMin"],
                timeout=scene["timeoutMs"] / 1000 if "timeoutMs" in scene else None,
            )
        except AmpError as error:
            if "absent" not in error.facts:
                raise
            return {**seen[at], "outcome": "undecided", "reason": "not-held", "ballots": {}}
        return {**seen[at], "outcome": result.outcome, "reason": result.reason, "ballots": result.ballots}

    loss = scene.get("loss", {})
    losing = asyncio.ensure_future(lose_machine(mesh, loss))
    await asyncio.sleep(-loss.get("atMs", 0) / 1000)

    results = await asyncio.gather(*(decide(at, vote) for at, vote in enumerate(scene["votes"])))
    Path(f"{scene['seed']}.json").write_text(json.dumps(results))
    await losing


@pytest.mark.mesh(nodes=2, seed=1)
async def test_repeated_votes_have_no_space_and_ask_again(mesh: Mesh) -> None:
    choices = ["yes", "no", "yes", "no"]
    upcoming = iter(choices)
    voter = Agent("voter")
    voter.on_ballot(lambda _: next(upcoming))
    await mesh.start_on(1, voter)

    results = [await mesh.user.decide("Go?", ["yes", "no"], voters=["voter"]) for _ in choices]
    assert [one.outcome for one in results] == choices
    assert all(one.certificate["decision"]["space"] == one.certificate["decision"]["id"] for one in results)
