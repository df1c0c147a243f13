"""A broadcast and a call for bids wait for a crowd whose replies keep arriving."""

import asyncio

import pytest

from ampmesh import Agent, Offer, Skill
from ampmesh.testing import Mesh

shout = Skill("shout", "Converts a sentence to capital letters")
CROWD = 24


def make_worker(number: int) -> Agent:
    """The last worker is the best, and replies after 3.5 s."""
    agent = Agent(f"worker{number}")
    agent.skill(shout)(lambda text: text.upper())

    async def bid(_: object) -> float:
        await asyncio.sleep(0.15 * number)
        return (number + 1) / CROWD

    async def offer(asked: object) -> Offer:
        return Offer("I shout", await bid(asked))

    agent.on_bid(bid)
    agent.on_broadcast(offer)
    return agent


async def test_late_members_of_a_crowd_count(mesh: Mesh, caplog: pytest.LogCaptureFixture) -> None:
    await mesh.start(*map(make_worker, range(CROWD)))

    assert len(await mesh.user.broadcast(shout.description)) == CROWD
    team = await mesh.user.form_coalition("Shout", {"loud": shout.with_input("a")})
    assert team.workers == {"loud": f"worker{CROWD - 1}"}
    assert "in time" not in caplog.text

    offers = await mesh.user.broadcast(shout.description, wait=2)
    assert f"{CROWD - len(offers)} fitting agents made no offer in time" in caplog.text
