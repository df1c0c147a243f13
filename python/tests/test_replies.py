"""When a bid or a ballot that nobody awaits ends. docs/reference/calls.md has the rules."""

import asyncio
import math
import time
from contextlib import nullcontext
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh.define.run_handler import Unwanted, while_wanted
from ampmesh.define.scope import Scope
from ampmesh.protocol.account import AccountAddress
from ampmesh.protocol.request_terms import RequestTerms
from ampmesh.thinking.reports import Reporter

ACCOUNT = AccountAddress("did:key:boss", "one")


@pytest.mark.parametrize(
    ("state", "ends_at"),
    [
        pytest.param("closed", 100, id="a reply that costs nothing finishes after its requester has enough"),
        pytest.param("unreachable", 30.5, id="it is cancelled if its requester is lost"),
    ],
)
@with_fake_clock
async def test_the_end_of_a_slow_reply(state: str, ends_at: float) -> None:
    connection = make_connection()
    connection.reporter.replies = {}
    connection.reporter.send.return_value = state
    scope = Scope(math.inf, terms=RequestTerms(ACCOUNT))

    with pytest.raises(Unwanted) if state == "unreachable" else nullcontext():
        await while_wanted(Mock(connection=connection), scope, lambda: asyncio.sleep(100))
    assert time.monotonic() == ends_at


@pytest.mark.parametrize(("answer", "is_dropped"), [("closed", True), ("late", True), ("open", False)])
@with_fake_clock
async def test_a_reply_is_dropped_if_its_llm_call_would_be_on_no_bill(answer: str, is_dropped: bool) -> None:
    reporter = Reporter(Mock(connection=make_connection()), AsyncMock())
    drop_own = Mock()
    drop_other = Mock()
    reporter.replies = {drop_own: "one", drop_other: "two"}

    reporter.note_closed("one", answer)
    assert (drop_own.called, drop_other.called) == (is_dropped, False)
