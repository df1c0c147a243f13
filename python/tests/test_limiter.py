"""The places that an agent's skills share. docs/reference/calls.md has the rules."""

import asyncio
import math
import time
from collections.abc import Callable
from contextlib import nullcontext
from functools import partial
from typing import Any
from unittest.mock import Mock

import pytest
from fakes import handling_on, with_fake_clock

from ampmesh.calls.limiter import Limiter, PlaceCounts, Refusal
from ampmesh.calls.outgoing import Request
from ampmesh.calls.place_claim import Claim
from ampmesh.define.lending import (
    freeing_place,
    freeing_place_for,
    lending_to_listeners,
    lending_to_reader,
)


async def work(
    limiter: Limiter, skill: str, seconds: float, timeout: float = math.inf, around: Callable[[], Any] = nullcontext
) -> float | str:
    """Returns the seconds that it has waited for a place, or the kind of its refusal."""
    arrived_at = time.monotonic()
    try:
        async with handling_on(limiter, skill, arrived_at + timeout, 3), around():
            waited = time.monotonic() - arrived_at
            await asyncio.sleep(seconds)
    except Refusal as refusal:
        return refusal.kind
    return waited


async def make_measured_limiter() -> Limiter:
    limiter = Limiter(1, is_shared=True)
    await work(limiter, "slow", 100)
    await work(limiter, "quick", 1)
    return limiter


@with_fake_clock
async def test_a_bounded_queue_is_served_in_the_order_of_arrival() -> None:
    limiter = Limiter(2)
    assert await asyncio.gather(*(work(limiter, "a", 1) for _ in range(6))) == [0, 0, 1, 1, 2, "overloaded"]


@pytest.mark.parametrize(
    ("skill", "timeout", "end"), [("quick", 3, 1), ("quick", 2, "overloaded"), ("slow", 50, "overloaded")]
)
@with_fake_clock
async def test_a_call_is_judged_by_the_durations_of_its_own_skill(skill: str, timeout: int, end: object) -> None:
    limiter = await make_measured_limiter()
    assert await asyncio.gather(work(limiter, "quick", 1), work(limiter, skill, 1, timeout)) == [0, end]


@pytest.mark.parametrize(("ahead", "end"), [("quick", 2), ("slow", "overloaded")])
@with_fake_clock
async def test_queued_work_counts_with_the_duration_of_its_skill(ahead: str, end: object) -> None:
    limiter = await make_measured_limiter()
    ends = await asyncio.gather(work(limiter, "quick", 1), work(limiter, ahead, 1), work(limiter, "quick", 1, 10))
    assert ends == [0, 1, end]


@with_fake_clock
async def test_a_call_whose_turn_comes_too_late_leaves_the_place_to_the_next() -> None:
    limiter = await make_measured_limiter()
    ends = await asyncio.gather(work(limiter, "slow", 9), work(limiter, "quick", 1, 10), work(limiter, "quick", 1))
    assert ends == [0, "overloaded", 9]


@with_fake_clock
async def test_cancelled_work_never_shortens_the_usual_duration() -> None:
    limiter = await make_measured_limiter()
    for skill in ("slow", "quick"):
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(work(limiter, skill, 100), 10)

    assert limiter.usual_seconds_of("slow") == 100
    assert 1 < limiter.usual_seconds_of("quick") < 10


@pytest.mark.parametrize(
    ("around", "waits"),
    [
        pytest.param(nullcontext, [0, 10, 11], id="held"),
        pytest.param(freeing_place, [0, 0, 1], id="freed"),
        pytest.param(partial(lending_to_reader, "reader"), [0, 10, 0], id="lent to their caller"),
        pytest.param(partial(lending_to_reader, "another"), [0, 10, 5], id="lent to a reader that stands still"),
        pytest.param(lending_to_listeners, [0, 10, 11], id="lent to another trace"),
    ],
)
@with_fake_clock
async def test_a_lent_place_is_free_only_for_other_skills(around: Callable[[], Any], waits: list[int]) -> None:
    limiter = Limiter(1, is_shared=True)
    lender = work(limiter, "own", 10, around=around)
    assert await asyncio.gather(lender, work(limiter, "own", 1), work(limiter, "other", 1)) == waits


@with_fake_clock
async def test_a_handler_lends_one_place_until_it_ends_however_many_branches_wait() -> None:
    limiter = Limiter(3, is_shared=True)

    async def wait() -> None:
        async with lending_to_reader("reader"):
            await asyncio.sleep(10)

    async with handling_on(limiter, "own"):
        branches = asyncio.gather(wait(), wait())
        await asyncio.sleep(1)
        assert limiter.describe_for("own").free_count == 2

    assert limiter.describe_for("own").free_count == 3
    await branches
    assert limiter.describe_for("own").free_count == 3


@with_fake_clock
async def test_the_reader_of_a_stream_holds_its_place_only_while_it_has_an_item() -> None:
    limiter = Limiter(1)

    async def read(_: object) -> None:
        assert limiter.is_full

    async with handling_on(limiter):
        async with freeing_place_for(Request("scan", "", 10, {}, on_item=read)) as request:
            for page in range(2):
                await asyncio.sleep(0.01)
                assert not limiter.is_full
                await request.on_item(page)
        assert limiter.is_full


@pytest.mark.parametrize(("is_chosen", "back_at"), [(False, 1), (True, 10)])
@with_fake_clock
async def test_only_a_written_limit_delays_a_handler_whose_wait_has_ended(is_chosen: bool, back_at: int) -> None:
    limiter = Limiter(1, is_chosen=is_chosen)

    async def call_another() -> float:
        async with handling_on(limiter):
            async with freeing_place():
                await asyncio.sleep(1)
            return time.monotonic()

    async def hold() -> None:
        async with handling_on(limiter):
            await asyncio.sleep(10)

    assert await asyncio.gather(call_another(), hold()) == [back_at, None]


@with_fake_clock
async def test_moved_work_leaves_the_queue_and_the_stated_wait() -> None:
    limiter = await make_measured_limiter()
    on_queued = Mock()
    await limiter.acquire(Claim(time_ms=5000))
    waiting = asyncio.ensure_future(limiter.acquire(Claim(skill="slow", on_queued=on_queued)))
    await asyncio.sleep(1)
    assert limiter.describe_for("quick") == PlaceCounts(0, queued_count=1, wait_ms=104_000, usual_ms=1000)

    [refuse] = on_queued.call_args.args
    refuse(Refusal("moved", ""))
    with pytest.raises(Refusal):
        await waiting
    on_queued.return_value.assert_called_once()
    assert limiter.describe_for("quick") == PlaceCounts(0, queued_count=0, wait_ms=4000, usual_ms=1000)


@with_fake_clock
async def test_watchers_learn_of_a_free_place_only_when_nothing_waits() -> None:
    limiter = Limiter(1)
    limiter.watchers.append(watcher := Mock())
    await asyncio.gather(work(limiter, "a", 1), work(limiter, "a", 1))
    assert [name for name, *_ in watcher.method_calls[:3]] == ["note_start", "note_start", "note_free"]
