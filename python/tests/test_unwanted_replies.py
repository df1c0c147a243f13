"""What ends a reply once its requester has enough. docs/reference/calls.md has the rules."""

import asyncio
import math
import time
from contextlib import nullcontext
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh.define.run_handler import Reply, Unwanted, while_wanted
from ampmesh.define.scope import Scope, waiting_in_scope
from ampmesh.protocol.account import AccountAddress
from ampmesh.protocol.request_terms import RequestTerms

TERMS = RequestTerms(AccountAddress("did:key:boss", "one"))


@pytest.mark.parametrize(
    ("llm_call_at", "has_left", "state", "ends_at"),
    [
        pytest.param(0, False, "closed", 300 + 10, id="an LLM call that has ended leaves it five minutes"),
        pytest.param(8, False, "closed", 10, id="an open LLM call ends it at once"),
        pytest.param(20, False, "closed", 20, id="a later LLM call ends it then"),
        pytest.param(0, True, "closed", 10, id="its requester has left"),
        pytest.param(0, False, "left", 10, id="the account says that its requester has left"),
    ],
)
@with_fake_clock
async def test_a_reply_that_is_dropped_after_10_s(llm_call_at: int, has_left: bool, state: str, ends_at: int) -> None:
    async def bid() -> None:
        await asyncio.sleep(llm_call_at)
        with waiting_in_scope(is_costly=True):
            await asyncio.sleep(5)
        with waiting_in_scope():
            await asyncio.sleep(1000)

    connection = make_connection()
    connection.reporter.send.return_value = state
    reply = Reply(connection, Scope(math.inf, terms=TERMS), bid)

    await asyncio.sleep(10)
    reply.drop(has_left)
    await asyncio.wait([reply.task])
    assert (reply.task.cancelled(), time.monotonic()) == (True, ends_at)


@pytest.mark.parametrize(
    ("is_old", "state", "starts"), [(True, "closed", False), (True, "unreachable", True), (False, "closed", True)]
)
@with_fake_clock
async def test_an_old_request_starts_unless_its_account_has_closed(is_old: bool, state: str, starts: bool) -> None:
    connection = make_connection()
    connection.reporter.replies = {}
    connection.reporter.send.return_value = state
    bid = AsyncMock()

    with nullcontext() if starts else pytest.raises(Unwanted):
        await while_wanted(Mock(connection=connection), Scope(math.inf, terms=TERMS), bid, is_old)
    assert bid.called == starts


@pytest.mark.parametrize(("seconds", "raised"), [(9, KeyError), (11, Unwanted)])
@with_fake_clock
async def test_an_error_counts_only_before_the_deadline(seconds: int, raised: type[Exception]) -> None:
    async def fail() -> None:
        await asyncio.sleep(seconds)
        raise KeyError

    connection = make_connection()
    connection.reporter.replies = {}
    with pytest.raises(raised):
        await while_wanted(Mock(connection=connection), Scope(10), fail)
