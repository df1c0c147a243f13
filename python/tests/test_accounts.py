"""Budgets and bills at the requester. docs/reference/calls.md has the rules."""

import asyncio
from contextlib import suppress
from dataclasses import asdict
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import StoredRecords, make_connection, raises_code, with_fake_clock

from ampmesh import AmpError, Skill
from ampmesh.calls.outgoing import Request
from ampmesh.define.auction.links import Auction
from ampmesh.define.bill_call import CallBill
from ampmesh.define.calling import CallOptions, SkillCaller
from ampmesh.protocol.account import AccountAddress, to_account_address
from ampmesh.protocol.request_terms import RequestTerms
from ampmesh.protocol.wire import Message, new_id
from ampmesh.thinking.account import Account, Usage
from ampmesh.thinking.accounts import Accounts

ONE_CALL = {"calls": 1, "tokens": 10, "cost": 0.5}


def make_accounts() -> Accounts:
    return Accounts(Mock(connection=make_connection()))


def make_ask(account: str) -> Message:
    return {"step": "ask", "account": account, "thought": new_id(), "name": "ada", "isLimited": True}


async def think(accounts: Accounts, account: str) -> str:
    """Makes one LLM call if the account admits it, and returns the account's answer."""
    ask = make_ask(account)
    state = await accounts.answer(ask)
    spent = {"spent": ONE_CALL} if state in ("open", "late") else {}
    await accounts.answer({**ask, **spent, "step": "end"})
    return state


@pytest.mark.parametrize("budget", [{"calls": 2}, {"tokens": 20}, {"cost": 0.6}, {"calls": 9, "tokens": 11}])
@with_fake_clock
async def test_an_inner_account_keeps_the_outer_budget_and_both_bill(budget: Message) -> None:
    accounts = make_accounts()
    async with accounts.open(budget) as outer, accounts.open(outer=outer.address) as inner:
        assert [await think(accounts, inner.id) for _ in range(3)] == ["open", "open", "used-up"]

    assert inner.has_refused
    assert inner.usage == outer.usage == Usage(2, 20, 1, [])
    assert to_account_address("did:key:own", inner.id).is_limited


@with_fake_clock
async def test_calls_in_flight_count_and_their_cost_is_unknown() -> None:
    accounts = make_accounts()
    async with accounts.open() as outer, accounts.open({"calls": 1}, outer=outer.address) as inner:
        assert [await accounts.answer(make_ask(inner.id)) for _ in range(2)] == ["open", "used-up"]
        inner.unreported.add("lost")
    assert inner.usage == outer.usage == Usage(1, 0, 0, ["ada", "lost"])


@pytest.mark.parametrize(
    ("is_limited", "outer_state", "state"),
    [
        (True, "unreachable", "wait"),
        (True, "wait", "wait"),
        (True, "closed", "used-up"),
        (True, "late", "open"),
        (True, "refused", "open"),
        (False, "unreachable", "open"),
        (False, "closed", "open"),
        (False, "used-up", "used-up"),
    ],
)
@with_fake_clock
async def test_a_lost_outer_account_matters_only_with_a_budget(is_limited: bool, outer_state: str, state: str) -> None:
    connection = make_connection()
    connection.reporter.send.return_value = outer_state
    account = Account(connection, {}, None, AccountAddress("did:key:boss", "outer", is_limited))

    assert await account.answer(make_ask(account.id)) == state
    assert account.spent["calls"] == (1 if state == "open" else 0)


@pytest.mark.parametrize(
    ("outer_state", "state"), [("open", "open"), ("unreachable", "wait"), ("closed", "closed"), ("late", "closed")]
)
@with_fake_clock
async def test_below_a_reply_an_account_admits_only_calls_that_the_outer_bills(outer_state: str, state: str) -> None:
    connection = make_connection()
    connection.reporter.send.return_value = outer_state
    account = Account(connection, {}, None, AccountAddress("did:key:boss", "outer", is_of_reply=True))

    assert await account.answer(make_ask(account.id)) == state
    assert account.address.is_of_reply


