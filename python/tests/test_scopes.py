"""A handler's side of an account. docs/reference/calls.md has the rules."""

import asyncio
import time
from contextlib import nullcontext
from dataclasses import replace
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh import AmpError
from ampmesh.define.scope import Scope, in_scope, living, read_scope
from ampmesh.protocol.account import AccountAddress, outlive_account
from ampmesh.protocol.request_terms import RequestTerms
from ampmesh.protocol.text_terms import read_text_terms, write_text_terms
from ampmesh.thinking.reports import Reporter
from ampmesh.thinking.thinking import Thought

BOSS = "did:key:z6MkjaeWcXor54Ji9fbvLgTmAmdHwHgBP5JQApuDsMDGvDKC"
ACCOUNT = AccountAddress(BOSS, "one", is_limited=True, is_last_try=True, heir="did:key:team")


def write_account(account: AccountAddress, tracestate: str | None = None) -> str:
    return write_text_terms(RequestTerms(account, tracestate=tracestate), "did:key:sender") or ""


def read_account(tracestate: str) -> AccountAddress | None:
    return read_text_terms(tracestate, "did:key:sender", "sender").account


@pytest.mark.parametrize("terms", [{}, {"is_limited": True}, {"is_last_try": True}, {"heir": "bill"}])
def test_the_text_form_has_an_account_before_other_entries(terms: dict[str, object]) -> None:
    account = AccountAddress(BOSS, "two", **terms)
    written = write_account(account, "vendor=1")
    assert read_account(written) == account
    assert written == f"{write_account(account)},vendor=1"


def test_terms_that_an_older_client_passes_on_do_not_apply_to_its_account() -> None:
    passed_on = write_account(ACCOUNT).replace("ampmesh=one", "ampmesh=two")
    assert read_account(passed_on) == AccountAddress(BOSS, "two")


def test_a_call_that_outlives_an_account_keeps_all_terms_but_its_limit() -> None:
    assert outlive_account(ACCOUNT) == replace(ACCOUNT, is_limited=False)


@pytest.mark.parametrize(("has_failed", "account"), [(True, ACCOUNT), (False, None)])
@with_fake_clock
async def test_only_a_failure_keeps_background_work_on_the_account(has_failed: bool, account: object) -> None:
    with living(scope := Scope(10, terms=RequestTerms(ACCOUNT))):
        scope.life.has_failed = has_failed

    with in_scope(scope):
        rest = read_scope()
    assert (rest and rest.terms.account) == account
    assert rest is None or rest.ends_at is None


@pytest.mark.parametrize(
    ("is_limited", "state", "is_admitted", "seconds"),
    [
        (True, "late", True, 0),
        (True, "refused", True, 0),
        (True, "used-up", False, 0),
        (True, "closed", False, 0),
        (True, "unreachable", False, 300),
        (False, "wait", False, 300),
        (False, "closed", True, 0),
        (False, "unreachable", True, 0),
    ],
)
@with_fake_clock
async def test_an_llm_call_needs_the_consent_of_a_budget(
    is_limited: bool, state: str, is_admitted: bool, seconds: int
) -> None:
    connection = make_connection()
    connection.reporter.send.return_value = state
    with nullcontext() if is_admitted else raises_code("AMP-2102"):
        await Thought(Mock(connection=connection), replace(ACCOUNT, is_limited=is_limited)).admit()
    assert time.monotonic() == seconds


@pytest.mark.parametrize(
    ("states", "is_admitted"),
    [
        ("open", True),
        ("refused", True),
        ("closed", False),
        ("late", False),
        ("unreachable unreachable open", True),
        ("unreachable closed", False),
    ],
)
@with_fake_clock
async def test_a_reply_calls_an_llm_only_while_its_account_is_open(states: str, is_admitted: bool) -> None:
    connection = make_connection()
    connection.reporter.send.side_effect = states.split()
    with nullcontext() if is_admitted else raises_code("AMP-2102"):
        await Thought(Mock(connection=connection), AccountAddress(BOSS, "one", is_of_reply=True)).admit()
    assert connection.reporter.send.call_count == len(states.split())


def test_a_call_with_a_key_outlives_the_reply_that_has_made_it() -> None:
    assert outlive_account(AccountAddress(BOSS, "one", is_of_reply=True)) == AccountAddress(BOSS, "one")


@pytest.mark.parametrize(("is_limited", "seconds"), [(False, 5), (True, 15)])
@with_fake_clock
async def test_without_a_budget_a_lost_requester_delays_only_one_report(is_limited: bool, seconds: int) -> None:
    async def time_out(*_: object) -> None:
        await asyncio.sleep(5)
        raise AmpError("AMP-1505", "No answer.")

    reporter = Reporter(Mock(connection=make_connection()), AsyncMock())
    with patch("ampmesh.thinking.reports.call_agent", time_out):
        for _ in range(3):
            assert await reporter.send(AccountAddress("boss", "one", is_limited), {"step": "ask"}) == "unreachable"
    assert time.monotonic() == seconds


@pytest.mark.parametrize(
    ("answers", "state"),
    [
        ("closed open", "open"),
        ("refused used-up", "used-up"),
        ("closed closed", "unreachable"),
        ("refused closed", "unreachable"),
        ("refused refused", "refused"),
    ],
)
@with_fake_clock
async def test_the_replica_that_holds_a_moved_account_answers_for_it(answers: str, state: str) -> None:
    replicas = [{"did": did, "isOnline": did != "gone", "identity": ACCOUNT.heir} for did in ("a", "b", "gone")]
    call_agent = AsyncMock(side_effect=answers.split())
    reporter = Reporter(Mock(connection=make_connection()), AsyncMock())

    with patch.multiple(
        "ampmesh.thinking.reports", list_agents=AsyncMock(return_value=replicas), call_agent=call_agent
    ):
        assert await reporter.send(ACCOUNT, {"step": "ask"}) == state
