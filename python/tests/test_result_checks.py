"""The verdicts of a coalition's `check`, and what a durable run keeps of them. docs/checks.md has the rules."""

import asyncio
from dataclasses import replace
from unittest.mock import Mock

import pytest
from fakes import StoredRecords, make_connection, with_fake_clock

from ampmesh import Skill
from ampmesh.define.auction.part_records import KeyedAward, PartRecords
from ampmesh.define.auction.result_checks import CheckTerms, ResultChecks
from ampmesh.protocol.auction.assign_parts import Bid, Capacity
from ampmesh.protocol.auction.machine import OpenPart, WaitingAttempt
from ampmesh.protocol.auction.pass_rates import PassRates
from ampmesh.thinking.account import Account

PART = OpenPart("text", Skill("draft", "Drafts a text"), "", "task")


async def check(result: str) -> bool:
    await asyncio.sleep(1)
    if result not in ("right", "wrong"):
        raise ValueError(result)
    return result == "right"


class Requester:
    def __init__(
        self, attempts: int | None = None, prefers_price: bool = False, stored: StoredRecords | None = None
    ) -> None:
        connection = make_connection()
        self.account = Account(connection, {}, None, None)
        self.rates = PassRates()
        self.records = PartRecords(stored, self.account, None)
        self.records.authors["text"] = {"agent": "ada"}

        auction = Mock(connection=connection, account=self.account, schedule=Mock(limit_at=300_000))
        terms = CheckTerms(check, prefers_price)
        self.checks = ResultChecks(terms, auction, self.records, {"draft": self.rates}, attempts)


async def resume(stored: StoredRecords) -> PartRecords:
    records = PartRecords(stored, Account(make_connection(), {}, None, None), None)
    await records.load(["text"], is_checked=True)
    return records


@pytest.mark.parametrize(
    ("prefers_price", "attempts", "refused", "raised", "favourite"),
    [
        (True, None, 1, 0, "cheap"),
        (True, None, 2, 0, "careful"),
        (True, None, 1, 5, "cheap"),
        (True, 1, 0, 0, "careful"),
        (True, 4, 1, 1, "cheap"),
        (True, 4, 1, 2, "careful"),
        (False, None, 0, 0, "careful"),
    ],
)
@with_fake_clock
async def test_prices_count_in_all_attempts_but_the_last(
    prefers_price: bool, attempts: int | None, refused: int, raised: int, favourite: str
) -> None:
    requester = Requester(attempts, prefers_price)
    requester.rates.note("cheap", is_repeat=False, has_passed=False)
    prices = {"cheap": 1, "careful": 100}
    bids = [Bid(name, name, Capacity(1, 1, 0, 0, 0), 0.6, None, 0.5, None, price) for name, price in prices.items()]

    attempt = WaitingAttempt("draft", excluded=("other",) * raised, refused=("cheap",) * refused)
    weighed = requester.checks.weigh(bids, attempt, {name: name for name in prices})
    assert max(weighed, key=lambda bid: bid.score).bidder == favourite


@pytest.mark.parametrize(
    ("attempts", "may_repeat", "raised", "count"),
    [(None, True, 0, 3), (None, True, 2, 3), (5, True, 0, 5), (5, True, 3, 2), (5, False, 0, 1)],
)
@with_fake_clock
async def test_a_refused_part_is_given_up_after_its_attempts(
    attempts: int | None, may_repeat: bool, raised: int, count: int
) -> None:
    checks = Requester(attempts).checks
    verdicts = [await checks.judge(PART, "ada", "wrong", may_repeat, raised) for _ in range(count)]
    assert verdicts == ["again"] * (count - 1) + ["given-up"]


@with_fake_clock
async def test_a_part_with_a_key_is_judged_once() -> None:
    checks = Requester().checks
    keyed = replace(PART, state_key="k")
    assert [await checks.judge(keyed, "ada", one, True) for one in ("wrong", "right")] == ["given-up"] * 2


