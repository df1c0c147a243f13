"""The calls that carry a part with a key to its first winner and to a later one."""

import asyncio
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh import Skill
from ampmesh.define.auction.keyed_parts import KeyedParts
from ampmesh.define.auction.part_records import PartRecords
from ampmesh.define.directory import Replica
from ampmesh.define.keyed.keyed import KeyOptions
from ampmesh.protocol.auction.machine import OpenPart
from ampmesh.protocol.origin import Origin
from ampmesh.protocol.request_terms import RequestTerms
from ampmesh.protocol.wire import Message

PART = OpenPart("text", Skill("draft", "Drafts a text"), "", "task", state_key="guide")
ADA = Replica("did:ada-1", "ada-1", {}, listed={"identity": "did:ada"})
ADAS_TWIN = Replica("did:ada-2", "ada-2", {}, listed={"identity": "did:ada"})
BO = Replica("did:bo", "bo", {})


@pytest.mark.parametrize(
    ("second", "is_open", "winners"),
    [
        pytest.param(BO, True, ["did:ada", "did:bo"], id="another agent starts afresh"),
        pytest.param(BO, False, ["did:ada"], id="a call that has ended is not replaced"),
        pytest.param(ADAS_TWIN, True, ["did:ada"], id="another instance of the winner continues its call"),
    ],
)
@with_fake_clock
async def test_a_part_that_is_awarded_twice_has_one_result(second: Replica, is_open: bool, winners: list[str]) -> None:
    started: list[KeyOptions] = []

    def open_call(*given: Any) -> Mock:
        options = given[-1]

        async def run() -> Message:
            started.append(options)
            return await asyncio.sleep(1, {"name": options.winner, "value": "A text"})

        return Mock(run=run, is_open=AsyncMock(return_value=is_open))

    records = PartRecords(None, Mock(), None)
    auction = Mock(origin=Origin(), terms=RequestTerms(), connection=make_connection(), head={})
    parts = KeyedParts(auction, AsyncMock(), records, ("notes/outer",), AsyncMock())

    with patch("ampmesh.define.auction.keyed_parts.KeyedCall", open_call):
        first = asyncio.ensure_future(parts.award(PART, ADA))
        await asyncio.sleep(0.5)
        output = await parts.award(PART, second)

    assert output == await first
    assert output.name == records.authors["text"]["agent"] == winners[-1]
    assert ("text" in parts.repeats) == (len(winners) == 2)

    assert [one.winner for one in started] == winners
    assert len({one.idempotency_key for one in started}) == len(winners)
    assert {(one.key, one.held, one.keeps_account) for one in started} == {("guide", ("notes/outer",), True)}