@pytest.mark.parametrize(("later_count", "states"), [(999, ["late", "used-up"]), (1000, ["closed", "closed"])])
@with_fake_clock
async def test_the_latest_1000_budgets_still_limit_leftover_work(later_count: int, states: list[str]) -> None:
    accounts = make_accounts()
    ids = []
    for budget in [{"calls": 1}] * (1 + later_count) + [{}]:
        async with accounts.open(budget) as account:
            ids.append(account.id)
    assert [await think(accounts, ids[0]) for _ in range(2)] == states


@pytest.mark.parametrize(
    ("will_resume", "wants_cause", "state"), [(False, True, "left"), (False, False, "closed"), (True, True, "closed")]
)
@with_fake_clock
async def test_a_run_that_moves_does_not_count_as_cancelled(will_resume: bool, wants_cause: bool, state: str) -> None:
    accounts = make_accounts()
    records = StoredRecords()
    records.journal.will_resume = will_resume
    with suppress(asyncio.CancelledError):
        async with accounts.open(records=records) as account:
            raise asyncio.CancelledError

    assert await accounts.answer({"step": "watch", "account": account.id, "wantsCause": wants_cause}) == state


@with_fake_clock
async def test_wasted_runs_add_up_in_all_accounts_above() -> None:
    accounts = make_accounts()
    async with accounts.open() as top, accounts.open(outer=top.address) as middle:
        for run_count in (3, 1):
            async with accounts.open(outer=middle.address) as failed:
                await failed.waste(run_count)
    assert (top.wasted_count, middle.wasted_count) == (4, 4)


@pytest.mark.parametrize(("wasted", "attempt", "is_last_try"), [(11, 2, False), (12, 2, True), (12, 1, False)])
@with_fake_clock
async def test_wasted_runs_limit_only_the_work_below_a_repeated_part(
    wasted: int, attempt: int, is_last_try: bool
) -> None:
    connection = make_connection()
    account = Account(connection, {}, None, None)
    auction = Auction(connection, Mock(), "Goal", Mock(), "", {}, RequestTerms(), account, account.id, wasted_max=12)
    await account.waste(wasted)

    nested = Account(connection, {}, None, auction.terms_of(attempt).account)
    assert nested.address.is_last_try == is_last_try


@pytest.mark.parametrize(
    ("limit", "used", "retry", "left"),
    [
        pytest.param(50, 29, 0, 21, id="a small budget loses nothing"),
        pytest.param(3, 3, 0, 0, id="a spent budget stays spent"),
        pytest.param(200, 9, 0, 191, id="a large budget loses nothing"),
        pytest.param(3, 3, 1, 3, id="a retry gets the whole budget"),
    ],
)
@with_fake_clock
async def test_a_durable_run_continues_its_budget(limit: int, used: int, retry: int, left: int) -> None:
    accounts = make_accounts()
    records = StoredRecords()
    async with accounts.open({"calls": limit}, records) as first:
        for _ in range(used):
            await think(accounts, first.id)

    records.retry = retry
    async with accounts.open({"calls": limit}, records) as second:
        assert [await think(accounts, second.id) for _ in range(limit)].count("open") == left
    assert second.usage.unknown == ([] if retry else ["own"])


@pytest.mark.parametrize(("budget", "left"), [({"calls": 200}, 189), ({"tokens": 1000}, 89)])
@with_fake_clock
async def test_a_run_that_the_last_release_has_recorded_continues(budget: Message, left: int) -> None:
    accounts = make_accounts()
    records = StoredRecords()
    await records.write({"calls": 8, "tokens": 80, "cost": 4}, "spent", 0, 2)

    async with accounts.open(budget, records) as account:
        assert [await think(accounts, account.id) for _ in range(200)].count("open") == left


