"""Calls between agents, on the nodes of the fixture `mesh`."""

import asyncio
import datetime
import functools
import math
from collections import Counter
from collections.abc import AsyncIterator
from contextlib import aclosing
from typing import Any

import pytest
from pydantic import BaseModel, Field, SecretStr, field_validator

from ampmesh import Agent, AmpError, FileData, Skill, Task
from ampmesh.testing import Mesh


class Update(BaseModel):
    phone: str | None = None
    password: SecretStr | None = None
    figures: dict[str, Any] | None = None
    id: int | None = None
    data: bytes = b""
    file: FileData | None = None
    first_name: str = Field("", serialization_alias="firstName")
    day: datetime.date | None = None

    @field_validator("day", mode="before")
    @classmethod
    def trim(cls, value: object) -> object:
        return value.strip() if isinstance(value, str) else value


class Number(BaseModel):
    n: int


class Named(BaseModel):
    name: str


class OutOfStock(Exception):
    def __init__(self, left: int) -> None:
        super().__init__(f"Only {left} left")
        self.left = left


VALUES: list[dict[str, Any]] = [
    {"phone": None},
    {"phone": "x" * 300_000},
    {"password": "example"},
    {"figures": {"loss": math.inf, "id": 1234567890123456789, "prototype": 1, "none": None}},
    {"figures": {f"w{at}": at for at in range(2000)}},
    {"id": 2**60 + 1},
    {"data": b"\x89PNG\xff"},
    {"file": FileData("a.png", b"\xff" * 300_000, "image/png")},
    {"first_name": "Ada"},
    {"day": datetime.date(2026, 1, 1)},
]


@pytest.mark.mesh(nodes=2)
async def test_values_streams_errors_and_versions(mesh: Mesh) -> None:
    class Newer(Number):
        unit: str = "m"

    worker, user, made = Agent("worker"), mesh.user, []
    echo = Skill("echo", "Repeats its input", input=Update, output=Update)
    count = Skill("count", "Counts upwards", input=Number, output=Number, stream=True)
    order = Skill("order", "Orders a part", errors=[OutOfStock])
    worker.skill(echo)(lambda given: given)
    worker.skill(Skill("old", "Has the older fields", input=Number, output=Number))(lambda given: given)
    worker.skill(Skill("new", "Has the newer fields", input=Newer, output=Newer))(lambda given: given)

    @worker.skill(count)
    async def count_up(until: Number) -> AsyncIterator[Number]:
        for n in range(until.n):
            made.append(n)
            yield Number(n=n)

    @worker.skill(order)
    def refuse(text: str) -> str:
        raise OutOfStock(3)

    await mesh.start_on(1, worker)
    for durable in (False, True):
        for fields in VALUES:
            got = await user.call(echo, Update(**fields), durable=durable)
            assert (got, got.model_fields_set >= fields.keys()) == (Update(**fields), True)
        with pytest.raises(OutOfStock, match="Only 3 left") as raised:
            await user.call(order, "a", durable=durable)
        assert raised.value.left == 3
        assert [one.n async for one in user.stream(count, Number(n=50), durable=durable)] == list(range(50))
    with pytest.raises(AmpError, match=r"figures\.lock"):
        await user.call(echo, Update(figures={"lock": object()}))

    made.clear()
    async with aclosing(user.stream(count, Number(n=10**6))) as items:
        await anext(items)
        await asyncio.sleep(1)
    assert len(made) < 40

    assert await user.call(Skill("old", "Is newer", input=Newer, output=Newer), Newer(n=1, unit="km")) == Newer(n=1)
    assert await user.call(Skill("new", "Is older", input=Number, output=Number), Number(n=1)) == Number(n=1)
    with pytest.raises(AmpError, match="its output has no field"):
        await user.call(Skill("old", "Is another", input=Number, output=Named), Number(n=1))


async def answer_slowly(answer: str, text: str) -> str:
    return await asyncio.sleep(0.3, answer)


