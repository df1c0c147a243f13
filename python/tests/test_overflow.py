"""Which waiting work a busy replica passes on. docs/reference/calls.md has the rules."""

import asyncio
import math
from collections.abc import Callable
from contextlib import nullcontext, suppress
from dataclasses import replace
from functools import partial
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import handling_on, make_connection, with_fake_clock

from ampmesh import AmpError
from ampmesh.calls.limiter import Limiter, PlaceCounts, Refusal
from ampmesh.calls.outgoing import Request
from ampmesh.calls.overflow import MovableWork, Overflow, OverflowInit
from ampmesh.define.skill_overflow import SkillOverflow
from ampmesh.work.tracking import WorkTracker

CALL = MovableWork("caller", "any")


class Pool:
    """A busy replica, where a call waits 1 s and takes 1 s. The others make one offer, and are then busy too."""

    def __init__(self) -> None:
        self.replicas = {"idle": False}
        self.offer: dict[str, int] = {}
        self.is_refusing = False
        self.is_retiring = False
        self.requests: list[dict[str, Any]] = []
        self.moved: dict[int, str] = {}
        self.init = OverflowInit(
            "report",
            "terms",
            describe=lambda: PlaceCounts(0, 0, wait_ms=1000, usual_ms=1000),
            list_replicas=AsyncMock(side_effect=lambda: self.replicas),
            is_failing=lambda: False,
            is_retiring=lambda: self.is_retiring,
        )

    def queue(self, works: list[MovableWork]) -> list[Callable[[], None]]:
        overflow = Overflow(Mock(connection=make_connection()), self.init)
        return [overflow.add(one, partial(self.moved.__setitem__, at)) for at, one in enumerate(works)]

    async def answer(self, _connection: object, _outgoing: object, request: Request, *_: object) -> tuple[None, Any]:
        self.requests.append(request.value)
        if self.is_refusing:
            raise AmpError("AMP-1407", "It is stopping.")

        offer = self.offer
        self.offer = {}
        await asyncio.sleep(0.1 if offer else 0.7)
        return None, {"count": 0, "queuedCount": 1000, "usualMs": 1000, **offer}


@pytest.fixture
def pool(monkeypatch: pytest.MonkeyPatch) -> Pool:
    made = Pool()
    monkeypatch.setattr("ampmesh.calls.overflow.call_replicas", made.answer)
    return made


@pytest.mark.parametrize(
    ("offer", "moved_count"),
    [
        pytest.param({"count": 0}, 0, id="no place"),
        pytest.param({"count": 3}, 3, id="one call for each place"),
        pytest.param({"count": 1, "usualMs": 0}, 1, id="a new replica"),
        pytest.param({"count": 1, "usualMs": 6000}, 1, id="three times as slow"),
        pytest.param({"count": 1, "usualMs": 6001}, 0, id="slower still"),
        pytest.param({"count": 2, "usualMs": 250}, 4, id="short work in a batch"),
        pytest.param({"count": 1, "usualMs": 1}, 10, id="at most a fair share"),
    ],
)
@with_fake_clock
async def test_an_offer_gets_the_oldest_calls(pool: Pool, offer: dict[str, int], moved_count: int) -> None:
    pool.offer = offer
    pool.queue([CALL] * 20)
    await asyncio.sleep(2)
    assert pool.moved == dict.fromkeys(range(moved_count), "idle")


@with_fake_clock
async def test_a_new_replica_gets_no_batch_of_short_calls(pool: Pool) -> None:
    pool.init = replace(pool.init, describe=lambda: PlaceCounts(0, 0, wait_ms=1000, usual_ms=10))
    pool.offer = {"count": 1, "usualMs": 0}
    pool.queue([CALL] * 20)
    await asyncio.sleep(2)
    assert list(pool.moved) == [0]


@pytest.mark.parametrize(("queued_there", "moved"), [(0, [0, 1, 2, 3]), (3, [3]), (4, [])])
@with_fake_clock
async def test_a_retiring_replica_passes_on_calls_that_lose_no_rank(
    pool: Pool, queued_there: int, moved: list[int]
) -> None:
    pool.is_retiring = True
    pool.offer = {"queuedCount": queued_there}
    pool.queue([CALL] * 4)
    await asyncio.sleep(2)
    assert list(pool.moved) == moved


