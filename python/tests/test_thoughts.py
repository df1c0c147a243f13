"""What a requester's account learns about a handler's LLM calls."""

import asyncio
import math
from contextlib import suppress
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh import AmpError
from ampmesh.define.scope import Scope
from ampmesh.protocol.account import AccountAddress
from ampmesh.protocol.request_terms import RequestTerms
from ampmesh.protocol.wire import THINKING_MARK, Message
from ampmesh.thinking.reports import ENDED_MAX, Relays, Reporter, report_unknown
from ampmesh.thinking.thinking import thinking

ACCOUNT = AccountAddress("did:key:requester", "account")


def list_reports(connection: Mock, *fields: str) -> list[tuple[object, ...]]:
    return [tuple(one.args[1][name] for name in fields) for one in connection.reporter.send.call_args_list]


@pytest.mark.parametrize(("first", "tokens", "is_unknown"), [({"tokens": 3}, 7, False), ({}, 4, True)])
@with_fake_clock
async def test_retries_add_up_and_one_without_tokens_makes_the_sum_unknown(
    first: Message, tokens: int, is_unknown: bool
) -> None:
    connection = make_connection()
    async with thinking(Mock(connection=connection), ACCOUNT) as thought:
        thought.spend({"calls": 1, **first})
        thought.spend({"calls": 1, "tokens": 4, "cost": 0.5})

    spent = {"calls": 2, "tokens": tokens, "cost": 0.5}
    assert list_reports(connection, "step", "spent", "isUnknown") == [("end", spent, is_unknown)]


@with_fake_clock
async def test_a_call_is_reported_as_open_from_its_admission_until_it_is_refused_or_billed() -> None:
    connection = make_connection()
    async with thinking(Mock(connection=connection), ACCOUNT) as thought:
        await thought.admit()
        thought.withdraw(None)
        await asyncio.sleep(1)
        await thought.admit()
        await asyncio.sleep(5)
        thought.spend({"calls": 1, "tokens": 4})

    await asyncio.sleep(60)
    steps = [("ask", False), ("failed", False), ("ask", False), ("alive", True), ("end", False)]
    assert list_reports(connection, "step", "isCalling") == steps


@pytest.mark.parametrize(("error", "is_unknown"), [(asyncio.CancelledError, True), (ValueError, False)])
@with_fake_clock
async def test_only_a_cancelled_call_has_an_unknown_cost(error: type[BaseException], is_unknown: bool) -> None:
    connection = make_connection()
    with suppress(error):
        async with thinking(Mock(connection=connection), ACCOUNT):
            raise error

    await asyncio.sleep(1)
    assert list_reports(connection, "step", "isUnknown") == [("end", is_unknown)]


@with_fake_clock
async def test_a_handler_is_listed_as_unknown_once() -> None:
    connection = make_connection()
    scope = Scope(math.inf, terms=RequestTerms(ACCOUNT))
    await report_unknown(connection, scope)
    await report_unknown(connection, scope)
    assert list_reports(connection, "step", "name", "isUnknown") == [("end", "own", True)]


@pytest.mark.parametrize(
    ("step", "kind", "state", "mailed"),
    [
        ("ask", "unsupported", "refused", ["alive"]),
        ("end", "denied", "refused", ["end"]),
        ("hired", "stopping", "refused", ["hired"]),
        ("alive", "no-skill", "refused", []),
        ("end", "offline", "unreachable", ["end"]),
    ],
)
@with_fake_clock
async def test_a_report_that_the_bill_needs_goes_by_mail_if_its_call_fails(
    step: str, kind: str, state: str, mailed: list[str]
) -> None:
    connection = make_connection()
    reporter = Reporter(Mock(connection=connection), AsyncMock())
    error = AmpError("AMP-1407", "The call has failed.", {"kind": kind})

    with patch("ampmesh.thinking.reports.call_agent", side_effect=error):
        assert await reporter.send(ACCOUNT, {"step": step}) == state
    assert [one.kwargs["ext"][THINKING_MARK]["step"] for one in connection.send.call_args_list] == mailed


def test_only_the_oldest_relay_without_a_running_reply_is_forgotten() -> None:
    relays = Relays()
    relays.add(ACCOUNT, Mock())
    listener = Mock()
    for number in range(ENDED_MAX):
        remove = relays.add(AccountAddress(ACCOUNT.requester, str(number)), listener)
        remove()
    assert list(relays.by_id) == ["account", *map(str, range(1, ENDED_MAX))]
