"""Waits, upgrades and replicas change nothing that a handler does. The scenes of a test share its nodes."""

import asyncio
import inspect
import json
import random
from collections import defaultdict
from collections.abc import AsyncIterator, Awaitable, Callable
from functools import partial
from typing import Any, get_type_hints

import pytest

from ampmesh import Agent, AmpError, Ballot, Skill, State, StepError, Task, Topic
from ampmesh.define.directory import list_agents
from ampmesh.define.handlers import Handlers
from ampmesh.define.journal.recording import NEVER_RECORDED, RECORDED_BY_ITSELF
from ampmesh.testing import Mesh

order = Skill("order", "Handles an order", state=State("order"))
check = Skill("check", "Checks a parcel")
news = Topic("news")
# Only a simulated node has a slow disk.
ON_BOTH_DISKS = pytest.mark.parametrize("write_seconds", [0, pytest.param(0.12, marks=pytest.mark.mesh(seed=1))])


class Declined(Exception):
    def __init__(self, code: str) -> None:
        super().__init__("declined")
        self.code = code


class Run:
    """What a scene gets. `acts` outlives its attempts."""

    def __init__(self, agent: Agent, task: Task, acts: list[str], version: int) -> None:
        self.agent = agent
        self.task = task
        self.acts = acts
        self.version = version

    async def act(self, name: str, **options: Any) -> None:
        await self.agent.step(name, lambda: self.acts.append(name), **options)

    async def quote(self, shop: str, seconds: float) -> str:
        return await self.agent.step("quote", lambda: asyncio.sleep(seconds, shop), input=shop)

    async def suspend(self) -> None:
        """The handler runs again afterwards."""
        await self.agent.approval("Anybody?", timeout=1)


Scene = Callable[[Run], Awaitable[object]]


class Shop:
    def __init__(self, mesh: Mesh, *scenes: Scene, replay: Any = "strict") -> None:
        self.acts: dict[str, list[str]] = defaultdict(list)
        self.ids: dict[str, str] = {}
        self.queue = mesh.user.queue("@state.order")
        self._mesh = mesh
        self._scenes = {one.__name__: one for one in scenes}
        self.replay = replay

    def make(self, version: int = 1) -> Agent:
        agent = Agent("shop")

        @agent.skill(order, replay=self.replay, concurrency=32)
        async def handle(scene: str, task: Task) -> str:
            self.ids[str(task.key)] = task.id
            return str(await self._scenes[scene](Run(agent, task, self.acts[str(task.key)], version)))

        return agent

    def call(self, scene: Scene, key: str = "", **options: Any) -> asyncio.Future[str]:
        return asyncio.ensure_future(self._mesh.user.call(order, scene.__name__, key=key or scene.__name__, **options))

    async def read(self, key: str) -> Any:
        return (await self.queue._call("show", {"id": self.ids[key]}))[0]


def test_every_method_of_an_agent_declares_how_it_is_recorded() -> None:
    def list_undeclared(owner: type) -> list[str]:
        names = [name for name in dir(owner) if name[0] != "_"]
        return [name for name in names if not hasattr(getattr(owner, name), "is_recorded")]

    for name in {*list_undeclared(Agent)} - NEVER_RECORDED - RECORDED_BY_ITSELF - {*dir(Handlers)}:
        member = getattr(Agent, name)
        assert not inspect.iscoroutinefunction(member), name
        # It returns a group of methods, as `graph` does.
        getter = getattr(member, "fget", None) or getattr(member, "func", member)
        assert {*list_undeclared(get_type_hints(getter)["return"])} <= {"subscribe"}, name


