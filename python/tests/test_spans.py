"""What the spans of a team of three levels show about each of its faults.

test/client/tracing/spans.system.test.ts has the same cases.
"""

import asyncio
import logging
import re
from typing import Any

import pytest
from opentelemetry import trace
from recorded_spans import Spans
from recorded_spans import spans as spans

from ampmesh import Agent, AmpError, Ballot, Skill, Task
from ampmesh.protocol.wire import log
from ampmesh.testing import Mesh, read_trace

pytestmark = pytest.mark.mesh(nodes=2, seed=1)

QUOTE = Skill("quote", "Quotes an order", read_only=True)
RESEARCH = Skill("research", "Researches an item", read_only=True)
PRICE = Skill("price", "Prices an item", read_only=True)


class Team:
    def __init__(self, system: str = "You price in euros.") -> None:
        self.system = system
        self.bills: list[Any] = []
        self.desk, self.pricer = Agent("desk"), Agent("pricer")
        self.desk.skill(QUOTE)(self._quote)
        self.pricer.skill(PRICE)(self._price)
        bids = {"res1": 0.8, "res2": 0.8, "res3": None}
        self.helpers = [*map(make_researcher, bids, bids.values()), *map(make_reviewer, ["rev1", "rev2"])]

    async def _quote(self, order: str) -> str:
        parts = {f"item{at}": RESEARCH.with_input(item) for at, item in enumerate(order.split(","))}
        results = (await self.desk.form_coalition("Quote an order", parts)).results
        [total] = await asyncio.gather(self.desk.llm(f"Add: {' + '.join(results.values())}", system="You add."))
        await self.desk.decide("Send the quote?", ["yes", "no"], voters=["rev1", "rev2"])
        return total

    async def _price(self, item: str) -> str:
        if item == "washer":
            raise KeyError(item)
        if item == "lockedpin":
            await asyncio.Event().wait()
        return str(await self.pricer.llm(item, system=self.system, choices=[3, 300]))

    async def play(self, mesh: Mesh, order: str, **options: Any) -> str:
        mesh.llm = answer
        await mesh.start(self.desk, *self.helpers, self.pricer)
        return await mesh.user.call(QUOTE, order, show_texts=True, on_usage=self.bills.append, **options)


def make_researcher(name: str, bid: float | None) -> Agent:
    agent = Agent(name)
    agent.on_bid(lambda _: bid)

    @agent.skill(RESEARCH)
    async def research(item: str) -> str:
        return await agent.call(PRICE, await agent.llm(item, system="You repeat."))

    return agent


def make_reviewer(name: str) -> Agent:
    agent = Agent(name)

    @agent.on_ballot
    async def review(ballot: Ballot) -> str:
        return await agent.llm(ballot.question, system="You review.", choices=["yes", "no"])

    return agent


async def answer(prompt: Any) -> dict[str, Any]:
    if prompt == "slowgear" and prompt.system.startswith("You price"):
        await asyncio.sleep(12)

    is_chatty = "Explain" in prompt.system and "refused" not in prompt.system
    replies = {
        "repeat": prompt,
        "review": "yes",
        "add": str(sum(map(int, re.findall(r"\d+", prompt)))),
        "price": "Let me think." if is_chatty else "300" if "cents" in prompt.system else "3",
    }
    return {"text": replies[re.findall(r"\w+", prompt.system)[1]], "tokens": 1000, "cost": 0.25}


def list_pricing_calls(spans: Spans) -> list[Any]:
    return [one for one in spans.named("chat default") if "invoke_agent pricer price" in spans.path_of(one)]


async def test_a_request_is_one_tree_whose_tokens_add_up_to_the_bill(mesh: Mesh, spans: Spans) -> None:
    team = Team("You price in cents.")
    assert await team.play(mesh, "bolt,nut") == "600"

    [call, _] = list_pricing_calls(spans)
    assert {spans.path_of(one)[0] for one in spans.ended} == {"call quote"}
    assert spans.path_of(call)[:3] == ["call quote", "invoke_agent desk quote", "coalition"]
    assert spans.path_of(spans.named("invoke_agent rev1 on_ballot")[0])[-2] == "vote"
    assert (team.bills[0].calls, team.bills[0].tokens) == (7, spans.sum_tokens())
    assert {one.attributes["ampmesh.texts"] for one in spans.ended} == {"shown"}
    assert "You price in cents." in call.attributes["gen_ai.system_instructions"]
    assert [one.name for one in spans.ended if one.attributes.get("ampmesh.declined")] == ["invoke_agent res3 on_bid"]