@pytest.mark.parametrize(("is_instance", "moved"), [(False, [2]), (True, [1, 2])])
@with_fake_clock
async def test_work_moves_within_its_scope_and_never_to_its_sender(
    pool: Pool, is_instance: bool, moved: list[int]
) -> None:
    pool.replicas = {"idle": is_instance}
    pool.offer = {"count": 3}
    pool.queue([MovableWork("idle", "any"), MovableWork("caller", "instances"), CALL])
    await asyncio.sleep(2)
    assert list(pool.moved) == moved


@pytest.mark.parametrize(("call_count", "asked_count"), [(1, 4), (5, 8), (100, 64)])
@with_fake_clock
async def test_after_10_ms_it_asks_three_more_replicas_than_calls_wait(
    pool: Pool, call_count: int, asked_count: int
) -> None:
    pool.replicas = {f"w{at}": False for at in range(70)}
    pool.queue([CALL] * call_count)
    await asyncio.sleep(0.5)
    assert pool.requests == [{"count": call_count, "waitedMs": 10, "terms": "terms"}] * asked_count


@pytest.mark.parametrize(("waited", "counts"), [(0.009, []), (0.05, [1, 0])])
@with_fake_clock
async def test_started_work_stays_and_its_offer_is_returned(pool: Pool, waited: float, counts: list[int]) -> None:
    pool.offer = {"count": 1}
    [start] = pool.queue([CALL])
    await asyncio.sleep(waited)
    start()

    await asyncio.sleep(5)
    assert pool.moved == {}
    assert [one["count"] for one in pool.requests] == counts


@with_fake_clock
async def test_a_replica_that_is_added_later_gets_waiting_work(pool: Pool) -> None:
    pool.replicas = {}
    pool.offer = {"count": 1}
    pool.queue([CALL])
    await asyncio.sleep(3)

    pool.replicas = {"new": False}
    await asyncio.sleep(1)
    assert pool.moved == {0: "new"}


@with_fake_clock
async def test_a_replica_that_refuses_is_asked_again_only_after_a_pause(pool: Pool) -> None:
    pool.is_refusing = True
    pool.queue([CALL])
    await asyncio.sleep(7)
    assert [one["waitedMs"] // 1000 for one in pool.requests] == [0, 5]


@pytest.mark.parametrize(("left", "is_refusing", "moves"), [(19, False, True), (21, False, False), (19, True, False)])
@with_fake_clock
async def test_work_that_a_stop_might_cut_off_moves_if_a_replica_answers(
    pool: Pool, left: int, is_refusing: bool, moves: bool
) -> None:
    pool.is_refusing = is_refusing
    limiter = Limiter(1)
    overflow = SkillOverflow(Mock(connection=make_connection()), pool.init, limiter, "report")
    overflow.stops_at = 10 + left
    async with handling_on(limiter, "report"):
        waiting = asyncio.ensure_future(overflow.await_place(CALL, math.inf, 10))
        await asyncio.sleep(10)

    with (
        pytest.raises(Refusal, check=lambda refusal: (refusal.kind, refusal.to) == ("moved", "idle"))
        if moves
        else nullcontext()
    ):
        await waiting
    assert limiter.is_full != moves


@pytest.mark.parametrize("state", ["stopping", "retiring", "failing"])
@with_fake_clock
async def test_a_replica_that_stops_or_fails_takes_no_work_of_others(state: str) -> None:
    connection = make_connection()
    if state == "stopping":
        connection.workload.draining.set()
    init = Mock(terms=None, is_failing=lambda: state == "failing", is_retiring=lambda: state == "retiring")

    with pytest.raises(Refusal):
        await Overflow(Mock(connection=connection), init).vacancies.answer("busy", {"count": 1, "waitedMs": 10})


@pytest.mark.parametrize(
    ("ends", "seconds", "is_failing"),
    [("", 0, False), ("ok error", 599, True), ("error", 600, False), ("error ok", 0, False)],
)
@with_fake_clock
async def test_a_skill_fails_for_ten_minutes_after_its_latest_call_did(
    ends: str, seconds: int, is_failing: bool
) -> None:
    tracker = WorkTracker()
    for end in ends.split():
        with suppress(ValueError), tracker.track("report"):
            if end == "error":
                raise ValueError

    await asyncio.sleep(seconds)
    assert tracker.is_failing("report") == is_failing
