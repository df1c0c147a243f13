"""Calls with a key, on the nodes of the fixture `mesh`."""

import asyncio
from collections.abc import AsyncIterator
from typing import Any

import pytest
from pydantic import BaseModel

from ampmesh import Agent, AmpError, Skill, State, StepError, Task
from ampmesh.connection.keys import Key
from ampmesh.testing import Mesh


class Number(BaseModel):
    n: int


class TooLarge(Exception):
    pass


tally = State("tally", {"n": 0, "notes": []})
add = Skill("add", "Adds to a tally", input=Number, output=Number, state=tally, errors=[TooLarge])
note = Skill("note", "Stores a note, and returns the length of all", state=tally)
forward = Skill("forward", "Adds one to another tally", output=Number, state=tally)


def make_counter(name: str, **options: Any) -> Agent:
    agent = Agent(name, **options)

    @agent.skill(add)
    async def add_up(input: Number, task: Task) -> Number:
        before = task.state["n"]
        await asyncio.sleep(0.005)
        task.state["n"] = before + input.n
        if input.n > 100:
            raise TooLarge("too large")
        return Number(n=task.state["n"])

    @agent.skill(note)
    def store(text: str, task: Task) -> str:
        task.state["notes"].append({"text": text, "data": b"\xff"})
        length = sum(len(one["text"]) + len(one["data"]) for one in task.state["notes"])
        if text == "forget":
            task.state = None
        return str(length)

    @agent.skill(forward)
    async def pass_on(key: str) -> Number:
        return await agent.call(add, Number(n=1), key=key)

    return agent


async def test_calls_with_one_key_run_one_at_a_time_and_share_their_state(mesh: Mesh) -> None:
    first, call = make_counter("first"), mesh.user.call
    await mesh.start(first, make_counter("second"))
    totals = await asyncio.gather(*(call(add, Number(n=1), key=f"k{at % 2}") for at in range(20)))
    assert sorted(one.n for one in totals) == sorted([*range(1, 11)] * 2)
    with pytest.raises(TooLarge):
        await call(add, Number(n=101), key="k0")
    with pytest.raises(AmpError, match="needs a `key`"):
        await call(Skill("note", "Stores a note"), "")
    await first.drain()
    assert (await call(add, Number(n=0), key="k0")).n == 10
    notes = ["é" * 40_000, "ab", "forget", "ab"]
    assert [await call(note, text, key="k0") for text in notes] == ["40001", "40004", "40011", "3"]

    # More handlers wait than the agent runs at once.
    forwarded = await asyncio.gather(*(call(forward, "sum", key=f"from{at}") for at in range(12)))
    assert sorted(one.n for one in forwarded) == [*range(1, 13)]
    with pytest.raises(AmpError, match="would wait for ever"):
        await call(forward, "own", key="own")

    for skill, options in [(note, {}), (note, {"key": "é" * 65}), (Skill("note", "Stores a note"), {"key": "k"})]:
        with pytest.raises(AmpError, match="AMP-1502"):
            await call(skill, "", **options)
    with pytest.raises(AmpError, match="AMP-1505") as late:
        await call(Skill("absent", "Nobody has it", state=tally), "", key="k1", timeout=0.5)
    assert late.value.facts["outcome"] == "unknown"
    assert (await call(add, Number(n=1), key="k1")).n == 11

    stranger = mesh.user.queue("@state.tally")
    stranger._owner = Key(b"x" * 32).permit(mesh.user._connection.mesh, mesh.user.did)
    with pytest.raises(AmpError, match="AMP-1212"):
        await stranger._claim()


talk = Skill("talk", "Talks about a tally", state=tally, stream=True, live=True)
peek = Skill("peek", "Shows a tally", state=tally, read_only=True, live=True)
send = Skill("send", "Sends a voucher")


