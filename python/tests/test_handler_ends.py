"""What a requester learns from each way in which a handler can end, in virtual time."""

import asyncio
import sys
from typing import Any

import pytest
from fakes import raises_code

from ampmesh import Agent, AmpError, Skill, TimedBid, Usage
from ampmesh.testing import Mesh
from ampmesh.work.offers import FinishedPart

pytestmark = pytest.mark.mesh(nodes=1, seed=1)
draft: Skill[str, str] = Skill("draft", "Drafts a text", read_only=True)


async def test_in_a_notebook_sys_exit_and_stop_iteration_fail_only_their_call(mesh: Mesh, monkeypatch: Any) -> None:
    monkeypatch.setattr(sys, "ps1", ">>> ", raising=False)
    writer = Agent("writer")
    writer.skill(draft)(lambda text: sys.exit(2) if text == "exit" else next(iter(text)))
    await mesh.start(writer)

    for text, name in [("exit", "HandlerExit"), ("", "RuntimeError")]:
        with raises_code("AMP-1407") as raised:
            await mesh.user.call(draft, text)
        assert raised.value.facts["name"] == name
    await asyncio.sleep(5)
    assert await mesh.user.call(draft, "a") == "a"


async def test_a_coalition_awaits_on_part_and_ends_with_its_error(mesh: Mesh) -> None:
    writer = Agent("writer")
    finished: list[str] = []
    heard: list[FinishedPart] = []

    @writer.skill(draft)
    async def write(seconds: str) -> str:
        await asyncio.sleep(int(seconds))
        finished.append(seconds)
        return seconds

    async def hear(part: FinishedPart) -> None:
        await asyncio.sleep(2)
        if part.key == "bad":
            raise LookupError
        heard.append(part)

    await mesh.start(writer)
    await mesh.user.form_coalition("A guide", {"good": draft.with_input("1")}, on_part=hear)
    assert heard == [FinishedPart("good", "1", "writer")]

    for others in ({}, {"slow": draft.with_input("20")}):
        with pytest.raises(LookupError):
            await mesh.user.form_coalition("A guide", {"bad": draft.with_input("1"), **others}, on_part=hear)
    await asyncio.sleep(30)
    assert "20" not in finished


async def test_a_failed_coalition_states_the_price_of_all_attempts_and_can_be_rated(mesh: Mesh) -> None:
    writer = Agent("writer")
    writer.skill(draft)(lambda text: text)
    writer.on_bid(lambda _: TimedBid(0.8, price=2))
    await mesh.start(writer)

    parts = {"good": draft.with_input("Lisbon"), "bad": draft.with_input("")}
    with raises_code("AMP-1407") as raised:
        await mesh.user.form_coalition("A guide", parts, check=bool, attempts=2)

    facts = raised.value.facts
    assert (facts["missing"], facts["price"], list(facts["receipt"]["parts"])) == (["bad"], 6, ["good"])
    await mesh.user.rate(facts["receipt"], False)


async def test_the_receipt_of_a_vote_has_a_slow_voter_but_no_abstention(mesh: Mesh) -> None:
    def make_voter(name: str, choice: str | None, seconds: int = 0) -> Agent:
        voter = Agent(name)

        @voter.on_ballot
        async def vote(_: object) -> str | None:
            await asyncio.sleep(seconds)
            return choice

        return voter

    quick = [make_voter(name, "yes") for name in ("ada", "bo", "cy")]
    slow = make_voter("slow", "no", seconds=7)
    voters = [*quick, slow, make_voter("unsure", None)]
    await mesh.start(*voters)

    vote = await mesh.user.decide("Print it?", ["yes", "no"], voters=[one.name for one in voters], record="print")
    assert vote.receipt["answers"] == {**{one.did: 0 for one in quick}, slow.did: 1}


@pytest.mark.mesh(nodes=2, seed=1, timeout=10_000)
@pytest.mark.parametrize(("has_branch", "unknown"), [(False, []), (True, ["writer"])])
async def test_a_bill_names_a_failed_handler_only_if_a_branch_still_asks_an_llm(
    mesh: Mesh, has_branch: bool, unknown: list[str]
) -> None:
    writer = Agent("writer")
    bills: list[Usage] = []

    async def think(count: int) -> None:
        for _ in range(count):
            await writer.llm("hello")

    async def fail(seconds: float) -> None:
        await asyncio.sleep(seconds)
        raise ValueError("planned")

    @writer.skill(draft)
    async def write(seconds: str) -> str:
        await think(1)
        await asyncio.gather(think(12 if has_branch else 0), fail(float(seconds)))
        return "done"

    mesh.llm = lambda _: {"text": "yes", "tokens": 10}
    await mesh.start_on(1, writer)

    # The failures meet each phase of an LLM call, also its last report.
    for step in range(1, 21):
        with pytest.raises(AmpError, match="planned"):
            await mesh.user.call(draft, str(step / 100), on_usage=bills.append)
        await asyncio.sleep(10)
    assert [one.unknown for one in bills] == [unknown] * 20
