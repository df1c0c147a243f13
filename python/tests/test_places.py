"""Where and when work runs, in virtual time. `test/client/load-balancing/` has the same cases for TypeScript."""

import asyncio
import json
import time
from collections import Counter
from collections.abc import AsyncIterator, Awaitable, Iterable
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Offer, Skill, State, Task
from ampmesh.apps.launch.retiring import retire
from ampmesh.protocol.moves import digest_terms, read_call_scope, write_call_id
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1, timeout=10_000)
HOUR = 3600
report: Skill[Any, Any] = Skill("report", "Writes a long research report", llm="allow")
label: Skill[Any, Any] = Skill("label", "Labels a ticket", llm="allow")
scan: Skill[Any, Any] = Skill("scan", "Scans the pages of a book", stream=True, llm="allow")
chat: Skill[Any, Any] = Skill("chat", "Holds a conversation", state=State("talk", {}))
cases = json.loads(Path(__file__).with_name("moves.json").read_text())


class Pool:
    """Workers with one place. An input is a duration in seconds, and optionally a number."""

    def __init__(self) -> None:
        self.runs: list[tuple[str, str]] = []

    def make(self, name: str, *skills: Skill[Any, Any], tag: str = "") -> Agent:
        agent = Agent(name, at_once=1)

        async def work(text: str) -> str:
            self.runs.append((tag or name, text))
            await asyncio.sleep(float(text.split()[0]))
            return "ok"

        for skill in skills or [report]:
            agent.skill(skill)(work)
        return agent

    @property
    def counts(self) -> Counter[str]:
        return Counter(name for name, _ in self.runs)


async def settle(calls: Iterable[Awaitable[object]]) -> tuple[Counter[str], float]:
    """How the calls have ended, and the seconds that they took."""
    started_at = time.monotonic()
    ends = await asyncio.gather(*calls, return_exceptions=True)
    assert all(isinstance(one, AmpError) for one in ends if isinstance(one, BaseException)), ends
    outcomes = [one.facts.get("outcome", one.code) if isinstance(one, AmpError) else "ok" for one in ends]
    return Counter(outcomes), time.monotonic() - started_at


def test_ids_and_terms_are_those_of_typescript() -> None:
    for case in cases["ids"]:
        assert read_call_scope(case["id"]) == case.get("scope")
        if "number" in case:
            assert write_call_id("s", case["number"], case.get("scope")) == case["id"]
    for case in cases["terms"]:
        assert digest_terms(case.get("audience"), case["llm"], case.get("input")) == case["digest"]


async def test_first_calls_spread_over_a_large_pool(mesh: Mesh) -> None:
    pool = Pool()
    callers = [Agent(f"c{at}") for at in range(10)]
    await mesh.start_on(1, *(pool.make(f"w{at}") for at in range(8)))
    await mesh.start_on(0, *callers)
    for caller in callers:
        await caller.call(report, "0.05")
    assert len(pool.counts) >= 4


@pytest.mark.parametrize("durable", [False, True])
async def test_added_replicas_take_waiting_calls(mesh: Mesh, durable: bool) -> None:
    pool = Pool()
    await mesh.start(pool.make("first"))
    calls = [mesh.user.call(report, f"10 {at}", timeout=HOUR, durable=durable) for at in range(12)]
    ending = asyncio.ensure_future(settle(calls))
    await asyncio.sleep(2)
    await mesh.start(*(pool.make(f"new{at}") for at in range(3)))

    ends, seconds = await ending
    assert ends == {"ok": 12}
    assert len({text for _, text in pool.runs}) == len(pool.runs) == 12
    assert seconds < 37


async def test_tasks_of_untyped_handlers_move_between_instances(mesh: Mesh) -> None:
    dids: list[str] = []

    def make() -> Agent:
        agent = Agent("counter", at_once=1)

        @agent.can("Counts the words of a text")
        async def count(task: Task) -> str:
            dids.append(agent.did)
            await asyncio.sleep(float(task.text))
            return "ok"

        return agent

    await mesh.deploy(make, replicas=[0, 1])
    long = asyncio.ensure_future(mesh.user.call("Counts the words of a text", "20", timeout=HOUR))
    await asyncio.sleep(1)
    ends, seconds = await settle(mesh.user.call("Counts the words of a text", "1") for _ in range(10))
    assert ends == {"ok": 10}
    assert seconds < 15
    assert dids.count(dids[0]) == 1
    await long


