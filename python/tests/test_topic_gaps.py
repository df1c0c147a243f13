"""A subscriber learns how many messages it has missed."""

import asyncio

import pytest

from ampmesh import Agent, Topic, TopicGap
from ampmesh.testing import Mesh

ticks = Topic("ticks")


@pytest.mark.mesh(nodes=2, seed=1)
async def test_received_plus_reported_equals_published_since_the_subscription(mesh: Mesh) -> None:
    async def publish(count: int) -> None:
        for number in range(count):
            await mesh.user.publish(ticks, str(number))
        await asyncio.sleep(20)

    received: list[str] = []
    gaps: list[TopicGap] = []
    reader = Agent("reader")
    reader.on_topic(ticks)(received.append)
    reader.on_gap(gaps.append)

    await publish(3)
    await mesh.start_on(1, reader)
    await publish(5)
    assert (len(received), gaps) == (5, [])

    await mesh.split([0], [1])
    await publish(7)
    await mesh.heal()
    await asyncio.sleep(120)
    assert (len(received), gaps) == (5, [TopicGap("ticks", mesh.user.did, 7)])
