"""Rules of budgets, `map` and batches that need no node."""

import asyncio
import json
from collections import Counter
from typing import Any

import pytest

from ampmesh import Skill
from ampmesh.apps.runs import Runs
from ampmesh.define.map_skill import map_skill
from ampmesh.protocol.tally import Tally


def test_a_running_call_counts_against_the_budget() -> None:
    tally = Tally(Counter())
    states = [tally.hold(name, {"calls": 2}, None)["state"] for name in "abc"]
    assert states == ["open", "open", "used-up"]


def test_map_gives_its_timeout_to_each_call() -> None:
    async def call(_: Any, text: str, timeout: float | None) -> tuple[str, float | None]:
        return text, timeout

    mapped = map_skill(call, Skill("echo", "Repeats a text"), ["a", "b"], concurrency=2, key=None, timeout=3)
    assert asyncio.run(mapped) == [("a", 3), ("b", 3)]


def test_follow_waits_for_a_worker_but_not_for_a_budget(monkeypatch: pytest.MonkeyPatch) -> None:
    causes = iter(["worker", "worker", "budget"])

    async def send(*_: Any, **__: Any) -> str:
        return json.dumps({"id": "night", "state": "paused", "batch": {"pause": {"cause": next(causes)}}})

    monkeypatch.setattr(Runs, "_send", send)
    shown = asyncio.run(Runs(lambda: pytest.fail("No node is needed.")).follow("night"))
    assert shown["batch"]["pause"]["cause"] == "budget"
