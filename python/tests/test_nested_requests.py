"""The traces, places, budgets and cancellation of requests that call other agents."""

import asyncio
import copy
import json
import pickle
import time
from collections.abc import AsyncIterator
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Broadcast, Offer, Skill, State, Task, Topic
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=1, seed=1, timeout=7200)

echo: Skill[str, str] = Skill("echo", "Repeats a text", read_only=True)
work: Skill[str, str] = Skill("work", "Does some work")
price: Skill[str, str] = Skill("price", "Names a price", read_only=True)
book: Skill[str, str] = Skill("book", "Books a trip", state=State("trips"))
pay: Skill[str, str] = Skill("pay", "Pays a bill", state=State("bills"))


class SoldOut(Exception):
    pass


def make_agent(name: str, skill: Skill[str, str], handler: Any, **options: Any) -> Agent:
    agent = Agent(name, **options)
    agent.skill(skill)(handler)
    return agent


def make_bank(paid: list[str]) -> Agent:
    bank = Agent("bank")

    @bank.skill(pay)
    async def pay_bill(bill: str) -> str:
        await bank.approval(f"Pay {bill}?")
        await bank.step("pay", lambda: paid.append(bill))
        return "paid"

    return bank


async def fail_in_group(*errors: Exception) -> str:
    async def fail(error: Exception) -> None:
        raise error

    async with asyncio.TaskGroup() as group:  # type: ignore[attr-defined,unused-ignore]
        for error in errors:
            group.create_task(fail(error))
    return "done"


async def test_a_scripted_prompt_is_a_text_that_can_be_stored(mesh: Mesh) -> None:
    prompts: list[str] = []

    def answer(prompt: str) -> str:
        prompts.append(prompt)
        return {"Hello": "Hi"}[prompt]

    mesh.llm = answer
    assert await mesh.user.llm("Hello", system="Be brief") == "Hi"
    assert copy.deepcopy(prompts) == pickle.loads(pickle.dumps(prompts)) == json.loads(json.dumps(prompts)) == ["Hello"]


async def test_a_script_may_answer_with_its_prompt_in_a_durable_run(mesh: Mesh) -> None:
    mesh.llm = lambda prompt: prompt
    agency = Agent("agency")

    @agency.skill(book)
    async def book_trip(city: str, task: Task) -> str:
        task.state["city"] = await agency.llm(city, system="Be brief")
        return str(task.state["city"])

    await mesh.start(agency)
    assert await mesh.user.call(book, "Rome", key="ada") == "Rome"


async def test_a_handler_may_put_its_own_user_and_scope_on_its_task(mesh: Mesh) -> None:
    def handle(text: str, task: Any) -> str:
        task.user, task.scope = text.split()
        return f"{task.user} may {task.scope}"

    await mesh.start(make_agent("login", work, handle))
    assert await mesh.user.call(work, "ada read") == "ada may read"


async def test_an_agent_may_have_its_own_model_client(mesh: Mesh) -> None:
    class Writer(Agent):
        def __init__(self) -> None:
            super().__init__("writer")
            self.model_client: Any = str.upper
            self.ask_user: Any = str.lower
            self.skill(work)(lambda text: self.model_client(text) + self.ask_user(text))

    await mesh.start(Writer())
    assert await mesh.user.call(work, "Tea") == "TEAtea"


async def test_a_given_trace_and_a_long_tracestate_reach_the_last_handler(mesh: Mesh) -> None:
    relay = Agent("relay")

    @relay.skill(work)
    async def pass_on(text: str) -> str:
        return await relay.call(echo, text)

    def show(_: str, task: Task) -> str:
        return f"{task.traceparent} {task.tracestate}"

    await mesh.start(relay, make_agent("last", echo, show))
    tracestate = f"one={'x' * 250},two={'y' * 250}"
    seen = await mesh.user.call(work, "a", traceparent=f"00-{'a' * 32}-{'b' * 16}-00", tracestate=tracestate)
    assert seen.startswith(f"00-{'a' * 32}-") and seen.endswith(f"-00 {tracestate}")


@pytest.mark.parametrize("errors", [[KeyError("bug")], [SoldOut(), KeyError("bug")]], ids=["alone", "beside"])
async def test_an_undeclared_error_in_a_group_is_a_failure(mesh: Mesh, errors: list[Exception]) -> None:
    order: Skill[str, str] = Skill("order", "Orders a part", errors=[SoldOut])

    async def handle(_: str) -> str:
        return await fail_in_group(*errors)

    await mesh.start(make_agent("shop", order, handle))
    with pytest.raises(AmpError) as raised:
        await mesh.user.call(order, "valve")
    assert raised.value.facts["outcome"] == "failed"