async def test_a_call_with_a_key_leaves_a_full_agent(mesh: Mesh) -> None:
    pool = Pool()
    await mesh.start(*(pool.make(f"w{at}", report, chat) for at in range(2)))
    long = asyncio.ensure_future(mesh.user.call(report, "12", timeout=HOUR))
    await asyncio.sleep(1)
    for at in range(4):
        await mesh.user.call(chat, "1", key=f"user{at}", timeout=5)
    await long


async def test_calls_to_one_agent_stay_there_in_order(mesh: Mesh) -> None:
    pool = Pool()
    await mesh.start(pool.make("w0"), pool.make("w1"))
    await mesh.user.call(report, "0", to="w1")
    await settle(mesh.user.call(report, f"1 {at}", to="w1") for at in range(5))
    assert pool.runs[1:] == [("w1", f"1 {at}") for at in range(5)]


async def test_a_failing_replica_attracts_no_work(mesh: Mesh) -> None:
    pool = Pool()
    bad = Agent("bad")

    class NoToner(Exception):
        pass

    @bad.skill(report)
    async def fail(_: str) -> str:
        raise NoToner

    await mesh.start(pool.make("good"))
    ending = asyncio.ensure_future(settle(mesh.user.call(report, "2") for _ in range(10)))
    await asyncio.sleep(1)
    await mesh.start(bad)
    assert (await ending)[0] == {"ok": 9, "failed": 1}


async def test_skills_that_share_places_keep_their_own_durations(mesh: Mesh) -> None:
    await mesh.start(Pool().make("both", report, label))
    await mesh.user.call(report, "20", timeout=HOUR)
    assert (await settle(mesh.user.call(label, "0.1", timeout=4) for _ in range(10)))[0] == {"ok": 10}


@pytest.mark.parametrize("terms", [{}, {"durable": True}, {"to": "w"}])
async def test_an_upgrade_passes_the_queue_on(mesh: Mesh, terms: dict[str, Any]) -> None:
    pool = Pool()
    deployed = await mesh.deploy(lambda: pool.make("w", tag="v1"), replicas=[1])
    ending = asyncio.ensure_future(settle(mesh.user.call(report, "8", timeout=HOUR, **terms) for _ in range(6)))
    await asyncio.sleep(1)
    await deployed.upgrade(lambda: pool.make("w", tag="v2"))
    assert (await ending)[0] == {"ok": 6}
    assert pool.counts == {"v1": 1, "v2": 5}


@pytest.mark.parametrize("nodes", [[1], [0, 1]])
async def test_a_coalition_waits_for_the_successors_of_retired_replicas(mesh: Mesh, nodes: list[int]) -> None:
    pool = Pool()
    deployed = await mesh.deploy(lambda: pool.make("w", tag="v1"), replicas=nodes)
    parts = {f"part{at}": report.with_input(f"2 {at}") for at in range(12)}
    team = asyncio.ensure_future(mesh.user.form_coalition("Write all reports", parts, timeout=HOUR))
    await asyncio.sleep(3)
    await asyncio.gather(*(retire(replica) for replica in deployed.replicas))
    await asyncio.sleep(20)
    await deployed.upgrade(lambda: pool.make("w", tag="v2"))
    assert len((await team).results) == 12
    assert pool.counts["v2"] > 0


async def test_no_durable_call_is_lost_in_an_upgrade(mesh: Mesh) -> None:
    def make() -> Agent:
        agent = Agent("cashier", at_once=64)

        @agent.skill(report)
        async def pay(_: str) -> str:
            await asyncio.sleep(1.5)
            return "ok"

        return agent

    async def call_after(seconds: float) -> None:
        await asyncio.sleep(seconds)
        await mesh.user.call(report, "", durable=True, timeout=15)

    deployed = await mesh.deploy(make, replicas=[1])
    ending = asyncio.ensure_future(settle(call_after(at / 20) for at in range(80)))
    await asyncio.sleep(1)
    await deployed.upgrade(make)
    assert (await ending)[0] == {"ok": 80}


