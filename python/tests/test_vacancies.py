"""Which places an idle replica offers. docs/reference/calls.md has the rules."""

import asyncio
import time

import pytest
from fakes import with_fake_clock

from ampmesh.calls.limiter import PlaceCounts, Refusal
from ampmesh.calls.vacancies import Vacancies


class Worker:
    def __init__(self, free_count: int) -> None:
        self.free_count = free_count
        self.vacancies = Vacancies(None, lambda: PlaceCounts(self.free_count, 2, 30, 40), lambda: False)

    async def ask(self, sender: str, count: int = 1, waited_ms: int = 10) -> int:
        return (await self.vacancies.answer(sender, {"count": count, "waitedMs": waited_ms}))["count"]


@pytest.mark.parametrize(
    ("free", "started", "wanted", "offered"),
    [
        pytest.param(8, 0, 8, 1, id="a new replica"),
        pytest.param(8, 4, 8, 4, id="as many as it has started"),
        pytest.param(2, 8, 8, 2, id="as many as are free"),
        pytest.param(8, 8, 3, 3, id="as many as are wanted"),
        pytest.param(99, 99, 99, 64, id="the largest offer"),
    ],
)
@with_fake_clock
async def test_free_places_are_offered_at_once(free: int, started: int, wanted: int, offered: int) -> None:
    worker = Worker(free)
    for _ in range(started):
        worker.vacancies.note_start()
    assert await worker.ask("a", wanted) == offered
    assert time.monotonic() == 0


@with_fake_clock
async def test_a_busy_replica_states_its_queue_after_700_ms() -> None:
    reply = await Worker(0).vacancies.answer("a", {"count": 1, "waitedMs": 10})
    assert reply == {"count": 0, "queuedCount": 2, "usualMs": 40}
    assert time.monotonic() == 0.7


@with_fake_clock
async def test_a_replica_with_other_terms_is_refused() -> None:
    with pytest.raises(Refusal):
        await Worker(1).vacancies.answer("a", {"count": 1, "waitedMs": 10, "terms": "other"})


@pytest.mark.parametrize(("waited_ms", "offers"), [(300, [1, 0]), (500, [0, 1])])
@with_fake_clock
async def test_the_work_that_has_waited_longest_gets_the_place(waited_ms: int, offers: list[int]) -> None:
    worker = Worker(0)
    first = asyncio.ensure_future(worker.ask("a"))
    await asyncio.sleep(0.4)
    second = asyncio.ensure_future(worker.ask("b", waited_ms=waited_ms))
    await asyncio.sleep(0.1)

    worker.free_count = 1
    worker.vacancies.note_free()
    assert [await first, await second] == offers


@pytest.mark.parametrize(("returner", "seconds", "offered"), [("a", 0, 1), ("c", 0.4, 0), ("c", 0.6, 1)])
@with_fake_clock
async def test_a_place_is_offered_again_once_it_is_returned_or_unused(
    returner: str, seconds: float, offered: int
) -> None:
    worker = Worker(1)
    await worker.ask("a")
    await worker.ask(returner, count=0)
    await asyncio.sleep(seconds)
    assert await worker.ask("b") == offered


@with_fake_clock
async def test_the_next_offer_waits_until_moved_work_had_time_to_fail() -> None:
    worker = Worker(8)
    await worker.ask("a")
    asyncio.get_running_loop().call_later(0.1, worker.vacancies.note_start)
    assert await worker.ask("b") == 1
    assert time.monotonic() == pytest.approx(0.15)
