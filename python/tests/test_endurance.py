"""Claims that expire, and a watcher that has seen more claims than it remembers."""

import asyncio

import pytest

from ampmesh import Agent, AmpError, Claim
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1)


async def test_a_claim_expires_unless_it_is_made_again(mesh: Mesh) -> None:
    graph = mesh.user.graph
    for _ in range(2):
        await graph.claim("Ida is on call", subject="duty", predicate="person", value="Ida", expires_in=10)
        await asyncio.sleep(8)
    assert len(await graph.query()) == 1

    await asyncio.sleep(3)
    assert await graph.query() == []
    with pytest.raises(AmpError):
        await graph.claim("Never", expires_in=0)


async def test_a_watcher_gets_exactly_the_claims_that_it_missed(mesh: Mesh, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("ampmesh.graph.graph.REMEMBERED_MAX", 1020)
    watcher = Agent("watcher", failover=True)
    heard: list[str] = []

    @watcher.on_claim
    async def hear(claim: Claim) -> None:
        heard.append(claim.text)

    await mesh.start_on(1, watcher)
    for _ in range(21):
        await asyncio.gather(*(mesh.user.graph.claim("old") for _ in range(50)))
    await mesh.until(lambda: len(heard) == 1050)

    # The watcher's node never gets these claims, so only the catch-up at the other node can report them.
    heard.clear()
    await mesh.split([0], [1])
    for _ in range(20):
        await mesh.user.graph.claim("missed")
    await mesh.kill(1)
    await asyncio.sleep(30)
    assert heard == ["missed"] * 20