async def test_a_voter_that_begins_to_drain_after_the_question_still_casts_its_ballot(mesh: Mesh) -> None:
    judge = Agent("judge")
    judge.on_ballot(lambda _: "yes")
    await mesh.start(judge)

    def drain_after_question(message: dict[str, Any]) -> None:
        if message.get("event", {}).get("kind") == "asked":
            asyncio.get_running_loop().call_soon(connection.workload.draining.set)

    connection = judge._connection
    connection.listeners.add(drain_after_question)
    assert (await mesh.user.decide("Restart?", ["yes", "no"], voters=["judge"])).outcome == "yes"


async def test_a_drain_waits_for_a_ballot_that_begins_during_other_work(mesh: Mesh) -> None:
    judge = Agent("judge")
    events: list[str] = []
    drains: list[asyncio.Task[None]] = []

    @judge.skill(report)
    async def write(_: str) -> str:
        await asyncio.sleep(2)
        return "written"

    @judge.on_ballot
    async def vote(_: object) -> str:
        await asyncio.sleep(3)
        events.append("voted")
        return "yes"

    async def drain() -> None:
        await judge.drain()
        events.append("drained")

    def drain_after_question(message: dict[str, Any]) -> None:
        if message.get("event", {}).get("kind") == "asked":
            asyncio.get_running_loop().call_soon(lambda: drains.append(asyncio.create_task(drain())))

    await mesh.start(judge)
    judge._connection.listeners.add(drain_after_question)
    writing = asyncio.create_task(mesh.user.call(report, "0"))
    await asyncio.sleep(1)
    await mesh.user.decide("Restart?", ["yes", "no"], voters=["judge"])
    await asyncio.gather(writing, *drains)
    assert events == ["voted", "drained"]


async def test_a_steady_flow_of_votes_does_not_hold_a_retiring_voter(mesh: Mesh) -> None:
    judge = Agent("judge")

    @judge.on_ballot
    async def vote(_: object) -> str:
        await asyncio.sleep(0.5)
        return "yes"

    others = [Agent("first"), Agent("second")]
    for one in others:
        one.on_ballot(lambda _: "yes")
    await mesh.start(judge, *others)

    async def decide_after(seconds: float) -> None:
        await asyncio.sleep(seconds)
        await mesh.user.decide("Restart?", ["yes", "no"], voters=["judge", "first", "second"])

    ending = asyncio.ensure_future(settle(decide_after(at * 0.3) for at in range(40)))
    await asyncio.sleep(2)
    assert (await settle([retire(judge)]))[1] < 2
    assert (await ending)[0] == {"ok": 40}


async def test_an_idle_replica_retires_at_once(mesh: Mesh) -> None:
    await mesh.start(worker := Pool().make("w"))
    await mesh.user.call(report, "0")
    assert (await settle([retire(worker)]))[1] < 0.2


@pytest.mark.parametrize("durable", [False, True])
async def test_the_queue_of_a_sole_replica_ends_as_not_started(mesh: Mesh, durable: bool) -> None:
    pool = Pool()
    await mesh.start(worker := pool.make("w"))
    ending = asyncio.ensure_future(settle(mesh.user.call(report, "5", timeout=20, durable=durable) for _ in range(4)))
    await asyncio.sleep(0.5)
    await retire(worker, 1)
    await worker.__aexit__()
    mesh._agents.remove(worker)
    assert (await ending)[0] == {"unknown": 1, "not-started": 3}


def make_scanner(at_once: int) -> Agent:
    agent = Agent("scanner", at_once=at_once)
    agent.skill(label)(lambda text: text)

    @agent.skill(scan)
    async def pages(_: str) -> AsyncIterator[str]:
        for page in range(40):
            yield str(page)

    return agent


async def test_a_blocked_stream_lends_its_place_to_another_skill(mesh: Mesh) -> None:
    async def read() -> list[str]:
        return [await mesh.user.call(label, page) async for page in mesh.user.stream(scan, "")]

    await mesh.start(make_scanner(2))
    assert (await settle([read(), read()]))[0] == {"ok": 2}


