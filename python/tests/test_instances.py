"""The instances of one agent: how they find each other, and how a vote or a broadcast treats them."""

import asyncio
import time
from collections.abc import Callable
from typing import Any
from unittest.mock import Mock, patch

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh.connection.instances import PROOF_CAPABILITY, is_retiring, list_other_instances
from ampmesh.connection.liveness import Liveness
from ampmesh.decisions.vote_machines import spread_voters
from ampmesh.define.directory import Peer
from ampmesh.protocol.wire import Message
from ampmesh.work.broadcasts import await_receivers, list_receivers


def make_instance(did: str, identity: str, **more: object) -> Message:
    return {"did": did, "name": did, "identity": identity, "isOnline": True, "capabilities": ["count"], **more}


def connect_with(agents: list[Message], knows_all: bool = True) -> Mock:
    def answer(**message: Any) -> Message:
        wanted = message.get("filter", {}).get("agents")
        items = [one for one in agents if wanted is None or {one["did"], one["identity"]} & set(wanted)]
        return {"items": items, "explain": {"knowsAll": knows_all}}

    connection = make_connection()
    connection.request.side_effect = answer
    return connection


OWN = make_instance("did:key:own", "team")
AGENTS = [OWN, make_instance("a", "team"), make_instance("b", "team", isOnline=False), make_instance("c", "rival")]


@pytest.mark.parametrize(
    ("names", "retires"), [([PROOF_CAPABILITY], True), ([PROOF_CAPABILITY, "a"], False), ([], False)]
)
def test_an_instance_retires_when_only_its_proof_is_left(names: list[str], retires: bool) -> None:
    assert is_retiring(Mock(capabilities=[{"capability": name} for name in names])) == retires


@pytest.mark.parametrize(("seconds", "dids"), [(0.4, ["a"]), (0.5, ["a", "new"])])
@with_fake_clock
async def test_the_other_online_instances_are_listed_again_after_500_ms(seconds: float, dids: list[str]) -> None:
    agents = [*AGENTS]
    connection = connect_with(agents)
    connection.capabilities = [{"capability": "count"}, {"capability": PROOF_CAPABILITY}]
    assert await list_other_instances(connection) == ["a"]

    agents.append(make_instance("new", "team"))
    await asyncio.sleep(seconds)
    assert await list_other_instances(connection) == dids


@pytest.mark.parametrize(("knows_all", "receivers"), [(True, {"a": "team", "c": "rival"}), (False, {})])
@with_fake_clock
async def test_a_broadcast_expects_the_online_agents_of_its_environment(knows_all: bool, receivers: Message) -> None:
    agents = [*AGENTS, make_instance("d", "other", name="d~staging")]
    assert await list_receivers(connect_with(agents, knows_all)) == receivers


@pytest.mark.parametrize(
    ("identity", "event", "ends_at"),
    [
        pytest.param("team", Liveness("b", "alive", False), 1, id="an instance has left"),
        pytest.param("team", Liveness("b", "suspect", True), 5, id="an instance is only suspect"),
        pytest.param("rival", Liveness("b", "alive", False), 5, id="the only instance has left"),
        pytest.param("rival", Liveness("b", "lost", True), 1, id="the only instance is lost"),
    ],
)
@with_fake_clock
async def test_a_broadcast_waits_for_each_receiver_that_may_still_offer(
    identity: str, event: Liveness, ends_at: int
) -> None:
    def watch(connection: Mock, _: list[str], listener: Callable[[Liveness], None]) -> Callable[[], None]:
        return connection.loop.call_later(1, listener, event).cancel

    offer = {"type": "capability_match", "from": "a"}
    inbox: asyncio.Queue[Message] = asyncio.Queue()
    inbox.put_nowait(offer)

    with patch("ampmesh.work.broadcasts.watch_after", watch):
        await await_receivers(make_connection(), inbox, {"a": "team", "b": identity}, lambda: 5)
    assert (time.monotonic(), inbox.get_nowait(), inbox.empty()) == (ends_at, offer, True)


@pytest.mark.parametrize(
    ("other", "ref", "chosen"),
    [
        ({}, "ada", "ada-2"),
        ({}, "ada-1", "ada-1"),
        ({"isOnline": False}, "ada", "ada-1"),
        ({"verdict": "suspect"}, "ada", "ada-1"),
    ],
)
@with_fake_clock
async def test_a_voter_avoids_a_shared_machine_if_it_has_a_healthy_instance_and_none_is_named(
    other: Message, ref: str, chosen: str
) -> None:
    agents = [
        make_instance("ada-1", "ada", node="shared"),
        make_instance("ada-2", "ada", node="spare", **other),
        make_instance("bo-1", "bo", node="shared"),
    ]
    voters = [Peer("ada-1", "ada-1", identity="ada"), Peer("bo-1", "bo-1", identity="bo")]

    spread = await spread_voters(connect_with(agents), voters, [ref, "bo"])
    assert [(one.did, one.name) for one in spread] == [(chosen, chosen), ("bo-1", "bo-1")]