async def test_a_handler_still_gets_the_group_that_its_step_raises(mesh: Mesh) -> None:
    order: Skill[str, str] = Skill("order", "Orders a part", errors=[SoldOut], state=State("orders"))
    shop = Agent("shop")

    @shop.skill(order)
    async def handle(_: str) -> str:
        try:
            return await shop.step("reserve", lambda: fail_in_group(SoldOut(), SoldOut()))
        except SoldOut:
            return "one is sold out"
        except Exception:
            return "several failed"

    await mesh.start(shop)
    assert await mesh.user.call(order, "valve", key="ada") == "several failed"


# The default limit only admits new work.
@pytest.mark.parametrize(
    ("at_once", "steps"), [(None, "query"), (4, "query"), (4, "call query"), (4, "query call query")]
)
async def test_a_limit_of_four_protects_a_pool(mesh: Mesh, at_once: int | None, steps: str) -> None:
    worker = Agent("worker", at_once=at_once)
    using: set[str] = set()
    counts: list[int] = []

    async def query(text: str) -> None:
        using.add(text)
        counts.append(len(using))
        await asyncio.sleep(3)
        using.remove(text)

    @worker.skill(work)
    async def use_pool(text: str) -> str:
        for step in steps.split():
            await (query(text) if step == "query" else worker.call(echo, text))
        return "done"

    await mesh.start(worker, make_agent("echoer", echo, lambda text: text))
    await asyncio.gather(*(mesh.user.call(work, str(at)) for at in range(14)))
    assert max(counts) == 4


@pytest.mark.parametrize("skill", [price, echo], ids=["directly", "through-a-third-agent"])
async def test_listeners_and_readers_call_back_an_agent_with_one_place(mesh: Mesh, skill: Skill[str, str]) -> None:
    numbers: Skill[str, str] = Skill("numbers", "Lists numbers", stream=True)
    shop = make_agent("shop", price, lambda _: "3", at_once=1)
    broker, listener = Agent("broker"), Agent("listener")

    @shop.skill(work)
    async def collect(text: str) -> str:
        return " ".join(one.offer for one in await shop.broadcast(text, wait=8) if one.name == "listener")

    @shop.skill(numbers)
    async def count(_: str) -> AsyncIterator[str]:
        for at in range(40):
            yield str(at)

    @broker.skill(echo)
    async def pass_on(text: str) -> str:
        return await broker.call(price, text)

    @listener.on_broadcast
    async def offer(_: Broadcast) -> Offer:
        return Offer(await listener.call(skill, "tea"), 1)

    await mesh.start(shop, broker, listener)
    assert await mesh.user.call(work, "Who delivers?") == "3"
    assert [await mesh.user.call(skill, "tea") async for one in mesh.user.stream(numbers, "all") if one == "1"] == ["3"]


async def test_a_submitted_call_outlives_the_cancelled_run_that_awaits_it(mesh: Mesh) -> None:
    paid: list[str] = []
    agency = Agent("agency")

    @agency.skill(book)
    async def book_trip(_: str) -> str:
        await agency.submit(pay, "rent", key="rent", idempotency_key="may")
        return await agency.call(pay, "rent", key="rent", idempotency_key="may")

    await mesh.start(agency, make_bank(paid))
    booking = asyncio.create_task(mesh.user.call(book, "Rome", key="ada"))
    await asyncio.sleep(10)
    booking.cancel()
    await asyncio.sleep(20)

    await mesh.answer("approve")
    assert await mesh.until(lambda: paid) == ["rent"]


async def test_a_run_that_waits_below_a_budget_delays_no_upgrade(mesh: Mesh) -> None:
    def make_agency(version: str) -> Agent:
        agency = Agent("agency")

        @agency.skill(book)
        async def book_trip(city: str) -> str:
            return f"{version} {await agency.call(pay, city, key=city, budget={'calls': 5})}"

        return agency

    await mesh.start(make_bank([]))
    deployment = await mesh.deploy(lambda: make_agency("old"), replicas=1)
    booking = asyncio.create_task(mesh.user.call(book, "Rome", key="ada"))
    await asyncio.sleep(120)

    upgraded_at = time.monotonic()
    await deployment.upgrade(lambda: make_agency("new"))
    assert time.monotonic() - upgraded_at < 30

    await mesh.answer("approve")
    assert await booking == "new paid"


