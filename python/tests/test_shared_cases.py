"""Replays the tables in test/python/shared-cases/. The TypeScript tests beside them explain their fields."""

import asyncio
import json
import time
from dataclasses import asdict
from pathlib import Path
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh import AmpError
from ampmesh.calls.failover import call_replicas
from ampmesh.calls.failure_cause import cause_of_reply
from ampmesh.calls.outgoing import Attempt, Request, Worker
from ampmesh.define.directory import Replica
from ampmesh.define.journal.step_order import StepOrder
from ampmesh.define.journal.step_records import RecordedSteps
from ampmesh.protocol.wire import Message
from ampmesh.thinking.account import Account
from ampmesh.thinking.account_lease import AccountLease
from ampmesh.thinking.reports import Granted


def read_cases(name: str) -> Any:
    return json.loads((Path(__file__).parent / f"shared_cases/{name}.json").read_text(encoding="utf-8"))


def for_each(cases: dict[str, Message]) -> pytest.MarkDecorator:
    return pytest.mark.parametrize("row", cases.values(), ids=cases.keys())


def to_record(note: Message) -> str:
    return json.dumps({"about": note}, separators=(",", ":"))


def identify_all(texts: dict[str, str], steps: list[list[Any]]) -> list[tuple[str, str]]:
    recorded = RecordedSteps(texts)
    return [recorded.identify("call", name, input) for name, input in steps]


def did_of(name: str) -> str:
    return f"did:key:z6Mk{name * 44}"


JOURNALS = read_cases("journals")


@pytest.mark.parametrize("row", JOURNALS["ids"])
def test_a_step_keeps_its_id(row: Message) -> None:
    assert identify_all({}, [[row["name"], row["input"]]])[0][0] == row["id"]


@for_each(JOURNALS["matches"])
def test_a_step_finds_its_record(row: Message) -> None:
    first = identify_all({}, row["recorded"])
    texts = {
        row.get("prefix", "") + id: to_record({"kind": "step", "name": "", "order": at + 1, "match": match})
        for at, (id, match) in enumerate(first)
    }

    indexes = {id: at for at, (id, _) in enumerate(first)}
    assert [indexes.get(id) for id, _ in identify_all(texts, row["again"])] == row["finds"]


@for_each(JOURNALS["records"])
def test_records_are_expected_again(row: Message) -> None:
    texts = {id: to_record(note) for id, note in row["notes"].items()}
    if "retries" in row:
        texts["retries"] = json.dumps({"value": row["retries"]})
    recorded = RecordedSteps(texts)

    assert list(recorded.expected[None]) == row["expected"]
    assert list(filter(recorded.may_have_acted, recorded.expected[None])) == row["acted"]


@for_each(JOURNALS["orders"])
@with_fake_clock
async def test_outcomes_keep_their_order(row: Message) -> None:
    ends: list[list[Any]] = []
    missed: list[str] = []

    def on_stall(note: Message) -> bool:
        missed.append(note["name"])
        return not row.get("stops")

    async def begin(name: str, at_ms: int) -> None:
        await asyncio.sleep(at_ms / 1000)
        order.reach(name)
        await order.await_turn(notes[name]["order"])
        ends.append([name, round(1000 * time.monotonic())])

    notes = {
        name: {"name": name, "order": at + 1, "leadMs": row.get("leadMs", 0)} for at, name in enumerate(row["recorded"])
    }
    order = StepOrder(notes, 1, on_stall, lambda _: False)
    await asyncio.wait([asyncio.create_task(begin(*one)) for one in row["begins"].items()], timeout=60)
    assert (ends, missed) == (row["ends"], row.get("missed", []))


@for_each(read_cases("accounts"))
@with_fake_clock
async def test_an_account_answers_and_bills(row: Message) -> None:
    account = Account(make_connection(), row["budget"], None, None)
    send = AsyncMock(return_value=row.get("stored"))
    if "stored" in row:
        lease = AccountLease(send, row["budget"], asyncio.ensure_future)
        account.keep_in(lease)
        account.lasting_id = "lasting"
        if (earlier := await lease.adopt()) is not None:
            account.resume(earlier)

    for report in row["reports"]:
        id = account.lasting_id or account.id
        state = await account.answer({**report, "name": report["thought"], "account": id, "isLimited": True})
        await asyncio.sleep(0.001)
        for name, amounts in report.get("ledger", {}).items():
            assert send.call_args.args[0][name] == {**amounts, "cost": 0}, report
        answer = {"state": state, "grant": state.grant} if isinstance(state, Granted) else state
        assert answer == report["answer"], report
    account.close("closed")
    assert (account.usage and asdict(account.usage)) == row["usage"]


@for_each(read_cases("failover"))
@with_fake_clock
async def test_a_call_tries_its_replicas(row: Message) -> None:
    tried: list[str] = []
    views = {did_of(name): Worker(did_of(name)) for name in row["replicas"]}
    replicas = []
    for name, one in row["replicas"].items():
        views[did_of(name)].mail_count = one.get("openCount", 0)
        listed = {"verdict": "suspect"} if one.get("isSuspect") else {}
        health = {"reason": "failing"} if one.get("isSick") else {}
        replicas.append(Replica(did_of(name), name, {}, one.get("isHere", False), listed=listed, health=health))

    async def attempt(_: Worker, sent: Attempt) -> Message:
        one = row["replicas"][sent.name]
        kind = one["replies"][min(tried.count(sent.name), len(one["replies"]) - 1)]
        tried.append(sent.name)
        sent.received = one.get("itemCount", 0)
        if kind == "ok":
            return {"value": sent.name}
        return {"error": {"kind": kind, "message": kind}, "value": "to" in one and {"to": did_of(one["to"])}}

    outgoing = Mock(attempt=attempt, view=views.get, mail_until={})
    outgoing.is_silent_too_long.return_value = False
    outgoing.machines.silence_of.return_value = None
    request = Request("work", "", 1, {}, is_idempotent=row.get("isIdempotent", False), move_scope="any")
    # A replica that was used at the time 0 would count as unused.
    await asyncio.sleep(1)

    try:
        list_replicas = AsyncMock(return_value=replicas)
        _, ending = await call_replicas(make_connection(), outgoing, request, list_replicas, AsyncMock(), Mock())
    except AmpError as error:
        ending = {"code": error.code, "outcome": error.facts["outcome"]}
    assert (ending, tried) == (row.get("error", row["tried"][-1]), row["tried"])


@for_each(read_cases("replies"))
@with_fake_clock
async def test_a_failed_reply_has_its_cause(row: Message) -> None:
    assert cause_of_reply(row["status"], row.get("headers", {})) == row["cause"]
