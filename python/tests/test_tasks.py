"""An award that arrives again after its task has ended."""

import asyncio
from contextlib import nullcontext
from types import SimpleNamespace
from typing import Any

import pytest
from fakes import open_idle_account

from ampmesh.calls.limiter import Limiter
from ampmesh.calls.place_claim import Claim
from ampmesh.work.tasks import Task, Tasks


def award_twice(first: dict[str, Any], second: dict[str, Any], fails: bool = False) -> tuple[int, list[Any], list[str]]:
    """Returns how often the handler ran, the answers, and the ids of the acknowledged awards."""
    runs: list[Task] = []
    answers: list[Any] = []
    confirmed: list[str] = []

    async def work(task: Task) -> str:
        runs.append(task)
        if fails:
            raise ValueError(f"run {len(runs)}")
        return f"run {len(runs)}"

    async def run() -> None:
        ended = asyncio.Event()

        async def send(**message: Any) -> None:
            if message["type"] != "progress":
                answers.append(message)

        async def confirm(message: Any, level: str) -> None:
            confirmed.append(message["id"])
            ended.set()

        async def stay(*_: object) -> Claim:
            return Claim()

        connection: Any = SimpleNamespace(
            name="worker",
            features=(),
            send=send,
            confirm=confirm,
            spawn=asyncio.create_task,
            loop=asyncio.get_running_loop(),
            node=SimpleNamespace(keep=None),
            workload=SimpleNamespace(hold=nullcontext, scopes={}),
        )
        overflow: Any = SimpleNamespace(await_place=stay)
        tasks = Tasks(connection, work, Limiter(1), overflow, lambda _: False, open_idle_account)
        for key, fields in (("a", first), ("b", second)):
            ended.clear()
            tasks.start({"type": "award", "id": key, "from": "runner", "task": "pay", "fencing": 1, **fields})
            await ended.wait()

    asyncio.run(run())
    return len(runs), answers, confirmed


REPEATABLE = {"ext": {"amp/repeatable": True}}


@pytest.mark.parametrize("fails", [False, True])
def test_a_repeatable_award_gets_the_same_answer_and_runs_once(fails: bool) -> None:
    runs, answers, confirmed = award_twice(REPEATABLE, REPEATABLE, fails)
    assert runs == 1
    assert answers[0]["type"] == ("failure" if fails else "result")
    assert answers[1] == {**answers[0], "parent": "b"}
    assert confirmed == ["a", "b"]


@pytest.mark.parametrize("other", [{"fencing": 2}, {"from": "stranger"}, {"task": "refund"}, {"ext": {}}])
def test_another_award_runs(other: dict[str, Any]) -> None:
    assert award_twice(REPEATABLE, {**REPEATABLE, **other})[0] == 2
