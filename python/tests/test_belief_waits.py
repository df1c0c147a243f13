"""`graph.get` with `wait_for`. `test/crdt/graph/belief-waits.test.ts` has the same cases."""

import asyncio
import time

import pytest

from ampmesh import Agent, AmpError
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=3, seed=1)


async def test_a_wait_ends_with_the_first_claim_or_with_its_confirmation(mesh: Mesh) -> None:
    await mesh.start(*(reporters := [Agent(name) for name in "abc"]))
    for_value = asyncio.create_task(mesh.user.graph.get("db", "state", wait_for="value"))
    for_fact = asyncio.create_task(mesh.user.graph.get("db", "state", wait_for="fact"))
    await reporters[0].graph.set("db", "size", 1)
    await asyncio.sleep(5)
    assert not for_value.done()

    await reporters[0].graph.set("db", "state", "up")
    await asyncio.sleep(2)
    assert (for_value.result().status, for_fact.done()) == ("hypothesis", False)

    for reporter in reporters[1:]:
        await reporter.graph.set("db", "state", "up")
    await asyncio.sleep(2)
    assert for_fact.result().status == "fact"


async def test_a_wait_fails_at_its_timeout_and_names_the_status(mesh: Mesh) -> None:
    graph = mesh.user.graph
    await graph.set("db", "state", "up")
    started_at = time.monotonic()
    with pytest.raises(AmpError, match="AMP-1505") as raised:
        await graph.get("db", "state", wait_for="fact", timeout=3)
    assert (raised.value.facts["status"], round(time.monotonic() - started_at)) == ("hypothesis", 3)

    for options in ({"timeout": 1}, {"wait_for": "truth"}, {"wait_for": "fact", "timeout": 0}):
        with pytest.raises(AmpError, match="AMP-1502"):
            await graph.get("db", "state", **options)


async def test_a_hundred_waits_all_end(mesh: Mesh) -> None:
    await mesh.start(reader := Agent("reader"))
    beliefs = asyncio.gather(*(reader.graph.get("run", f"note {at}", wait_for="value") for at in range(100)))
    await asyncio.sleep(1)
    for at in range(100):
        await mesh.user.graph.set("run", f"note {at}", at)
    assert [belief.value for belief in await beliefs] == list(range(100))
