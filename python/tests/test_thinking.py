"""Handlers that wait for an LLM, in virtual time."""

import asyncio
import time
from typing import Any

import pytest
from pydantic import BaseModel

from ampmesh import Agent, AmpError, Offer, Skill
from ampmesh.define.llm.reply_form import to_reply_form
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1, timeout=2000)
draft = Skill("draft", "Drafts a section of a travel guide")


class Provider:
    """It answers the prompt "8 yes" with "yes" after 8 s."""

    def __init__(self, mesh: Mesh) -> None:
        self.running = 0
        self.billed = 0
        mesh.llm = self.answer

    async def answer(self, prompt: str) -> str:
        seconds, reply = prompt.split()
        self.running += 1
        # A cancelled call is on the bill too.
        self.billed += 1
        try:
            await asyncio.sleep(float(seconds))
        finally:
            self.running -= 1
        return reply


def make_writer(name: str, seconds: float, confidence: float = 0.8) -> Agent:
    agent = Agent(name)

    @agent.skill(draft)
    async def write(text: str) -> str:
        return await agent.llm(text)

    @agent.on_bid
    async def bid(_: object) -> float:
        return float(await agent.llm(f"{seconds} {confidence}"))

    @agent.on_broadcast
    async def offer(_: object) -> Offer:
        return Offer(await agent.llm(f"{seconds} {name}"), confidence)

    @agent.on_ballot
    async def vote(_: object) -> str:
        return await agent.llm(f"{seconds} Yes.", choices=["yes", "no"])

    return agent


async def test_default_deadlines_wait_for_thinkers(mesh: Mesh) -> None:
    provider = Provider(mesh)
    await mesh.start(make_writer("ada", 40, 0.1), make_writer("bo", 68, 0.6), make_writer("cy", 73, 1))

    team = await mesh.user.form_coalition("A guide", {"one": draft.with_input("80 Lisbon")})
    assert (team.results, team.workers) == ({"one": "Lisbon"}, {"one": "bo"})
    assert team.usage and team.usage.calls == provider.billed == 4

    assert [one.offer for one in await mesh.user.broadcast("Who drafts?")] == ["cy", "bo", "ada"]
    vote = await mesh.user.decide("Print it?", ["yes", "no"], voters=["ada", "bo"], rule="byzantine")
    assert vote.outcome == "yes"
    assert vote.usage and vote.usage.calls == 2


@pytest.mark.parametrize(("given", "expected"), [(8, 8), (None, 300)])
async def test_a_hanging_llm_is_cancelled_at_the_limit(mesh: Mesh, given: int | None, expected: int) -> None:
    provider = Provider(mesh)
    await mesh.start(make_writer("ada", 9000))
    started_at = time.monotonic()
    await asyncio.gather(
        mesh.user.broadcast("Who drafts?", wait=given),
        mesh.user.form_coalition("A guide", {"one": draft.with_input("0 a")}, timeout=given),
        mesh.user.decide("Print it?", ["yes", "no"], voters=["ada"], timeout=given),
        return_exceptions=True,
    )

    assert time.monotonic() - started_at == pytest.approx(expected, abs=1.5)
    await asyncio.sleep(0.2)
    assert provider.running == 0


async def test_a_budget_covers_nested_work_of_a_described_part(mesh: Mesh) -> None:
    provider = Provider(mesh)
    editor = Agent("editor")

    @editor.can("Edits a whole book")
    async def edit(_: object) -> str:
        await editor.think(lambda bill: bill.spend(tokens=7, cost=0.5))
        with pytest.raises(AmpError, match="budget"):
            await editor.form_coalition("A guide", {key: draft.with_input("1 a") for key in "abcd"})
        return "short"

    await mesh.start(editor, make_writer("ada", 70))
    team = await mesh.user.form_coalition("A book", {"all": "Edit a book"}, budget={"calls": 4})
    assert team.usage and vars(team.usage) == {"calls": 4, "tokens": 7, "cost": 0.5, "unknown": ["ada"]}
    assert provider.billed == 3


@pytest.mark.parametrize(("budget", "calls", "warns"), [(None, 120, True), ({"calls": 110}, 110, False)])
async def test_unchained_reactions_stop_or_warn(mesh: Mesh, caplog: Any, budget: Any, calls: int, warns: bool) -> None:
    provider = Provider(mesh)
    critic = Agent("critic", budget=budget)

    @critic.on("proposal")
    async def check(_: object) -> None:
        await asyncio.gather(*(critic.llm("1 no") for _ in range(120)), return_exceptions=True)

    await mesh.start(critic)
    await mesh.user.send("proposal", to=critic.did, content="Use one database")
    await asyncio.sleep(10)
    assert (provider.billed, "in a loop" in caplog.text) == (calls, warns)