@pytest.mark.mesh(nodes=2)
async def test_chains_replicas_and_overload(mesh: Mesh) -> None:
    plan, check, detail, wait, relay = (Skill(name, f"Gives a {name}") for name in ("p", "c", "d", "w", "r"))
    planner, checker, user, seen = Agent("planner"), Agent("checker"), mesh.user, []

    @planner.skill(plan)
    async def make_plan(text: str) -> str:
        await asyncio.sleep(0.1)
        return await planner.call(check, text)

    @checker.skill(check)
    async def check_plan(text: str) -> str:
        return await checker.call(detail, text)

    @planner.skill(relay)
    async def pass_on(text: str) -> str:
        return await planner.call(wait, text)

    @checker.skill(wait)
    async def wait_long(text: str, task: Task) -> str:
        seen.append(task.traceparent)
        try:
            return await asyncio.sleep(600, "late")
        finally:
            seen.append("ended")

    planner.skill(detail)(lambda text: text)
    name = Skill("name", "Names the replica", queue=20)
    replicas = [Agent(f"replica-{at}") for at in range(3)]
    for replica in replicas:
        replica.skill(name)(functools.partial(answer_slowly, replica.name))
    await mesh.start(planner, checker)
    await mesh.start_on(1, *replicas)

    assert await asyncio.gather(*(user.call(plan, "ok") for _ in range(20))) == ["ok"] * 20

    trace = f"00-{'a' * 32}-{'b' * 16}-01"
    calling = asyncio.ensure_future(user.call(relay, "a", traceparent=trace))
    await mesh.until(lambda: seen)
    calling.cancel()
    await mesh.until(lambda: "ended" in seen)
    assert seen[0].startswith(trace[:35])
    with pytest.raises(AmpError):
        await user.call(relay, "a", timeout=3)
    await mesh.until(lambda: seen.count("ended") == 2)

    shares = Counter(await asyncio.gather(*(user.call(name, "a") for _ in range(30))))
    assert all(6 <= shares[one.name] <= 15 for one in replicas), shares
    ends = await asyncio.gather(*(user.call(name, "a", to=replicas[0]) for _ in range(100)), return_exceptions=True)
    assert ends.count("replica-0") >= 24
    assert {one.code for one in ends if isinstance(one, AmpError)} == {"AMP-1431"}


async def test_an_llm_runs_only_what_its_owner_allows(mesh: Mesh) -> None:
    bank, ran = Agent("bank"), []
    balance = Skill("balance", "Shows a balance", input=Number, read_only=True)
    refund = Skill("refund", "Refunds an order", input=Number)
    close = Skill("close", "Closes an account", input=Number, llm="hide")
    for skill in (balance, refund, close):
        bank.skill(skill)(functools.partial(lambda own, given: ran.append(own) or own, skill.name))
    await mesh.start(bank)

    assert await mesh.user.tool(balance)(n=1) == "balance"
    assert "AmpError" in await mesh.user.tool(refund, timeout=2)(n=1)
    assert "AmpError" in await mesh.user.tool(close)(n=1)
    assert ran == ["balance"]
    assert await mesh.user.call(refund, Number(n=1)) == "refund"


async def test_a_stopping_node_gets_no_new_calls_and_open_calls_finish(mesh: Mesh) -> None:
    worker, echo, release = Agent("worker"), Skill("echo", "Repeats a text"), asyncio.Event()
    started: list[str] = []

    @worker.skill(echo)
    async def repeat(text: str) -> str:
        started.append(text)
        await release.wait()
        return text

    await mesh.start(worker)
    running = asyncio.ensure_future(mesh.user.call(echo, "open", to=worker))
    await mesh.until(lambda: started)
    # A real node sends this frame only 2 s before it ends, which would make the test depend on the clock.
    connection = mesh.user._connection
    await connection._dispatch({"type": "call_drain", "request": "stop"})
    held = asyncio.ensure_future(mesh.user.call(echo, "held", to=worker))
    await mesh.until(lambda: mesh.user._caller.outgoing.view(worker.did).unsent)
    release.set()
    assert await running == "open"
    assert started == ["open"]
    await connection._socket.close()
    assert await held == "held"
    assert started == ["open", "held"]


async def test_a_draining_agent_finishes_its_open_calls_and_takes_no_new_ones(mesh: Mesh) -> None:
    worker, echo, release = Agent("worker"), Skill("echo", "Repeats a text"), asyncio.Event()
    started: list[str] = []

    @worker.skill(echo)
    async def repeat(text: str) -> str:
        started.append(text)
        await release.wait()
        return text

    spare = Agent("spare")
    spare.skill(echo)(lambda text: "spare")
    await mesh.start(worker, spare)
    running = asyncio.ensure_future(mesh.user.call(echo, "open", to=worker))
    await mesh.until(lambda: started)
    hooks = len(worker._connection.on_reconnect)
    draining = asyncio.ensure_future(worker.drain())
    await mesh.until(lambda: len(worker._connection.on_reconnect) > hooks)
    # The node answers in order, so it has seen `call_drain` when it answers this.
    await worker.discover("Repeats a text")
    assert await asyncio.gather(*(mesh.user.call(echo, "new") for _ in range(8))) == ["spare"] * 8
    assert not draining.done()
    release.set()
    await draining
    assert (await running, started) == ("open", ["open"])


@pytest.mark.mesh(nodes=2)
async def test_a_source_is_asked_on_each_machine_only_with_per_machine(mesh: Mesh) -> None:
    def make() -> Agent:
        agent = Agent("inventory")
        agent.source("packages", lookup=lambda name, window: [f"{name} is installed"], per_machine=True)
        agent.source("registry", lookup=lambda name, window: [f"{name} is published"])
        return agent

    async def is_answered_by_three() -> bool:
        found = await mesh.user.sources.lookup("pkg-1234")
        return sorted(record["source"] for record in found["records"]) == ["packages", "packages", "registry"]

    await mesh.deploy(make)
    assert await mesh.until(is_answered_by_three)
