"""Work ends or moves with its requester, as in test/node/liveness/requesters.test.ts."""

import asyncio
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh import Agent, AmpError, Skill
from ampmesh.connection.liveness import repeat_if_node_lost
from ampmesh.protocol.wire import now_ms
from ampmesh.queue.queues import Attempt
from ampmesh.testing import Mesh

read: Skill[Any, Any] = Skill("read", "Reads a meter", read_only=True)


async def answer_after(seconds: float, answer: str) -> str:
    await asyncio.sleep(seconds)
    return answer


@pytest.mark.mesh(nodes=3, seed=1)
@pytest.mark.parametrize("has_space", [False, True])
async def test_a_vote_outlives_the_node_of_its_requester(
    mesh: Mesh, has_space: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    if has_space:
        monkeypatch.setattr("ampmesh.agent.DIRECT_VOTES_FEATURE", "none")

    async def vote(_: object) -> str:
        return await answer_after(15, "keep")

    def make_agent(name: str) -> Agent:
        agent = Agent(name)
        agent.on_ballot(vote)
        return agent

    for node, name in enumerate(["ada", "bo"]):
        await mesh.start_on(node, make_agent(name))
    await mesh.start_on(2, chair := Agent("chair", failover=True))

    voting = asyncio.ensure_future(chair.decide("Keep it?", ["keep", "revert"], voters=["ada", "bo"], timeout=30))
    await asyncio.sleep(1)
    await mesh.kill(2)
    decision = await voting
    assert (decision.outcome, decision.missing) == ("keep", [])


@pytest.mark.mesh(nodes=2, seed=1)
async def test_a_cancelled_part_does_not_count_against_its_worker(mesh: Mesh) -> None:
    def make_bidder(name: str, confidence: float) -> Agent:
        agent = Agent(name)
        agent.on_bid(lambda _: confidence)

        @agent.skill(read)
        async def handle(text: str) -> str:
            return await answer_after(50 if text == "long" else 0.2, name)

        return agent

    async def form(text: str) -> Any:
        return (await mesh.user.form_coalition("Read", {"one": read.with_input(text)})).results["one"]

    await mesh.start(make_bidder("best", 0.9), make_bidder("second", 0.5))
    for _ in range(3):
        await form("short")
    with pytest.raises(TimeoutError):
        await asyncio.wait_for(form("long"), 8)
    await asyncio.sleep(2)
    assert await form("short") == "best"


@pytest.mark.parametrize(
    ("age_ms", "claimed", "renewals"),
    [(1000, {"waitedMs": 0}, 0), (9000, {"waitedMs": 8000}, 0), (9000, {"waitedMs": 1000}, 1), (0, {}, 1)],
)
@with_fake_clock
async def test_a_lease_that_may_have_ended_is_renewed_first(age_ms: int, claimed: Any, renewals: int) -> None:
    queue = Mock(_call=AsyncMock(return_value=[{"id": "call"}]))
    attempt = Attempt(queue, {"id": "call", "fencing": 1, "leaseMs": 5000, **claimed}, now_ms() - age_ms)

    for _ in range(2):
        await attempt.confirm_lease()
    assert queue._call.call_count == renewals


@with_fake_clock
async def test_no_step_starts_after_a_refused_renewal() -> None:
    queue = Mock(_call=AsyncMock(return_value=[{"id": "call", "refused": "lost"}]))
    attempt = Attempt(queue, {"id": "call", "fencing": 1, "leaseMs": 5000, "waitedMs": 0}, now_ms() - 8000)

    with pytest.raises(asyncio.CancelledError):
        await attempt.confirm_lease()


@with_fake_clock
async def test_a_request_to_sources_is_repeated_only_if_the_node_was_lost() -> None:
    connection = make_connection()
    send = AsyncMock(side_effect=[AmpError("AMP-1503", "No node answers."), {"rows": []}] * 2)

    connection.is_up = False
    assert await repeat_if_node_lost(connection, send) == {"rows": []}
    connection.is_up = True
    with raises_code("AMP-1503"):
        await repeat_if_node_lost(connection, send)