async def test_an_offer_that_nobody_awaits_any_more_does_not_delay_a_stop(mesh: Mesh) -> None:
    listener = Agent("listener")

    @listener.on_broadcast
    async def wait_for_stock(_: Broadcast) -> None:
        await asyncio.Event().wait()

    await mesh.start(listener)
    assert await mesh.user.broadcast("Who delivers?", wait=1) == []
    await asyncio.sleep(5)

    stopped_at = time.monotonic()
    await listener.drain()
    assert time.monotonic() - stopped_at < 35


async def test_each_turn_of_a_conversation_has_its_own_budget_for_a_job(mesh: Mesh) -> None:
    mesh.llm = lambda _: "fine"
    ping: Topic[str] = Topic("ping")
    turns: list[str] = []

    def make_speaker(name: str) -> Agent:
        agent = Agent(name, budget={"calls": 1, "per": "job"})

        @agent.on_topic(ping)
        async def answer(to: str) -> None:
            if to == name:
                turns.append(await agent.llm("Answer"))
                if len(turns) < 10:
                    await agent.publish(ping, "bo" if name == "ada" else "ada")

        return agent

    await mesh.start(make_speaker("ada"), make_speaker("bo"))
    await mesh.user.publish(ping, "ada")
    await mesh.until(lambda: len(turns) == 10)
    assert set(turns) == {"fine"}


async def test_a_listener_calls_back_in_a_trace_of_its_own(mesh: Mesh) -> None:
    shop, listener = make_agent("shop", price, lambda _: "3", at_once=1), Agent("listener")

    @shop.skill(work)
    async def collect(text: str) -> str:
        return " ".join(one.offer for one in await shop.broadcast(text, wait=8))

    @listener.on_broadcast
    async def offer(_: Broadcast) -> Offer:
        return Offer(await listener.call(price, "tea", traceparent=f"00-{'a' * 32}-{'b' * 16}-01"), 1)

    await mesh.start(shop, listener)
    assert await mesh.user.call(work, "Who delivers?") == "3"


async def test_a_listener_of_raw_messages_calls_back(mesh: Mesh) -> None:
    shop, listener = make_agent("shop", price, lambda _: "3", at_once=1), Agent("listener", threshold=0)
    prices: list[str] = []

    @shop.skill(work)
    async def collect(text: str) -> str:
        await shop.broadcast(text, wait=8)
        return " ".join(prices)

    @listener.on("broadcast")
    async def ask_price(_: dict[str, Any]) -> None:
        prices.append(await listener.call(price, "tea"))

    @listener.on_broadcast
    async def decline_late(_: Broadcast) -> None:
        await asyncio.sleep(2)

    await mesh.start(shop, listener)
    assert await mesh.user.call(work, "Who delivers?") == "3"


@pytest.mark.parametrize(("call_seconds", "stream_seconds"), [(30, 15), (2, 15), (30, 4)])
async def test_a_reader_calls_back_through_a_third_agent_for_each_item(
    mesh: Mesh, call_seconds: int, stream_seconds: int
) -> None:
    numbers: Skill[str, str] = Skill("numbers", "Lists numbers", stream=True)
    shop, broker = make_agent("shop", price, lambda _: "3", at_once=1), Agent("broker")

    @shop.skill(numbers)
    async def count(_: str) -> AsyncIterator[str]:
        for at in range(60):
            yield str(at)

    @broker.skill(echo)
    async def pass_on(text: str) -> str:
        return await broker.call(price, text)

    await mesh.start(shop, broker)
    items = mesh.user.stream(numbers, "all", timeout=stream_seconds)
    prices = [await mesh.user.call(echo, one, timeout=call_seconds) async for one in items]
    assert prices == ["3"] * 60


async def test_a_reaction_can_set_a_value_that_is_as_large_as_any_other(mesh: Mesh) -> None:
    ping: Topic[str] = Topic("ping")
    reporter = Agent("reporter")
    stored: list[str] = []

    @reporter.on_topic(ping)
    async def report(length: str) -> None:
        stored.append(await reporter.graph.claim("A", subject="report", predicate="text", value="x" * int(length)))

    await mesh.start(reporter)
    fits, fails = 32_000, 33_000
    while fails - fits > 8:
        length = (fits + fails) // 2
        try:
            await mesh.user.graph.claim("A", subject="report", predicate="text", value="x" * length)
            fits = length
        except AmpError:
            fails = length

    await mesh.user.publish(ping, str(fits - 8))
    assert len(await mesh.until(lambda: stored)) == 1