@ON_BOTH_DISKS
async def test_a_handler_that_runs_again_takes_the_same_path(mesh: Mesh, write_seconds: float) -> None:
    if write_seconds:
        await mesh.slow_disk(0, write_seconds)
    heard: list[str] = []
    helper = Agent("helper")
    helper.skill(check)(lambda text: str(heard.append(text)))
    helper.on_ballot(lambda _: heard.append("ballot") or "yes")
    helper.on_topic(news)(heard.append)

    async def all_methods(run: Run) -> object:
        agent = run.agent
        results = [
            voters := await agent.find(check.description),
            await agent.form_coalition("Check", {"one": check.with_input("part")}),
            await agent.decide("Send?", ["yes", "no"], voters=voters[:1], timeout=30),
            await agent.publish(news, "news"),
            await agent.graph.claim("It is late"),
            await agent.graph.query(),
            await agent.traces.deposit("late/1"),
            await agent.traces.sense("late/"),
            await agent.broadcast(check.description, wait=0.2),
        ]
        run.acts.append(repr(results))
        await run.suspend()
        return round((await agent.traces.sense("late/"))[0].amount)

    async def parallel(run: Run) -> None:
        quotes = [await one for one in asyncio.as_completed([run.quote("slow", 0.5), run.quote("fast", 0)])]
        fields = {"a": 1, "b": 2} if run.acts else {"b": 2, "a": 1}
        await run.act("mail", input=[quotes, fields])
        await run.suspend()

    async def timeouts(run: Run) -> None:
        for waiting in (lambda: run.quote("slow", 0 if run.acts else 600), lambda: run.agent.approval("Go?")):
            try:
                await asyncio.wait_for(waiting(), 1.5)
                await run.act("confirm")
            except TimeoutError:
                await run.act("refund")
        await run.suspend()

    async def errors(run: Run) -> None:
        def decline() -> None:
            raise Declined("card_declined")

        with pytest.raises(FileNotFoundError) as missing:
            await run.agent.step("read", lambda: open("/no/such/file"))
        with pytest.raises(Declined) as declined:
            await run.agent.step("pay", decline, errors=[Declined])
        assert isinstance(declined.value, StepError)
        await run.act(f"{missing.value.errno} {missing.value.filename} {declined.value.code}")
        await run.suspend()

    async def generated(run: Run) -> None:
        """Each attempt notes what it has seen before its last wait."""
        seen: list[object] = []

        async def words() -> AsyncIterator[float]:
            for _ in range(3):
                yield random.random()

        async def play(path: str) -> None:
            chance = random.Random(path)
            kind = chance.choice(
                ["all", "race", "both"] if path.count(".") < 3 else ["step", "sleep", "stream", "read"]
            )
            if kind == "all":
                await asyncio.gather(play(f"{path}.0"), play(f"{path}.1"))
            elif kind == "race":
                rivals = [asyncio.ensure_future(play(f"{path}.{at}")) for at in range(2)]
                for loser in (await asyncio.wait(rivals, return_when=asyncio.FIRST_COMPLETED))[1]:
                    loser.cancel()
            elif kind == "both":
                await play(f"{path}.0")
                await play(f"{path}.1")
            elif kind == "step":
                seen.append(await run.agent.step("draw", lambda: asyncio.sleep(random.random() / 20, random.random())))
            elif kind == "sleep":
                await run.agent.sleep(random.random() / 20)
            elif kind == "stream":
                seen.append([one async for one in run.agent.stream_step("words", words)])
            else:
                seen.append(len(await run.agent.graph.query()))
            seen.append(path)

        await play(str(run.task.key))
        run.acts.append(json.dumps(seen))
        await run.suspend()

    shop = Shop(mesh, all_methods, parallel, timeouts, errors, generated)
    await mesh.start(helper, shop.make())
    seeds = [f"seed{at}" for at in range(20)]
    calls = [*map(shop.call, (all_methods, parallel, timeouts, errors)), *(shop.call(generated, one) for one in seeds)]

    assert (await asyncio.wait_for(asyncio.gather(*calls), 120))[0] == "1"
    assert heard == ["part", "ballot", "news"]
    assert (shop.acts["parallel"], shop.acts["timeouts"]) == (["mail"], ["refund", "refund"])
    assert shop.acts["errors"] == ["2 /no/such/file card_declined"]
    assert any(len(shop.acts[key]) > 1 for key in ["all_methods", *seeds])
    for key in ["all_methods", *seeds]:
        assert len({*shop.acts[key]}) == 1, key


