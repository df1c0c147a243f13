"""How a coalition repeats, prices, announces and resumes its parts. Its bidders follow a script."""

import asyncio
import time
from collections.abc import Iterator
from contextlib import nullcontext
from dataclasses import dataclass, field
from typing import Any
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import StoredRecords, make_connection, raises_code, with_fake_clock

from ampmesh import AmpError, Skill
from ampmesh.define.auction.coalition import form_coalition
from ampmesh.define.auction.links import BidAnswer, OnItem
from ampmesh.define.directory import Replica
from ampmesh.protocol.auction.assign_parts import Capacity
from ampmesh.protocol.auction.forms import CALLS_GUARANTEE, Terms
from ampmesh.protocol.auction.machine import StartPart
from ampmesh.protocol.wire import CALLS_TAG, Message
from ampmesh.thinking.accounts import Accounts
from ampmesh.work.offers import Coalition, FinishedPart

DRAFT: Skill[str, str] = Skill("draft", "Drafts a text", read_only=True)
SEND: Skill[str, str] = Skill("send", "Sends a text")
RAISED = AmpError("AMP-1407", "It raised.", {"outcome": "failed"})
NOT_STARTED = AmpError("AMP-1407", "It refused.", {"outcome": "not-started"})


@dataclass
class Bidder:
    """The link to an agent with one place. A part takes a second, and ends with the next of `ends`."""

    name: str
    terms: Terms
    ends: list[str | AmpError]
    refusals: list[str | None] = field(default_factory=list)
    """For each of its runs: what it was told about the previous result."""

    @property
    def worker(self) -> Replica:
        return Replica(f"did:{self.name}", self.name, {"tags": [CALLS_TAG], "guarantees": [CALLS_GUARANTEE]})

    async def request_bids(self, *_: object) -> BidAnswer:
        return BidAnswer([self.terms], "", Capacity(1, 1, 0, 0, 0))

    async def take_turn(self, _: object, request: Message, on_item: OnItem) -> None:
        await on_item({"terms": request["terms"]})
        await asyncio.Future()

    async def run_part(self, order: StartPart, fencing: int, refusal: str | None) -> str:
        self.refusals.append(refusal)
        await asyncio.sleep(1)
        if isinstance(end := self.ends.pop(0), AmpError):
            raise end
        return end


@pytest.fixture(autouse=True)
def without_watches() -> Iterator[None]:
    with patch("ampmesh.define.auction.run.watch_after"):
        yield


async def form(
    bidders: list[Bidder], keys: str = "a", skill: Skill[str, str] = DRAFT, records: object = None, **options: Any
) -> Coalition:
    """Each letter of `keys` is a part."""
    connection = make_connection("auction")
    connection.inbox = lambda _: nullcontext(asyncio.Queue())
    caller = AsyncMock(connection=connection, accounts=Accounts(Mock(connection=connection)))
    links = {one.name: one for one in bidders}
    find = AsyncMock(return_value=[one.worker for one in bidders])
    defaults = dict.fromkeys(["seconds", "budget", "attempts", "on_part", "check", "prefer"])

    with (
        patch("ampmesh.define.auction.bidders.CallLink", lambda _, worker, __: links[worker.name]),
        patch("ampmesh.define.auction.run.list_known_replicas", find),
        patch.multiple("ampmesh.define.auction.coalition", find_replicas=find, open_inner_records=lambda: records),
        patch.object(Replica, "is_idempotent", skill.is_idempotent),
    ):
        return await form_coalition(
            caller, "A guide", {key: skill.with_input(key) for key in keys}, **defaults | options
        )


async def is_good(text: str) -> bool:
    return text.startswith("good")


@pytest.mark.parametrize(("first", "price"), [("good", 3), (RAISED, 8), (NOT_STARTED, 5)])
@with_fake_clock
async def test_the_price_counts_each_attempt_that_has_started(first: str | AmpError, price: int) -> None:
    done = await form([Bidder("ada", Terms(0.9, price=3), [first]), Bidder("bo", Terms(0.5, price=5), ["good"])])
    assert done.price == price


@pytest.mark.parametrize(
    ("ends", "attempts", "is_finished"),
    [
        pytest.param([RAISED], 1, False, id="an error uses up an attempt"),
        pytest.param([RAISED], 2, True, id="the last attempt is made"),
        pytest.param([NOT_STARTED], 1, True, id="a part that did not start uses up none"),
        pytest.param(["bad", RAISED], 2, False, id="a refusal and an error add up"),
        pytest.param(["bad", RAISED], 3, True, id="a third attempt follows them"),
    ],
)
@with_fake_clock
async def test_a_part_gets_at_most_its_attempts(ends: list[Any], attempts: int, is_finished: bool) -> None:
    script = [*ends, "good"]
    bidders = [Bidder(name, Terms(0.6), script) for name in ("ada", "bo")]

    with nullcontext() if is_finished else raises_code("AMP-1407"):
        await form(bidders, attempts=attempts, check=is_good)
    assert script == ([] if is_finished else ["good"])


