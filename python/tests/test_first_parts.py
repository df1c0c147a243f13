"""Parts that start without a ticket. TypeScript replays the same table."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, Message, Skill
from ampmesh.protocol.auction.assign_parts import Capacity
from ampmesh.protocol.auction.books import BidBook, Offer, Schedule, TicketBook
from ampmesh.protocol.auction.forms import Terms
from ampmesh.testing import Mesh

rows = json.loads((Path(__file__).parent / "first_parts.json").read_text())
saw: Skill[str, str] = Skill("saw", "Saws a plank")


def open_books(row: dict[str, Any]) -> tuple[TicketBook, Offer]:
    bids = BidBook(Schedule(0, 60_000, 0))
    pool = bids.find_pool("a", "", Capacity(row["placeCount"], row.get("freeCount", row["placeCount"]), 0, 0, 0), 0)
    return TicketBook(bids, 0), Offer("a", "saw", "saw", pool, Terms(0.9), True, 0, row.get("takesAtOnce", True))


@pytest.mark.parametrize("row", rows, ids=lambda row: row["name"])
def test_first_parts(row: dict[str, Any]) -> None:
    book, offer = open_books(row)
    if row.get("hasPartLeft"):
        book.vacate(offer.pool)

    ids = [book.occupy(offer, row.get("ageMs", 0)) for _ in range(row["placeCount"])]
    assert [one for one in ids if one is not None] == list(range(row["startCount"]))


def test_a_bidder_that_had_no_place_for_such_a_part_gets_a_ticket_at_once() -> None:
    book, offer = open_books({"placeCount": 4})
    assert book.occupy(offer, 0) == 0
    book.note_miss(offer, 0, 10)
    assert len(book.adjust({offer: [1]}, {"saw"}, 10)) == 1


@pytest.mark.mesh(nodes=2)
@pytest.mark.parametrize(("at_once", "tickets"), [(4, []), (1, ["amp:turn"])])
async def test_the_calls_that_an_idle_winner_gets(mesh: Mesh, at_once: int, tickets: list[str]) -> None:
    ada = Agent("ada", at_once=at_once)

    @ada.skill(saw)
    async def work(_: str) -> str:
        return "sawn"

    await mesh.start_on(1, ada)
    frames: list[Message] = []
    receive = ada._connection.on_frame

    def record(frame: Message) -> None:
        frames.append(frame)
        receive(frame)

    ada._connection.on_frame = record
    await mesh.user.form_coalition("Build a shelf", {"plank": saw.with_input("oak")})
    assert [one["skill"] for one in frames if one["type"] == "call"] == ["amp:part-bid", *tickets, "saw"]


@pytest.mark.mesh(nodes=3)
async def test_in_a_race_for_the_same_places_the_losers_go_to_the_next_bidder(mesh: Mesh) -> None:
    runs: list[str] = []

    def make_worker(name: str, confidence: float) -> Agent:
        worker = Agent(name, at_once=4)
        worker.on_bid(lambda _: confidence)

        @worker.skill(saw)
        async def work(_: str) -> str:
            runs.append(name)
            await asyncio.sleep(60)
            return "sawn"

        return worker

    await mesh.start_on(1, make_worker("ada", 0.9))
    await mesh.start_on(2, make_worker("bo", 0.85))
    forming = (
        mesh.user.form_coalition("Build a shelf", {"plank": saw.with_input("oak")}, timeout=200) for _ in range(8)
    )
    teams = asyncio.gather(*forming)
    await asyncio.sleep(1.5)
    assert sorted(runs) == 4 * ["ada"] + 4 * ["bo"]
    await teams
    assert len(runs) == 8