@ON_BOTH_DISKS
async def test_calls_undo_their_steps_and_stop_on_another_path(
    mesh: Mesh, caplog: pytest.LogCaptureFixture, write_seconds: float
) -> None:
    if write_seconds:
        await mesh.slow_disk(0, write_seconds)

    async def patch(run: Run) -> None:
        await run.act("mail")
        await run.act("drain", undo=lambda: run.act("undrain"))
        await run.agent.step("lock", lambda: "lock 7", undo=lambda lock: run.acts.append(f"un{lock}"))
        if run.task.key == "failed":
            return await run.agent.step("patch", lambda: run.acts.index("undrain"))
        run.acts.append("waits")
        await (asyncio.sleep(600) if run.task.key == "running" else run.agent.approval("Patch?"))

    async def cycle(run: Run) -> object:
        await mesh.until(lambda: {"a", "b"} <= shop.ids.keys())
        return await run.agent.call(order, "nothing", key="b" if run.task.key == "a" else "a")

    async def nothing(run: Run) -> None:
        return None

    async def charge(run: Run) -> None:
        await run.act("charge", input=run.version)
        await run.agent.approval("Ship?")

    def list_acts(key: str) -> list[str]:
        return [one for one in shop.acts[key] if one != "waits"]

    shop = Shop(mesh, patch, cycle, nothing, charge)
    deployment = await mesh.deploy(shop.make)
    ended = await asyncio.gather(shop.call(cycle, "a"), shop.call(cycle, "b"), return_exceptions=True)
    assert sorted("wait for each other: order/" in str(one) for one in ended) == [False, True]

    asked: list[Any] = []
    cancelled = [shop.call(patch, "suspended", on_waiting=asked.extend), shop.call(patch, "running")]
    failing = [shop.call(patch, "failed"), shop.call(patch, "late", timeout=10)]
    await mesh.until(lambda: asked and "waits" in shop.acts["running"])
    for one in cancelled:
        one.cancel()
    assert all(isinstance(one, AmpError) for one in await asyncio.gather(*failing, return_exceptions=True))
    for key in ("suspended", "running", "failed", "late"):
        await mesh.until(lambda key=key: "undrain" in shop.acts[key])
        assert list_acts(key) == ["mail", "drain", "unlock 7", "undrain"], key

    assert "not in list" in (await shop.read("failed"))["failure"]
    await shop.queue._call("retry", {"id": shop.ids["failed"]})
    assert "error" not in json.loads(await shop.queue.result(shop.ids["failed"]))
    assert list_acts("failed")[4:] == ["drain"]

    charged = shop.call(charge, on_waiting=asked.extend)
    await mesh.until(lambda: len(asked) == 2)
    await deployment.upgrade(lambda: shop.make(2))
    await mesh.answer("approve")
    await mesh.until(lambda: 'order has stopped, because its step "charge" of version 1' in caplog.text, 60)
    await deployment.upgrade(shop.make)
    await shop.queue._call("retry", {"id": shop.ids["charge"]})
    await charged
    assert shop.acts["charge"] == ["charge"]

    charged = shop.call(charge, "warned", on_waiting=asked.extend)
    await mesh.until(lambda: len(asked) == 3)
    shop.replay = "warn"
    await deployment.upgrade(lambda: shop.make(2))
    await mesh.answer("approve")
    await charged
    assert shop.acts["warned"] == ["charge", "charge"] and "took another path" in caplog.text