async def test_a_refused_reply_and_its_correction_are_two_spans(mesh: Mesh, spans: Spans) -> None:
    await Team("You price in euros. Explain first.").play(mesh, "bolt")

    refused, corrected = (one.attributes for one in list_pricing_calls(spans))
    assert "Let me think." in refused["gen_ai.output.messages"]
    assert (refused.get("ampmesh.after_refused_reply"), corrected["ampmesh.after_refused_reply"]) == (None, True)


async def test_a_slow_model_is_a_slow_chat_span(mesh: Mesh, spans: Spans) -> None:
    await Team().play(mesh, "bolt,slowgear")

    [slow] = [one for one in spans.named("chat default") if one.end_time - one.start_time > 11e9]
    assert "slowgear" in slow.attributes["gen_ai.input.messages"]


async def test_a_handler_that_hangs_shows_before_the_deadline(mesh: Mesh, spans: Spans) -> None:
    with pytest.raises(AmpError, match="pricer was still working on price"):
        await Team().play(mesh, "bolt,lockedpin", timeout=40)
    await asyncio.sleep(5)

    [sign] = spans.named("still running: pricer price")
    assert sign.attributes["input.value"] == "lockedpin"
    assert spans.named("call quote")[0].end_time - sign.end_time > 25e9
    assert spans.list_holders("asyncio.Event().wait()") == ["invoke_agent pricer price"]


async def test_a_failure_names_its_class_and_its_trace(mesh: Mesh, spans: Spans) -> None:
    with pytest.raises(AmpError, match="KeyError: 'washer'") as raised:
        await Team().play(mesh, "washer")

    assert raised.value.facts["traceId"] == f"{spans.ended[0].context.trace_id:032x}"
    assert "invoke_agent pricer price" in spans.list_holders("raise KeyError(item)")


async def test_a_library_in_a_regular_handler_is_a_child_of_that_handler(mesh: Mesh, spans: Spans) -> None:
    clerk = Agent("clerk")

    @clerk.skill(QUOTE)
    def explain(text: str) -> str:
        with trace.get_tracer("a framework").start_as_current_span("framework"):
            return asyncio.run(clerk.llm(text))

    mesh.llm = lambda prompt: prompt
    await mesh.start(clerk)
    await mesh.user.call(QUOTE, "bolt", show_texts=True)

    assert spans.path_of(spans.ended[0]) == ["call quote", "invoke_agent clerk quote", "framework", "chat default"]
    assert "chat default" in spans.list_holders("bolt")


async def test_a_trace_replays_its_request_with_the_same_bill(mesh: Mesh, spans: Spans) -> None:
    team = Team("You price in cents.")
    await team.play(mesh, "bolt,nut")
    recorded = read_trace(spans.to_phoenix_reply())

    mesh.replay(recorded)
    output = await mesh.user.call(QUOTE, recorded.input(QUOTE), on_usage=team.bills.append)

    assert output == recorded.output(QUOTE) == "600"
    assert team.bills[0] == team.bills[1]

    stand_in = Agent("stand-in")
    stand_in.skill(PRICE)(recorded.stand_in(PRICE))
    await mesh.start(stand_in)
    assert await mesh.user.call(PRICE, "nut", to="stand-in") == "300"


async def test_a_replay_names_the_first_prompt_that_differs(
    mesh: Mesh, spans: Spans, monkeypatch: pytest.MonkeyPatch
) -> None:
    team = Team("You price in cents.")
    await team.play(mesh, "bolt")
    mesh.replay(read_trace(spans.to_phoenix_reply()))
    team.system = "You price in euros."

    # The fixture would fail this test for the error that is logged.
    logged: list[logging.LogRecord] = []
    with monkeypatch.context() as patch, pytest.raises(AmpError):
        patch.setattr(log, "handle", logged.append)
        await mesh.user.call(QUOTE, "bolt")

    errors = [str(one.exc_info[1]) for one in logged if one.exc_info and not hasattr(one, "is_reported")]
    assert re.search(r"system prompt differs .* character 14\..*in euros.*in cents", errors[0])


async def test_calls_inside_one_span_of_the_caller_each_get_a_budget_for_a_job(mesh: Mesh, spans: Spans) -> None:
    mesh.llm = lambda _: "3"
    desk, pricer = Agent("desk"), Agent("pricer", budget={"calls": 1, "per": "job"})

    @desk.skill(QUOTE)
    async def quote(item: str, task: Task) -> str:
        return str(await desk.call(PRICE, item, traceparent=task.traceparent))

    @pricer.skill(PRICE)
    async def price(item: str) -> str:
        return await pricer.llm(item)

    await mesh.start(desk, pricer)
    with trace.get_tracer("shop").start_as_current_span("own"):
        assert [await mesh.user.call(skill, "pin") for skill in (PRICE, PRICE, QUOTE, QUOTE)] == ["3"] * 4
    assert {spans.path_of(one)[0] for one in spans.named("call quote")} == {"own"}
