"""Which values a task carries itself. `test/node/queues/queue-contract.ts` has the same sizes."""

import asyncio
from typing import Any

import pytest

from ampmesh import Agent
from ampmesh.queue.inline_value import fits_inline
from ampmesh.testing import Mesh


def nest(depth: int) -> Any:
    return [nest(depth - 1)] if depth else 0


FITTING = ["x" * 61_000, "语" * 20_000, '"' * 30_000, "é" * 30_000, [1] * 9_000, [{"a": 1}] * 500, nest(28)]
BEYOND = [
    *["x" * 62_000, "语" * 21_000, "\x7f" * 60_000, [1] * 9_995, [1e-06] * 9_000, nest(29)],
    *[{"constructor": 1}, {"k" * 257: 1}, {str(key): 0 for key in range(1_001)}, 2**60, "\ud800"],
]


def test_a_value_fits_up_to_the_limits_of_a_message() -> None:
    assert [fits_inline(value) for value in FITTING] == [True] * len(FITTING)
    assert [fits_inline(value) for value in BEYOND] == [False] * len(BEYOND)
    assert not fits_inline("x" * 31_000, beside={"value": "x" * 31_000})


@pytest.mark.mesh(nodes=2, seed=1)
async def test_each_of_them_comes_back_whole(mesh: Mesh) -> None:
    worker = Agent("worker")
    worker.serves("sizes")(lambda task: task.value)
    await mesh.start(worker)

    queue = mesh.user.queue("sizes")
    ids = [await queue.add(value) for value in [*FITTING, *BEYOND]]
    assert await asyncio.gather(*map(queue.result, ids)) == [*FITTING, *BEYOND]