@with_fake_clock
async def test_the_only_bidder_tries_again_and_learns_why() -> None:
    async def check(text: str) -> bool:
        if text == "bad":
            raise ValueError("Too short.")
        return True

    ada = Bidder("ada", Terms(0.6, price=2), ["bad", "good"])
    done = await form([ada], check=check)
    assert (done.results, done.price) == ({"a": "good"}, 4)
    assert ada.refusals == [None, "Too short."]


@with_fake_clock
async def test_the_error_separates_finished_parts_from_refused_ones() -> None:
    with raises_code("AMP-1407") as raised:
        await form([Bidder("ada", Terms(0.6, price=0), ["bad", "good"])], "ab", SEND, check=is_good)

    facts = raised.value.facts
    assert (facts["missing"], facts["results"], facts["workers"]) == (["a"], {"b": "good"}, {"b": "ada"})
    assert facts["refused"] == {"a": [{"worker": "ada", "result": "bad"}]}
    assert [(key, one["agent"]) for key, one in facts["receipt"]["parts"].items()] == [("b", "did:ada")]
    assert facts["price"] == 0


@pytest.mark.parametrize(("prefer", "winner"), [(None, "ada"), ("price", "bo")])
@with_fake_clock
async def test_a_low_price_wins_only_if_it_is_preferred(prefer: str | None, winner: str) -> None:
    bidders = [Bidder("ada", Terms(0.7, price=100), ["good"]), Bidder("bo", Terms(0.6, price=1), ["good"])]
    assert (await form(bidders, check=is_good, prefer=prefer)).workers == {"a": winner}


@pytest.mark.parametrize("is_failing", [False, True])
@with_fake_clock
async def test_on_part_gets_only_passed_results_and_is_awaited(is_failing: bool) -> None:
    seen: list[FinishedPart] = []

    async def on_part(part: FinishedPart) -> None:
        await asyncio.sleep(10)
        seen.append(part)

    ada = Bidder("ada", Terms(0.6), ["good", "bad", RAISED if is_failing else "good too"])
    with raises_code("AMP-1407") if is_failing else nullcontext():
        await form([ada], "ab", check=is_good, on_part=on_part)
    assert seen == [FinishedPart("a", "good", "ada"), *([] if is_failing else [FinishedPart("b", "good too", "ada")])]


@with_fake_clock
async def test_an_error_of_on_part_cancels_the_open_parts() -> None:
    ada = Bidder("ada", Terms(0.6), ["good"])
    bo = Bidder("bo", Terms(0.6), ["good"])

    with patch.object(bo, "run_part", lambda *_: asyncio.sleep(30)), pytest.raises(KeyError):
        await form([ada, bo], "ab", on_part=AsyncMock(side_effect=KeyError))
    assert time.monotonic() < 2


@pytest.mark.parametrize(
    ("skill", "result"),
    [
        pytest.param(SEND, "good 2", id="a part that must not repeat is only checked again"),
        pytest.param(DRAFT, "good 3", id="any other runs again"),
    ],
)
@with_fake_clock
async def test_a_crash_during_a_check_keeps_the_finished_parts(skill: Skill[str, str], result: str) -> None:
    records = StoredRecords()
    ada = Bidder("ada", Terms(0.6), ["good 1", "good 2", "good 3"])
    on_part = AsyncMock()

    async def hang_on_second(text: str) -> bool:
        return text == "good 1" or await asyncio.Future[bool]()

    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(form([ada], "ab", skill, records, check=hang_on_second), 10)

    done = await form([ada], "ab", skill, records, check=is_good, on_part=on_part)
    assert done.results == {"a": "good 1", "b": result}
    assert [one.args[0].key for one in on_part.call_args_list] == ["a", "b"]


@with_fake_clock
async def test_a_part_that_was_given_up_stays_missing_after_a_crash() -> None:
    records = StoredRecords()
    ada = Bidder("ada", Terms(0.6), ["bad", "good"])

    for _ in range(2):
        with raises_code("AMP-1407"):
            await form([ada], "a", SEND, records, check=is_good)
    assert ada.ends == ["good"]
