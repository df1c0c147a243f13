"""The account of one input of a batch asks its runner for a larger lease, and gives back what it does not need."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import with_fake_clock

from ampmesh.protocol.grants import UNKNOWN_CALL, estimate_unseen
from ampmesh.protocol.wire import Message
from ampmesh.thinking.tab import Tab


@with_fake_clock
async def test_the_last_tokens_do_not_end_the_calls() -> None:
    async def grant_calls_only(request: Message) -> Message:
        return {"ceiling": {"calls": request["needs"]["calls"], "tokens": 2_000}}

    tab = Tab(Mock(spawn=asyncio.ensure_future), {"ceiling": {"calls": 0, "tokens": 0}}, grant_calls_only, {})
    demand = {"tokens": 4_000, "cost": 0, "promptTokens": 10}

    for count in (1, 2):
        assert tab.judge(demand) == "held"
        await asyncio.sleep(0)
        assert (tab.judge(demand), tab.ceiling["calls"]) == ("open", count)
        tab.account = Mock(uses={"calls": count, "tokens": 2_000, "cost": 0})


@with_fake_clock
async def test_a_closed_tab_asks_for_no_lease() -> None:
    connection = Mock()
    tab = Tab(connection, {"ceiling": {"calls": 0}}, Mock(), {})
    tab.close()

    assert tab.judge(None) == "wait"
    connection.spawn.assert_not_called()


@pytest.mark.parametrize(
    ("is_tight", "step", "kept_tokens"),
    [(True, "end", 0), (True, "failed", 0), (True, "alive", 4_000), (False, "end", 4_000), (False, "failed", 4_000)],
)
@with_fake_clock
async def test_a_tight_lease_is_given_back_when_its_call_is_over(is_tight: bool, step: str, kept_tokens: int) -> None:
    runner = AsyncMock(return_value="held")
    tab = Tab(Mock(spawn=asyncio.ensure_future), {"ceiling": {"tokens": 4_000}, "isTight": is_tight}, runner, {})

    tab.note({"step": step}, {"calls": 0, "tokens": 0, "cost": 0})
    await asyncio.sleep(0)

    assert tab.ceiling == {"tokens": kept_tokens}
    assert runner.await_count == (0 if kept_tokens else 1)


@with_fake_clock
async def test_a_tight_lease_does_not_cover_the_next_call_of_a_thought() -> None:
    runner = AsyncMock(return_value="held")
    tab = Tab(Mock(spawn=asyncio.ensure_future), {"ceiling": {"tokens": 4_000}, "isTight": True}, runner, {})

    tab.note({"step": "ask"}, {"calls": 1, "tokens": 25, "cost": 0})
    assert tab.judge(None) == "held"


def test_a_call_that_holds_a_whole_budget_counts_with_a_hundredth_of_its_cost() -> None:
    assert estimate_unseen(UNKNOWN_CALL, {"tokens": 1e6, "cost": 50}, 2) == {"tokens": 200, "cost": 0.5}
