"""Callers take turns at a worker's places. `test/python/shared-cases/turns.test.ts` replays the same table."""

import asyncio
import json
import math
import time
from pathlib import Path
from typing import Any

import pytest
from fakes import with_fake_clock

from ampmesh.calls.limiter import Limiter, Refusal
from ampmesh.calls.place_claim import Claim
from ampmesh.define.waiting_inputs import WAITING_BYTES_MAX, WaitingInputs

CASES = json.loads((Path(__file__).parent / "shared_cases/turns.json").read_text(encoding="utf-8"))["cases"]


@pytest.mark.parametrize("case", CASES, ids=lambda case: case["name"])
@with_fake_clock
async def test_callers_take_turns(case: dict[str, Any]) -> None:
    limiter = Limiter(1)
    started: list[str] = []
    refused: list[str] = []

    async def work(name: str) -> None:
        claim = Claim(origins=(name[0],))
        try:
            await limiter.reserve(claim, time.monotonic() + 4 if name.endswith("!") else math.inf, case["queue"])
        except Refusal:
            refused.append(name)
            return

        started.append(name)
        await asyncio.sleep(1)
        limiter.note_end(claim, 1, 1, False)
        limiter.release(claim)

    await work("measured")
    async with asyncio.TaskGroup() as group:
        for name in ["holder", *case["arrivals"].split()]:
            group.create_task(work(name))
            await asyncio.sleep(0.001)

    assert " ".join(started[2:]) == case["started"]
    assert " ".join(refused) == case["refused"]


def test_one_caller_leaves_room_for_the_inputs_of_others() -> None:
    inputs = WaitingInputs()
    tenth = bytes(WAITING_BYTES_MAX // 10)
    with inputs.holding("batch", [tenth] * 8):
        with pytest.raises(Refusal), inputs.holding("batch", tenth):
            pass
        with inputs.holding("ada", tenth):
            pass