async def test_replicas_own_their_claims_and_cast_a_lost_ballot(mesh: Mesh) -> None:
    voters: list[Agent] = []
    judged: list[str] = []

    def make(name: str) -> Agent:
        agent = Agent(name)
        agent.on_claim(lambda _: judged.append(name))

        @agent.on_ballot
        async def vote(ballot: Ballot) -> str:
            is_first = all(one.name != name for one in voters)
            voters.append(agent)
            return await asyncio.sleep(600 if is_first and name == "ada" else 0, "yes")

        return agent

    ada = await mesh.deploy(lambda: make("ada"), replicas=2)
    await mesh.start(make("bo"))
    claims = {await one.graph.claim("A1", subject="LH1", predicate="gate", value="A1") for one in ada.replicas}
    await ada.upgrade(lambda: make("ada"))
    await ada.replicas[0].graph.retract(*claims)
    assert (await mesh.user.graph.query(), judged) == ([], ["bo"])

    voting = asyncio.ensure_future(mesh.user.decide("Go?", ["yes", "no"], voters=["ada", "bo"], timeout=60))
    await mesh.until(lambda: len(voters) == 2)
    await ada.crash(next(one for one in voters if one.name == "ada"))
    assert (await voting).ballots == {"ada": ["yes"], "bo": ["yes"]}
    assert sorted(one.name for one in voters) == ["ada", "ada", "bo"]


@pytest.mark.mesh(nodes=2)
async def test_another_replica_finishes_the_part_of_a_lost_one(mesh: Mesh) -> None:
    weigh = Skill("weigh", "Weighs a parcel")
    workers: list[Agent] = []

    def make() -> Agent:
        agent = Agent("scale")

        @agent.skill(weigh)
        async def work(text: str) -> str:
            workers.append(agent)
            return await asyncio.sleep(600 if len(workers) == 1 else 0, "2 kg")

        return agent

    scale = await mesh.deploy(make, replicas=2)
    forming = asyncio.ensure_future(mesh.user.form_coalition("Weigh", {"a": weigh.with_input("box")}))
    await mesh.until(lambda: len(workers) == 1)
    await scale.crash(workers[0])
    assert (await forming).results == {"a": "2 kg"}


@pytest.mark.mesh(nodes=2)
async def test_a_vote_is_spread_over_machines_and_says_what_one_can_do(mesh: Mesh) -> None:
    def make(name: str) -> Agent:
        agent = Agent(name)
        agent.on_ballot(lambda _: "yes")
        return agent

    voters = ["ada", "bo", "cy"]
    for name in voters:
        await mesh.deploy(partial(make, name), replicas=2)

    decided = await mesh.user.decide("Go?", ["yes", "no"], voters=voters, machines_min=3, timeout=60)
    assert (decided.outcome, decided.reason, decided.machine_count) == ("undecided", "too-few-machines", 2)
    assert "2 of the 3" in str(decided.warning)


async def test_only_a_skills_approvers_answer(mesh: Mesh) -> None:
    agent = Agent("payer")
    own = [(await list_agents(mesh.user._connection, [mesh.user.did]))[0]["node"]]
    tip = Skill("tip", "Tips", approvers=own)
    pay = Skill("pay", "Pays", approvers=own, state=State("paid"))
    sell = Skill("sell", "Sells", approvers=["board"])

    async def ask(text: str) -> str:
        return str(bool(await agent.approval(text)))

    for skill in (tip, pay, sell):
        agent.skill(skill)(ask)
    await mesh.start(agent)

    for calling in (mesh.user.call(tip, "Go?"), mesh.user.call(pay, "Go?", key="ines")):
        assert await asyncio.gather(calling, mesh.answer("approve")) == ["True", "Go?"]

    selling = asyncio.ensure_future(mesh.user.call(sell, "Go?"))
    with pytest.raises(AmpError, match="board"):
        await mesh.answer("approve")
    selling.cancel()


@pytest.mark.mesh(nodes=1, seed=1)
async def test_equal_steps_warn_only_if_they_overlap(mesh: Mesh, caplog: pytest.LogCaptureFixture) -> None:
    async def apart(run: Run) -> None:
        await asyncio.gather(run.act("book", input=1), run.act("book", input=2))
        await run.act("pay")
        await run.act("pay")

    async def overlapping(run: Run) -> None:
        await asyncio.gather(run.act("book"), run.act("book"))

    shop = Shop(mesh, apart, overlapping)
    await mesh.start(shop.make())
    for scene, count in ((apart, 0), (overlapping, 1)):
        await shop.call(scene)
        assert caplog.text.count("may swap their results") == count
