"""A hand-in keeps the need for a sandbox of the commits that it may continue."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest

from ampmesh.apps.board import Board


@pytest.mark.parametrize("mark", [{}, {"needsSandbox": True}])
def test_a_hand_in_keeps_the_need_for_a_sandbox(mark: dict[str, bool]) -> None:
    board = AsyncMock()
    board._queue._unpack.return_value = {"commit": "earlier", **mark}
    board._bundle_work.return_value = {"value": {"commit": "later"}}
    claimed = {"id": "task", "fencing": 1, "checkpoint": {"files": [{}]}}

    async def work() -> None:
        await (await Board._prepare(board, claimed, [], Mock())).hand_in()

    asyncio.run(work())
    assert board._report.call_args_list[0].kwargs["value"] == {"commit": "later", **mark}