@with_fake_clock
async def test_an_llm_call_that_outlasts_a_move_is_billed_once() -> None:
    accounts = make_accounts()
    records = StoredRecords()
    async with accounts.open({"calls": 5}, records) as first:
        await accounts.answer(ask := make_ask(first.lasting_id))

    async with accounts.open({"calls": 5}, records) as second:
        await accounts.answer({**ask, "step": "alive", "isCalling": True})
        await accounts.answer({**ask, "step": "end", "spent": ONE_CALL})
    assert second.usage == Usage(**ONE_CALL, unknown=["own"])


@pytest.mark.parametrize(
    "end", [{}, AmpError("AMP-1407", "It failed."), asyncio.CancelledError()], ids=["returned", "failed", "cancelled"]
)
@with_fake_clock
async def test_on_usage_gets_what_was_spent_however_the_call_ends(end: Any) -> None:
    accounts = make_accounts()
    bill = CallBill(accounts, "own", {"calls": 1})
    on_usage = AsyncMock()

    async def route(request: Request) -> Message:
        for _ in range(2):
            await think(accounts, request.terms.account.id)
        if isinstance(end, BaseException):
            raise end
        return end

    with suppress(AmpError, asyncio.CancelledError):
        await bill.report(bill.route(Request("draft", "", 10, {}), False, route), on_usage)
    on_usage.assert_called_once_with(Usage(**ONE_CALL, unknown=[]))


async def call_thinker(options: CallOptions) -> list[str]:
    """Calls a skill that tries two LLM calls, and returns the answers of the call's account."""
    caller = SkillCaller(make_connection())
    answers: list[str] = []

    async def call_replicas(_connection: object, _outgoing: object, request: Request, *_: object) -> tuple[Mock, str]:
        if account := request.terms.account:
            answers.extend([await think(caller.accounts, account.id) for _ in range(2)])
        return Mock(), "text"

    with patch("ampmesh.define.calling.call_replicas", call_replicas):
        await caller.call(Skill("draft", "Drafts a text"), "", options)
    return answers


@with_fake_clock
async def test_a_budget_limits_a_call_without_on_usage() -> None:
    assert await call_thinker(CallOptions(budget={"calls": 1})) == ["open", "used-up"]


@with_fake_clock
async def test_on_usage_gets_the_bill_of_a_call_without_a_budget() -> None:
    on_usage = AsyncMock()
    await call_thinker(CallOptions(on_usage=on_usage))
    on_usage.assert_called_once_with(Usage(calls=2, tokens=20, cost=1, unknown=[]))


@with_fake_clock
async def test_a_replayed_call_reports_its_recorded_bill_or_an_unknown_one() -> None:
    usage = Usage(**ONE_CALL, unknown=[])
    recorded = {"usage": asdict(usage)}
    replay = AsyncMock(side_effect=[recorded, AmpError("AMP-1407", "It failed.", recorded), {}])
    bill = CallBill(make_accounts(), "own", None)
    on_usage = AsyncMock()

    await bill.report(replay(), on_usage)
    with raises_code("AMP-1407"):
        await bill.report(replay(), on_usage)
    await bill.report(replay(), on_usage)
    assert [one.args[0] for one in on_usage.call_args_list] == [usage, usage, Usage(0, 0, 0, ["own"])]


@pytest.mark.parametrize(("fencing", "has_key", "unknown"), [(1, False, []), (2, False, ["own"]), (2, True, [])])
@with_fake_clock
async def test_only_a_repeated_call_without_a_key_has_an_unknown_cost(
    fencing: int, has_key: bool, unknown: list[str]
) -> None:
    journal = Mock(attempt=Mock(claimed={"fencing": fencing}), will_resume=False)
    in_run = {"read_journal": Mock(return_value=journal), "open_inner_records": Mock(return_value=StoredRecords())}
    bill = CallBill(make_accounts(), "own", {"calls": 1})

    with patch.multiple("ampmesh.define.bill_call", **in_run):
        output = await bill.route(Request("draft", "", 10, {}), has_key, AsyncMock(return_value={}))
    assert output["usage"]["unknown"] == unknown
