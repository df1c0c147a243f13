"""The account of one input of a batch asks its runner for a larger lease."""

import asyncio
from unittest.mock import Mock

from fakes import with_fake_clock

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
