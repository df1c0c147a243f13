"""Coalitions by auction: the table that TypeScript also passes, and busy bidders in virtual time."""

import asyncio
import json
import math
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from fractions import Fraction
from pathlib import Path
from typing import Any

import pytest
from pydantic import BaseModel

from ampmesh import Agent, AmpError, CallForBids, Message, Skill, TimedBid
from ampmesh.define.typed import Part
from ampmesh.protocol.auction.assign_parts import Bid, Capacity, Lot, Pair, assign_parts
from ampmesh.protocol.wire import new_id
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1)
both_ways = pytest.mark.parametrize("by_mail", [False, True])

table = json.loads((Path(__file__).parent / "assignments.json").read_text())
render = Skill("render", "Renders a frame of a film", read_only=True, bids_see_input=True)
train = Skill("train", "Trains a neural network", read_only=True)


def to_bid(brief: dict[str, Any]) -> Bid:
    one = {**table["defaults"], **brief}
    capacity = Capacity(one["placeCount"], one["freeCount"], one["waitMs"], one["usualMs"], one["idleMs"])
    bid = Bid(
        one["bidder"], one["bidder"], capacity, one["confidence"], one.get("timeMs"), one["trust"], one.get("handicap")
    )
    return replace(bid, rating=one.get("rating"), merit=one.get("merit"))


@pytest.mark.parametrize("row", table["rows"], ids=lambda row: row["name"])
def test_assignment(row: dict[str, Any]) -> None:
    lots = [Lot(lot.get("count", 1), [to_bid(one) for one in lot["bids"]]) for lot in row["lots"]]
    pairs = [Pair(**one) for one in row.get("pairs", [])]
    awards = assign_parts(lots, row.get("members", {}), pairs, row.get("leftMs", 60_000))

    words = [[str(one.lot), one.winner.bidder, one.because, *(bid.bidder for bid in one.backups)] for one in awards]
    assert [" ".join(one) for one in words] == row["awards"]


async def work(seconds: str) -> str:
    await asyncio.sleep(float(seconds))
    return "done"


def gpu(name: str, bid: Callable[[CallForBids], Any] | None = None, by_mail: bool = False) -> Agent:
    agent = Agent(name, at_once=1)
    agent.skill(render)(work)
    agent.skill(train)(work)
    if bid is not None:
        agent.on_bid(bid)
    if by_mail:
        agent.on("cfp")(lambda message: None)
    return agent


async def form(mesh: Mesh, *parts: Part) -> list[str]:
    team = await mesh.user.form_coalition("Make a scene", {f"p{at}": one for at, one in enumerate(parts)})
    return list(team.workers.values())


async def seconds_of(*jobs: Awaitable[object]) -> int:
    started_at = time.monotonic()
    await asyncio.gather(*jobs)
    return int(time.monotonic() - started_at)


@pytest.mark.parametrize(("confidence", "reply"), [(0.9, "bid"), (None, "refuse")])
async def test_a_call_without_skills_asks_on_bid(mesh: Mesh, confidence: float | None, reply: str) -> None:
    replies: list[Message] = []
    requester, bidder = Agent("requester"), gpu("bidder", lambda call: confidence)
    for kind in ("bid", "refuse"):
        requester.on(kind)(lambda message: replies.append(message))
    await mesh.start(requester, bidder)

    deadline = int(time.time() * 1000) + 30_000
    await requester.send("cfp", to=bidder.did, task=new_id(), content="Render a frame", deadlineAt=deadline)
    await mesh.until(lambda: replies)
    assert [(one["type"], one.get("confidence")) for one in replies] == [(reply, confidence)]


@both_ways
async def test_the_error_names_the_part_without_a_bid(mesh: Mesh, by_mail: bool) -> None:
    await mesh.start(gpu("only", lambda call: 0.5 if call.input == "1" else None, by_mail))

    with pytest.raises(AmpError, match=r"\(nobody bid for p1\)"):
        await form(mesh, render.with_input("1"), render.with_input("2"))


