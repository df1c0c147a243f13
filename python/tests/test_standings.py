"""How ratings, health and races for a place change a bid. protocol/auction/assign-parts.ts states the rules."""

from dataclasses import replace
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import with_fake_clock

from ampmesh.define.auction.bidders import read_pairs, read_standings
from ampmesh.define.directory import Replica
from ampmesh.protocol.auction.assign_parts import Bid, Capacity, excuse_lateness
from ampmesh.protocol.auction.books import BidBook, Offer, Schedule, Standing, Ticket, TicketBook
from ampmesh.protocol.auction.forms import Terms
from ampmesh.protocol.wire import Message

FREE = Capacity(1, 1, 0, 0, 0)
BEST = Bid("ada", "ada", FREE, 0.6, None, 0.5, None, merit=1, rating=0.9)
RIVAL = Bid("bo", "bo", FREE, 0.6, None, 0.5, None, merit=0.01, rating=0.2)


def make_auction(reply: Message) -> Mock:
    return Mock(goal="A guide", names={}, connection=Mock(features=["health"], request=AsyncMock(return_value=reply)))


@pytest.mark.parametrize(
    ("handicap", "rivals", "is_excused"),
    [
        ("slow", [{"merit": 0.49}], True),
        ("slow", [{"merit": 0.5}], False),
        ("overdue", [{"merit": 0.09}], True),
        ("overdue", [{"merit": 0.1}], False),
        ("failing", [{}], False),
        pytest.param("slow", [], False, id="nobody is healthy"),
        pytest.param("slow", [{}, {"merit": 0.9}], False, id="one healthy rival is good"),
        pytest.param("slow", [{}, {"merit": 0.9, "handicap": "failing"}], True, id="the good rival is sick"),
        pytest.param("slow", [{"merit": None}], False, id="the rival is not assessed"),
        pytest.param("slow", [{"rating": 0.9}], False, id="the rival is only dearer"),
        pytest.param("slow", [{"pass_rate": 0.95}], False, id="a pass rate counts before a rating"),
    ],
)
def test_lateness_is_excused_if_all_healthy_bids_are_far_worse(
    handicap: str, rivals: list[Message], is_excused: bool
) -> None:
    bids = [replace(BEST, handicap=handicap), *(replace(RIVAL, **one) for one in rivals)]
    assert excuse_lateness(bids)[0].handicap == (None if is_excused else handicap)


@with_fake_clock
async def test_a_standing_joins_trust_rating_and_health() -> None:
    explain = {"trusts": [0.8, 0.2, 0.3], "ratings": [0.9, 0.7, 0.6], "merits": [1, 0.4, 0.5]}
    items = [{"agent": "ada"}, {"agent": "bo"}, {"agent": "cy", "reason": "slow"}]
    workers = [Replica(name, name, {}) for name in ("ada", "bo", "cy", "beyond the page")]

    assert await read_standings(make_auction({"items": items, "explain": explain}), "draft", workers) == {
        "ada": Standing(0.8, rating=0.9, merit=1),
        "bo": Standing(0.5, rating=0.7, merit=0.4),
        "cy": Standing(0.3, "slow", rating=0.6, merit=0.5),
        "beyond the page": Standing(0.5, merit=0.4),
    }


@pytest.mark.parametrize(
    ("synergy", "rated", "counts"), [(0.1, "ab", True), (0.1, "a", False), (0.1, "b", False), (-0.1, "", True)]
)
@with_fake_clock
async def test_a_good_record_of_a_pair_counts_only_if_both_were_rated(synergy: float, rated: str, counts: bool) -> None:
    items = [{"agent": one, "quality": {"proof": int(one in rated)}} for one in "ab"]
    auction = make_auction({"items": items, "explain": {"pairs": [{"a": "a", "b": "b", "synergy": synergy}]}})
    assert bool(await read_pairs(auction, [])) == counts


def test_a_bid_has_the_price_of_its_offer_and_the_standing_of_its_bidder() -> None:
    book = BidBook(Schedule(0, 60_000, 0))
    book.standings["draft"] = {"ada": Standing(0.7, rating=0.9, merit=0.4)}
    offer = Offer("ada", "draft", "draft", book.find_pool("ada", "", FREE, 0), Terms(0.6, price=3), True, 0)

    bid = TicketBook(book, 0).to_bid(offer, 0)
    assert (bid.price, bid.trust, bid.rating, bid.merit) == (3, 0.7, 0.9, 0.4)


@pytest.mark.parametrize(
    ("seemed_free", "ahead_count", "free"),
    [
        pytest.param(True, 0, ["bo", "cy", "di"], id="no rival"),
        pytest.param(True, 1, ["cy", "di"], id="the next best place"),
        pytest.param(True, 9, ["di"], id="the last place is always tried"),
        pytest.param(False, 1, ["bo", "cy", "di"], id="no race was lost"),
    ],
)
def test_a_coalition_leaves_places_to_those_ahead_of_it(seemed_free: bool, ahead_count: int, free: list[str]) -> None:
    book = BidBook(Schedule(0, 60_000, 0))
    offers = book.offers["draft"]
    for name, confidence in {"ada": 0.9, "cy": 0.7, "bo": 0.8, "di": 0.6}.items():
        offers[name] = Offer(name, "draft", "draft", book.find_pool(name, "", FREE, 0), Terms(confidence), True, 0)
    offers["ada"].pool.free_count = int(seemed_free)
    tickets = TicketBook(book, 0)
    tickets.open[0] = Ticket(0, offers["ada"], 0, 1, 2000)

    tickets.note_queued(tickets.open[0], 500, 10, ahead_count)
    assert sorted(name for name, one in offers.items() if tickets.to_bid(one, 10).capacity.free_count) == free
