"""Loops of reactions, in virtual time. test/client/chains has the same cases for TypeScript."""

import asyncio
import itertools
import json
import os
import random
from collections.abc import Awaitable, Callable
from contextlib import suppress
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Skill, State, Topic
from ampmesh.protocol.chain import begin_chain, parse_chain
from ampmesh.testing import Mesh

TEXTS = json.loads((Path(__file__).parents[2] / "test/client/chains/texts.json").read_text(encoding="utf-8"))
KINDS = ["topic", "claim", "belief", "trace", "submit", "task"]
SEEDS = range(int(os.environ.get("AMPMESH_TEST_SEEDS", len(KINDS))))
BEGIN = Skill("begin", "Wakes the first member")
Member = tuple[str, str]
"""A name, and the kind of event that wakes it."""

in_mesh = pytest.mark.mesh(nodes=2, seed=1, timeout=100_000)
_events = itertools.count()


class Provider:
    def __init__(self, mesh: Mesh, seconds: float) -> None:
        self.calls = 0
        self._seconds = seconds
        mesh.llm = self.answer

    async def answer(self, _: str) -> str:
        self.calls += 1
        return await asyncio.sleep(self._seconds, "draft")


def inbox_of(name: str) -> Skill[str, str]:
    return Skill(name, f"Works for {name}", state=State(name))


async def wake(agent: Agent, member: Member) -> None:
    name, kind = member
    text = f"{name} {next(_events)}"
    if kind == "topic":
        await agent.publish(Topic(name), text)
    elif kind == "claim":
        await agent.graph.claim(text)
    elif kind == "belief":
        await agent.graph.set("report", name, text)
    elif kind == "trace":
        await agent.traces.deposit(f"{name}/draft")
    elif kind == "task":
        await agent.queue(name).add(text)
    else:
        await agent.submit(inbox_of(name), text, key="report")


def make_member(agent: Agent, member: Member, following: Member) -> Agent:
    name, kind = member

    async def react(event: Any) -> str:
        if kind != "claim" or event.text.startswith(f"{name} "):
            # In a test mesh, a reaction that meets a spent budget would fail the test.
            with suppress(AmpError):
                await agent.llm(name)
                await wake(agent, following)
        return "is done"

    registrations: dict[str, Callable[[], Callable[[Callable[[Any], Awaitable[str]]], object]]] = {
        "topic": lambda: agent.on_topic(Topic(name)),
        "claim": lambda: agent.on_claim,
        "belief": lambda: agent.on_belief(name),
        "trace": lambda: agent.on_trace(f"{name}/"),
        "submit": lambda: agent.skill(inbox_of(name)),
        "task": lambda: agent.serves(name),
    }
    registrations[kind]()(react)
    return agent


async def start_circle(mesh: Mesh, seed: int, prefix: str, budget: Any) -> tuple[list[Member], Provider, float]:
    chance = random.Random(seed)
    kinds = [KINDS[seed % len(KINDS)], *chance.choices(KINDS, k=chance.randint(1, 4))]
    members = [(f"{prefix}{seed}-{at}", kind) for at, kind in enumerate(kinds)]
    pairs = zip(members, [*members[1:], members[0]], strict=True)
    seconds = chance.choice([0.1, 1, 4, 30])

    provider = Provider(mesh, seconds)
    desk = Agent("desk")

    @desk.skill(BEGIN)
    async def begin(_: str) -> str:
        await wake(desk, members[0])
        return "has begun"

    await mesh.start(desk, *(make_member(Agent(one[0], budget=budget), one, following) for one, following in pairs))
    return members, provider, seconds


def test_a_chain_begins_and_grows_as_the_table_says() -> None:
    assert all(str(begin_chain(event)) == text for event, text in TEXTS["begun"])
    assert all(parse_chain(text) is None for text in TEXTS["unreadable"])
    for before, agent, after in TEXTS["extended"]:
        chain = parse_chain(before)
        assert chain and str(chain.extend(agent)) == after


@in_mesh
@pytest.mark.parametrize("seed", SEEDS[:2])
async def test_a_circle_ends_by_itself(mesh: Mesh, seed: int) -> None:
    members, provider, seconds = await start_circle(mesh, seed, "free", None)
    await mesh.user.call(BEGIN, "")
    await asyncio.sleep((100 * len(members) + 3) * (seconds + 2))
    assert provider.calls == 100 * len(members)


@in_mesh
@pytest.mark.parametrize("seed", SEEDS)
async def test_a_circle_stops_at_its_budget_and_the_next_one_runs(mesh: Mesh, seed: int) -> None:
    members, provider, seconds = await start_circle(mesh, seed, "bound", {"calls": 2, "per": "chain"})
    for count in (1, 2):
        await mesh.user.call(BEGIN, "")
        await asyncio.sleep((2 * len(members) + 2) * (seconds + 2))
        assert provider.calls == count * 2 * len(members)


@in_mesh
async def test_a_loop_that_doubles_ends(mesh: Mesh) -> None:
    provider, member = Provider(mesh, 10), ("all", "topic")
    await mesh.start(*(make_member(Agent(name), member, member) for name in ("ann", "ben", "cy")))
    await wake(mesh.user, member)
    await asyncio.sleep(120)
    assert provider.calls == 300


@in_mesh
async def test_separate_events_cause_no_warning(mesh: Mesh, caplog: pytest.LogCaptureFixture) -> None:
    provider, member = Provider(mesh, 0.1), ("reader", "topic")
    await mesh.start(make_member(Agent("reader"), member, ("nobody", "topic")))
    for _ in range(110):
        await wake(mesh.user, member)
    await asyncio.sleep(5)
    assert (provider.calls, "in a loop" in caplog.text) == (110, False)


@in_mesh
@pytest.mark.parametrize(
    ("count", "budget", "warns"), [(99, None, False), (100, None, True), (100, {"calls": 1000, "per": "chain"}, False)]
)
async def test_a_reaction_with_many_calls_of_its_own(
    mesh: Mesh, caplog: pytest.LogCaptureFixture, count: int, budget: Any, warns: bool
) -> None:
    provider, reader = Provider(mesh, 0.1), Agent("reader", budget=budget)

    @reader.on_topic(Topic("reader"))
    async def think(_: str) -> None:
        for _call in range(count):
            await reader.llm("Go on.")

    await mesh.start(reader)
    await wake(mesh.user, ("reader", "topic"))
    await asyncio.sleep(60)
    assert (provider.calls, "reader has made 100 LLM calls" in caplog.text) == (count, warns)