@both_ways
async def test_experts_get_their_own_parts(mesh: Mesh, by_mail: bool) -> None:
    await mesh.start(
        gpu("renderer", lambda call: 0.9 if call.skill == "render" else 0.1, by_mail),
        gpu("trainer", lambda call: Fraction(9, 10) if call.skill == "train" else 0.1, by_mail),
        gpu("dabbler", lambda call: 0.3, by_mail),
    )
    assert await form(mesh, render.with_input("1"), train.with_input("1")) == ["renderer", "trainer"]


@both_ways
async def test_bids_see_the_input(mesh: Mesh, by_mail: bool) -> None:
    await mesh.start(
        gpu("one", lambda call: 0.9 if call.input == "1" else None, by_mail),
        gpu("two", lambda call: 0.9 if call.input == "2" else None, by_mail),
    )
    assert await form(mesh, *map(render.with_input, "212")) == ["two", "one", "two"]


@both_ways
async def test_a_promise_holds_from_the_start_of_each_part(mesh: Mesh, by_mail: bool) -> None:
    await mesh.start(gpu("only", lambda call: TimedBid(0.8, 5), by_mail))
    busy = asyncio.ensure_future(mesh.user.call(render, "5"))
    await asyncio.sleep(1)
    assert 12 <= await seconds_of(busy, form(mesh, *map(train.with_input, "44"))) <= (18 if by_mail else 12)


async def test_coalitions_spread_over_idle_workers(mesh: Mesh) -> None:
    await mesh.start(*(gpu(f"gpu{at}") for at in range(5)))
    assert await seconds_of(*(form(mesh, train.with_input("10")) for _ in range(10))) == 20
    assert await seconds_of(form(mesh, *[train.with_input("1")] * 100)) == 20


async def test_a_cancelled_coalition_frees_its_places(mesh: Mesh) -> None:
    await mesh.start(gpu("only"))
    forming = [asyncio.ensure_future(form(mesh, *[train.with_input("20")] * 2)) for _ in range(3)]
    await asyncio.sleep(1)
    for one in forming:
        one.cancel()
    assert await seconds_of(form(mesh, train.with_input("1"))) == 1


class Sample(BaseModel):
    data: bytes
    share: float


@both_ways
async def test_the_error_has_the_finished_results_with_exact_values(mesh: Mesh, by_mail: bool) -> None:
    echo = Skill("echo", "Repeats a sample", input=Sample, output=Sample)
    agent = gpu("only", None, by_mail)
    agent.skill(echo)(lambda sample: sample)
    await mesh.start(agent)

    sample = Sample(data=b"\xff" * 300_000, share=math.inf)
    with pytest.raises(AmpError) as raised:
        await form(mesh, echo.with_input(sample), train.with_input("no number"))
    assert list(raised.value.facts.pop("receipt")["parts"]) == ["p0"]
    assert raised.value.facts == {"missing": ["p1"], "results": {"p0": sample}, "workers": {"p0": "only"}}


@both_ways
async def test_a_bidder_outside_the_audience_sees_no_input(mesh: Mesh, by_mail: bool) -> None:
    carve = Skill("carve", "Carves a name", bids_see_input=True, audience=["carvers"])
    seen: list[CallForBids] = []
    agent = gpu("closed", seen.append, by_mail)
    agent.skill(carve)(work)
    await mesh.start(agent)

    with pytest.raises(AmpError, match="not in its audience"):
        await form(mesh, carve.with_input("Secret"))
    assert seen == []


async def test_a_bidder_that_has_just_stopped_delays_nothing(mesh: Mesh) -> None:
    best = gpu("best", lambda call: 0.9)
    await mesh.start_on(1, best, gpu("other"))
    assert await form(mesh, train.with_input("0")) == ["best"]

    await best._connection.close()
    for _ in range(3):
        assert await seconds_of(form(mesh, train.with_input("0.3"))) == 0