@pytest.mark.parametrize("skill", [report, chat])
async def test_the_body_of_a_stream_loop_holds_its_place(mesh: Mesh, skill: Skill[Any, Any]) -> None:
    reader = Agent("reader", at_once=1)
    at_once = Counter[str]()

    @reader.skill(skill)
    async def read(_: str) -> str:
        async for _page in reader.stream(scan, ""):
            at_once["now"] += 1
            at_once["most"] = max(at_once["most"], at_once["now"])
            await asyncio.sleep(0.05)
            at_once["now"] -= 1
        return "ok"

    await mesh.start(make_scanner(4), reader)
    terms: list[dict[str, Any]] = [{"key": str(at)} if skill.state else {} for at in range(3)]
    assert (await settle(mesh.user.call(skill, "", **one) for one in terms))[0] == {"ok": 3}
    assert at_once["most"] == 1


@pytest.mark.parametrize("skill", [report, chat])
async def test_a_broadcast_lends_its_place_only_to_other_skills(mesh: Mesh, skill: Skill[Any, Any]) -> None:
    buyer = Agent("buyer", at_once=1)
    buyer.skill(label)(lambda text: text)
    shop = Agent("shop")
    offer_counts: list[int] = []

    @buyer.skill(skill)
    async def buy(_: str) -> str:
        before = list(offer_counts)
        offers = await buyer.broadcast("Who has paper?", wait=1)
        offer_counts[:] = [*before, len(offers)]
        return "ok"

    @shop.on_broadcast
    async def offer(_: object) -> Offer:
        return Offer(await shop.call(label, "paper"), 0.9)

    await mesh.start(buyer, shop)
    terms: list[dict[str, Any]] = [{"key": str(at)} if skill.state else {} for at in range(3)]
    await settle(mesh.user.call(skill, "", **one) for one in terms)
    assert offer_counts == [1, 1, 1]


async def test_the_order_of_parts_decides_no_winner(mesh: Mesh) -> None:
    translate: Skill[Any, Any] = Skill("translate", "Translates a text", bids_see_input=True)

    def make_translator(language: str) -> Agent:
        agent = Agent(language, at_once=1)
        agent.on_bid(lambda asked: 0.9 if asked.input.startswith(language) else 0.3)

        @agent.skill(translate)
        async def work(_: str) -> str:
            await asyncio.sleep(0.2)
            return language

        return agent

    await mesh.start(make_translator("de"), make_translator("fr"))
    names = [f"{language} {at}" for language in ("de", "fr") for at in range(40)]
    coalition = await mesh.user.form_coalition(
        "Translate", {one: translate.with_input(one) for one in names}, timeout=HOUR
    )
    assert coalition.results == {one: one[:2] for one in names}


async def test_parts_with_equal_inputs_share_their_bids(mesh: Mesh) -> None:
    read: Skill[Any, Any] = Skill("read", "Reads a letter", bids_see_input=True)
    asked_for: list[str] = []

    def make_expert(name: str) -> Agent:
        agent = Agent(name, at_once=1)

        @agent.on_bid
        def bid(asked: Any) -> float:
            asked_for.append(asked.input)
            return 0.9 if asked.input == name else 0.3

        @agent.skill(read)
        async def work(_: str) -> str:
            await asyncio.sleep(0.2)
            return name

        return agent

    names = [f"e{at}" for at in range(8)]
    await mesh.start(*map(make_expert, names))
    inputs = {f"{name} {at}": name for name in names for at in range(5)}
    coalition = await mesh.user.form_coalition("Read", {key: read.with_input(one) for key, one in inputs.items()})
    assert coalition.results == inputs
    # Each expert bids once for each input, and renews its bid when a part has waited for it.
    assert len(asked_for) <= len(names) ** 2 + 2 * len(inputs)


@pytest.mark.parametrize("way", ["call", "coalition"])
async def test_callers_that_start_at_once_spread_out(mesh: Mesh, way: str) -> None:
    pool = Pool()
    workers = [pool.make(f"w{at}") for at in range(18)]
    callers = [Agent(f"c{at}") for at in range(18)]
    for at, worker in enumerate(workers):
        worker.on_bid(lambda _, at=at: 0.5 + at / 100)
    await asyncio.gather(mesh.start_on(1, *workers), mesh.start_on(0, *callers))

    parts = {"one": report.with_input("2")}
    ends, seconds = await settle(
        one.call(report, "2") if way == "call" else one.form_coalition("Write", parts) for one in callers
    )
    assert ends == {"ok": 18}
    assert len(pool.counts) >= 9
    assert seconds < 4.8
