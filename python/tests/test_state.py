"""Calls with a key, on the nodes of the fixture `mesh`."""

import asyncio
from typing import Any

import pytest
from pydantic import BaseModel

from ampmesh import Agent, AmpError, Skill, State, Task
from ampmesh.keys import Key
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