@with_fake_clock
async def test_the_next_worker_gets_the_start_of_the_latest_error() -> None:
    checks = Requester().checks
    assert checks.reason_of(PART) is None
    for result in ("first", "x" * 3000):
        await checks.judge(PART, "ada", result, True)
    assert checks.reason_of(PART) == "x" * 2000


@with_fake_clock
async def test_a_second_try_of_the_same_worker_has_its_own_pass_rate() -> None:
    requester = Requester()
    for worker, result in [("ada", "wrong"), ("bo", "wrong"), ("ada", "right")]:
        await requester.checks.judge(PART, worker, result, True)

    tallies = [(one["worker"], one["isRepeat"], one["passed"]) for one in requester.rates.to_messages()]
    assert tallies == [("ada", False, 0), ("bo", False, 0), ("ada", True, 1)]


@pytest.mark.parametrize(
    ("results", "workers", "last"),
    [
        (["error"] * 31, {"ada"}, "again"),
        (["error"] * 32, {"ada"}, "final"),
        (["error"] * 32, {"ada", "bo"}, "again"),
        (["wrong"] + ["error"] * 32, {"ada"}, "again"),
    ],
)
@with_fake_clock
async def test_a_check_is_broken_if_it_only_raises_for_every_worker(
    results: list[str], workers: set[str], last: str
) -> None:
    checks = Requester(attempts=100).checks
    checks.workers |= workers
    assert [await checks.judge(PART, "ada", one, True) for one in results][-1] == last


@with_fake_clock
async def test_a_check_that_fails_for_the_budget_blames_no_worker() -> None:
    requester = Requester()
    requester.account.has_refused = True
    assert await requester.checks.judge(PART, "ada", "error", True) == "final"
    assert requester.rates.to_messages() == []


@pytest.mark.parametrize(("retry", "given_up", "price"), [(0, {"text"}, 5), (1, set(), None)])
@with_fake_clock
async def test_refusals_and_prices_outlast_a_crash_but_not_a_retry(
    retry: int, given_up: set[str], price: object
) -> None:
    stored = StoredRecords()
    requester = Requester(stored=stored)
    await requester.records.begin()
    for total, may_repeat in [(2, True), (5, False)]:
        requester.records.price = total
        await requester.checks.judge(PART, "ada", "wrong", may_repeat)

    stored.retry = retry
    records = await resume(stored)
    assert (records.given_up, records.price, records.unchecked) == (given_up, price, {})
    assert records.is_resumed == (retry == 0)


@pytest.mark.parametrize(("must_repeat", "done"), [(False, {"text": {"name": "ada", "value": "right"}}), (True, {})])
@with_fake_clock
async def test_a_retry_keeps_a_finished_part_unless_it_had_a_space(must_repeat: bool, done: object) -> None:
    stored = StoredRecords()
    first = Requester(stored=stored).records
    first.price = 5
    await first.finish(PART, "ada", "right", must_repeat)

    stored.retry = 1
    records = await resume(stored)
    assert (records.done, records.price) == (done, None)
    assert records.id_of("text") == first.id_of("text") != first.id_of("map")


@with_fake_clock
async def test_a_resumed_part_with_a_key_follows_its_latest_winner() -> None:
    stored = StoredRecords()
    records = Requester(stored=stored).records
    await records.award(PART, KeyedAward(1, "did:ada", "ada"))
    await records.award(PART, latest := KeyedAward(2, "did:bo", "bo", "v2"))
    assert (await resume(stored)).awards == {"text": latest}


@with_fake_clock
async def test_a_crash_during_a_check_keeps_the_result_of_a_part_that_must_not_repeat() -> None:
    stored = StoredRecords()
    checking = asyncio.ensure_future(Requester(stored=stored).checks.judge(PART, "ada", "right", False))
    await asyncio.sleep(0.5)
    checking.cancel()

    assert (await resume(stored)).unchecked["text"]["value"] == "right"
