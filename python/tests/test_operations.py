"""Queues, votes and the answer cache, with agents in this process."""

import asyncio
from typing import Any

import pytest
from conftest import play, until, until_found

from ampmesh import Agent, AmpError, Message, QueuedTask, Task


def test_a_queue_returns_every_value_unchanged_and_reports_a_dead_task() -> None:
    echo = Agent("echo")

    @echo.serves("echo", at_once=2)
    def work(task: QueuedTask) -> Any:
        return 1 / 0 if task.value == "fail" else task.value

    async def scene(agent: Agent) -> None:
        queue = agent.queue("echo")
        async with echo:
            for value in [None, 0, "ü" * 100_000, 4820117365509923417, 1e20, {"constructor": [{}] * 50}]:
                assert await queue.result(await queue.add(value)) == value
            with pytest.raises(AmpError, match="AMP-2003"):
                await queue.result(await queue.add("fail", tries=1))

    play("queue-test", scene)


def test_a_vote_names_who_does_not_vote() -> None:
    voters = [Agent(f"taster-{number}") for number in range(2)]
    for one in voters:
        one.can("Tastes olive oil")(lambda task: "good")
    voters[0].votes(lambda ballot: ballot.options[1])

    async def scene(agent: Agent) -> None:
        async with voters[0], voters[1]:
            while len(await agent.discover("Tastes olive oil", similarity=0.95)) < 2:
                await asyncio.sleep(0.02)
            decision = await agent.decide("Which?", ["mild", "sharp"], who="Tastes olive oil", count=2, timeout=60)
            assert decision.outcome == "sharp"
            assert decision.absent == {voters[1].did: "it has no `on_ballot` handler"}

    play("vote-test", scene)


@pytest.mark.parametrize(("skill", "pure", "runs"), [("Spells Greek words", True, 1), ("Rolls dice", False, 2)])
def test_only_a_pure_function_is_answered_from_the_cache(skill: str, pure: bool, runs: int) -> None:
    worker, calls = Agent(f"pure-{pure}"), []

    @worker.can(skill, read_only=True, pure=pure)
    def work(task: Task) -> str:
        calls.append(task.id)
        return "four"

    async def scene(agent: Agent) -> None:
        async with worker:
            await until_found(agent, skill)
            assert [(await agent.ask(skill)).text for _ in range(2)] == ["four", "four"]

    play("cache-test", scene)
    assert len(calls) == runs


def test_a_listener_gets_only_requests_that_reach_the_threshold() -> None:
    listener, heard = Agent("listener"), []
    listener.can("Grows tulips")(lambda task: "done")

    @listener.on("broadcast")
    async def hear(message: Message) -> None:
        heard.append(message["query"])

    async def scene(agent: Agent) -> None:
        async with listener:
            await until_found(agent, "Grows tulips")
            for query in ["Compile the kernel", "Grow tulips"]:
                await agent.send("broadcast", query=query)
            await until(lambda: "Grow tulips" in heard)

    play("listener-test", scene)
    assert heard == ["Grow tulips"]
