"""Repeated claims and reports, in virtual time. docs/reference/graph.md has the rules."""

import asyncio
import time
from functools import partial

import pytest

from ampmesh import Agent
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=1, seed=1)


async def test_a_repeat_is_a_new_claim_unless_both_are_lasting(mesh: Mesh) -> None:
    graph = mesh.user.graph
    for write in (graph.set, partial(graph.claim, "It is up")):
        report = partial(write, subject="db", predicate="state", value="up")
        ids = [await report(expires_in=seconds) for seconds in (10, 10, None, None, 10)]
        assert [ids.index(one) for one in ids] == [0, 1, 2, 2, 4]

        await asyncio.sleep(9)
        assert [one.id for one in await graph.query()] == ids[-1:]
        await asyncio.sleep(6)
        assert await graph.get("db", "state") is None


async def test_a_belief_dates_its_values_in_seconds_and_a_repeat_ends_its_rival(mesh: Mesh) -> None:
    graph = mesh.user.graph
    await mesh.start(other := Agent("other"))
    set_at = time.time()
    first = await graph.set("db", "state", "up")
    await asyncio.sleep(10)
    await other.graph.claim("It is down", subject="db", predicate="state", value="down")

    belief = await graph.get("db", "state")
    assert {one.value: round(one.at - set_at) for one in (belief, *belief.rivals)} == {"up": 0, "down": 10}

    assert await graph.set("db", "state", "up", text="It is back") != first
    belief = await graph.get("db", "state")
    assert (belief.value, belief.claim.text, belief.rivals) == ("up", "It is back", [])