async def test_a_budget_that_the_bids_use_up_is_named_once(mesh: Mesh) -> None:
    mesh.llm = lambda _: {"text": "0.8", "tokens": 40, "cost": 0.5}
    await mesh.start(*(make_writer(name, 0) for name in ("ada", "bo", "cy")))

    with pytest.raises(AmpError, match=r"\(the budget is used up\)\. Raise") as raised:
        await mesh.user.form_coalition("A guide", {"one": draft.with_input("a")}, budget={"calls": 1})
    assert raised.value.facts["usage"] == {"calls": 1, "tokens": 40, "cost": 0.5, "unknown": []}


async def test_somebody_is_named_for_work_that_reports_no_usage(mesh: Mesh, monkeypatch: Any) -> None:
    # Simulated nodes have no HTTP endpoint for questions.
    monkeypatch.setattr("ampmesh.agent.questions.ask", lambda *_: asyncio.sleep(0))
    ada = Agent("ada")
    counter = Agent("counter")
    counter.can("Counts the words of a text")(lambda _: "2")
    ways: dict[str, Any] = {
        "queue": lambda: ada.queue("drafts").add("Rome"),
        "ask": lambda: ada.ask("Where is Rome?"),
        "call": lambda: ada.call("Count words", "New York"),
    }

    @ada.skill(draft)
    async def write(way: str) -> str:
        return str(await ways[way]())

    await mesh.start(ada, counter)
    for way, name in {"queue": "ada", "ask": "ada", "call": "counter"}.items():
        team = await mesh.user.form_coalition("A guide", {"one": draft.with_input(way)})
        assert team.usage and team.usage.unknown == [name]


async def test_a_report_that_no_call_delivers_comes_by_mail(mesh: Mesh, monkeypatch: Any) -> None:
    async def refuse(*_: object) -> None:
        raise AmpError("AMP-1407", "The node has a gate.", {"kind": "unsupported"})

    monkeypatch.setattr("ampmesh.thinking.reports.call_agent", refuse)
    mesh.llm = lambda _: {"text": "yes", "tokens": 7}
    await mesh.start(make_writer("ada", 0), make_writer("bo", 0))

    vote = await mesh.user.decide("Print it?", ["yes", "no"], voters=["ada", "bo"])
    assert vote.usage and vars(vote.usage) == {"calls": 2, "tokens": 14, "cost": 0, "unknown": []}


async def test_no_call_starts_for_a_requester_that_has_just_left(mesh: Mesh) -> None:
    provider = Provider(mesh)
    late = Agent("late")

    @late.on_broadcast
    async def offer(_: object) -> None:
        await asyncio.sleep(0.3)
        await late.llm("0 tea")

    await mesh.start(late)
    with pytest.raises(asyncio.TimeoutError):
        await asyncio.wait_for(mesh.user.broadcast("Who drafts?"), 0.2)
    await asyncio.sleep(1)
    assert provider.billed == 0


def test_replies_are_checked() -> None:
    class Bid(BaseModel):
        confidence: float

    choice = to_reply_form(["yes", "no", 1.0], None)
    model = to_reply_form(None, Bid)
    assert choice and model
    assert [choice.read(one) for one in ("**Yes.**", '<think>yes</think>{"answer": "NO"}', "1")] == ["yes", "no", 1]
    assert model.read('Here: {"confidence": 0.5}') == Bid(confidence=0.5)
    for form in (choice, model):
        with pytest.raises(AmpError):
            form.read("Not yes")


async def test_an_llm_call_that_is_lost_with_its_node_is_repeated_and_counted(mesh: Mesh) -> None:
    prompts: list[str] = []
    usages: list[Any] = []

    async def answer(prompt: str) -> str:
        prompts.append(prompt)
        if len(prompts) > 1:
            return "Fine."
        await mesh.until(lambda: not writer._connection.is_up or writer._connection.node != first_node)
        raise AmpError("AMP-1503", "No node answers.", {"isBrokenOff": True})

    mesh.llm = answer
    writer = Agent("writer", failover=True)

    @writer.skill(draft)
    async def write(text: str) -> str:
        return await writer.llm(text)

    await mesh.start_on(1, writer)
    first_node = writer._connection.node

    calling = asyncio.ensure_future(mesh.user.call(draft, "Lisbon", on_usage=usages.append))
    await mesh.until(lambda: prompts)
    await mesh.kill(1)

    assert await calling == "Fine."
    assert usages[0].calls == 2
