"""When the winner of a part with a key is replaced."""

import asyncio
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh import Skill
from ampmesh.connection.liveness import LOST_SECONDS
from ampmesh.define.auction.keyed_parts import CHECK_SECONDS, KeyedParts
from ampmesh.define.auction.part_records import KeyedAward
from ampmesh.define.directory import Replica
from ampmesh.protocol.auction.machine import OpenPart
from ampmesh.protocol.wire import Message

PART = OpenPart("text", Skill("draft", "Drafts a text"), "", "task")
HEALTHY = Replica("did:bo", "bo", {})
SUSPECT = Replica("did:cy", "cy", {}, listed={"verdict": "suspect"})


@pytest.mark.parametrize(
    ("winner", "auctions"),
    [
        pytest.param({"isOnline": True}, [], id="a healthy winner stays"),
        pytest.param({"isOnline": False}, [[HEALTHY]], id="one that has left is replaced"),
        pytest.param({"isOnline": True, "verdict": "lost"}, [[HEALTHY]], id="one on a lost machine is replaced"),
    ],
)
@with_fake_clock
async def test_only_healthy_agents_bid_for_a_lost_winners_part(winner: Message, auctions: list[object]) -> None:
    hold_auction = AsyncMock()
    records = Mock(awards={"text": KeyedAward(1, "did:ada", "ada")})
    parts = KeyedParts(Mock(connection=make_connection()), Mock(), records, (), hold_auction)
    directory = {
        "list_agents": AsyncMock(return_value=[winner]),
        "list_known_replicas": AsyncMock(return_value=[HEALTHY, SUSPECT]),
    }

    with (
        patch.object(parts, "_open_call", AsyncMock(return_value=Mock(run=asyncio.Future))),
        patch.multiple("ampmesh.define.auction.keyed_parts", **directory),
    ):
        await asyncio.wait([asyncio.ensure_future(parts.resume(PART))], timeout=LOST_SECONDS + CHECK_SECONDS + 1)
    assert [one.args[1] for one in hold_auction.call_args_list] == auctions