async def test_a_suspended_stream_continues_on_another_replica_without_repeating_a_step(mesh: Mesh) -> None:
    effects: list[str] = []
    mailer = Agent("mailer")

    def act(name: str) -> str:
        effects.append(name)
        return name

    def decline(step_id: str) -> None:
        raise TooLarge(act("declined"))

    async def words() -> AsyncIterator[str]:
        yield act("word")

    def make_talker(name: str) -> Agent:
        agent = make_counter(name)
        agent.skill(peek)(lambda _, task: str(task.state["n"]))

        @agent.skill(talk)
        async def run(text: str, task: Task) -> AsyncIterator[str]:
            yield await agent.llm("llm")
            async for word in agent.stream_step("words", words):
                yield word
            with pytest.raises(StepError):
                await agent.step("charge", decline)
            number = await agent.step("count", lambda: Number(n=len(act("four"))), output=Number)
            task.state["n"] = (await agent.call(add, number, key="other")).n
            yield name
            yield await agent.tool(send)("sent")
            yield str(bool(await agent.approval("Again?")))

        return agent

    seen: list[str] = []
    asked: list[Any] = []

    async def read() -> None:
        options: Any = {"on_restart": lambda: seen.append("RESTART"), "on_waiting": asked.extend}
        async for item in mesh.user.stream(talk, "", key="ada", **options):
            seen.append(item)

    mailer.skill(send)(act)
    mesh.llm = act
    await mesh.start(first := make_talker("first"), mailer)
    reading = asyncio.ensure_future(read())
    await mesh.until(lambda: asked or reading.done())
    assert seen == ["llm", "word", "first"]
    assert await mesh.user.call(peek, "", key="ada") == "0"

    await first.drain()
    await mesh.start(make_talker("second"))
    assert "mailer/send" in await mesh.answer("approve")
    assert await mesh.answer("deny") == "Again?"
    await reading
    assert seen[3:] == ["RESTART", "llm", "word", "second", "sent", "False"]
    assert effects == ["llm", "word", "declined", "four", "sent"]
    assert [await mesh.user.call(peek, "", key=key) for key in ("ada", "other")] == ["4", "4"]


async def test_delays_idempotency_keys_long_sleeps_trials_and_versions(mesh: Mesh) -> None:
    call = mesh.user.call
    newer = Agent("newer")
    migrated = State("tally", version=2, migrate=lambda old, _: {"n": [old["n"]]})
    grow = Skill("grow", "Grows a list", state=migrated)

    @newer.skill(grow)
    async def append(text: str, task: Task) -> str:
        await newer.sleep(float(text))
        task.state["n"].append(0)
        return str(task.state["n"])

    @newer.skill(add)
    def fail(input: Number) -> Number:
        raise KeyError("broken")

    await mesh.start(make_counter("counter"), newer)
    newer._typed[1].is_on_trial = True
    await mesh.user.submit(add, Number(n=50), key="ada", delay=3600)
    for once in "aabbcd":
        total = await call(add, Number(n=1), key="ada", idempotency_key=once)
    assert total.n == 4
    assert next(one for one in newer._connection.workload.report("newer") if one["name"] == "add")["failed"] > 0

    assert await call(grow, "0", key="ada") == "[4, 0]"
    with pytest.raises(AmpError, match="version 2"):
        await call(note, "", key="ada", timeout=6)

    waits: list[Any] = []
    sleeping = asyncio.ensure_future(call(grow, "259200", key="ada", on_waiting=waits.append))
    await mesh.until(lambda: waits)
    await newer.drain()
    sleeping.cancel()


async def test_a_handler_without_durable_features_keeps_running_through_a_tools_approval(mesh: Mesh) -> None:
    events: list[str] = []
    mailer = Agent("mailer")
    chatter = Agent("chatter")
    mailer.skill(send)(lambda text: text)

    @chatter.skill(note, concurrency=1)
    async def turn(text: str) -> str:
        if text == "quick":
            return text
        events.append("begin")
        try:
            return await chatter.tool(send)(f"wording {len(events)}")
        finally:
            events.append("finally")

    await mesh.start(mailer, chatter)
    asked: list[Any] = []
    result = asyncio.ensure_future(mesh.user.call(note, "", key="ada", on_waiting=asked.extend))
    await mesh.until(lambda: asked)
    assert await mesh.user.call(note, "quick", key="bo") == "quick"
    await mesh.answer("approve")
    assert (await result, events) == ("wording 1", ["begin", "finally"])
