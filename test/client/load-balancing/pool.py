"""The Python workers and callers of `serve-pool.ts`. Each call prints its time in ms."""

import asyncio
import json
import time
from itertools import zip_longest

from ampmesh import Agent, Skill, study

plan = json.loads(study.settings(plan="")["plan"])
render = Skill("render", "Renders a frame", llm="allow")


def make_worker(name: str, speed: float) -> Agent:
    agent = Agent(name, at_once=1)

    @agent.skill(render)
    async def work(size_ms: str) -> str:
        await asyncio.sleep(round(int(size_ms) / speed) / 1000)
        return "ok"

    return agent


def make_caller(name: str, arrivals: list[dict[str, int]]) -> Agent:
    agent = Agent(name)

    async def call(arrival: dict[str, int]) -> None:
        await asyncio.sleep((plan["startsAt"] + arrival["atMs"]) / 1000 - time.time())
        started_at = time.monotonic()
        await agent.call(render, str(arrival["sizeMs"]), timeout=300)
        print(1000 * (time.monotonic() - started_at))

    @agent.on_start
    async def call_all() -> None:
        await asyncio.gather(*map(call, arrivals))

    return agent


def list_agents() -> list[Agent]:
    """The simulator deals agents to the three machines in turn, so idle ones fill the gaps."""
    callers = [make_caller(one["name"], one["arrivals"]) for one in plan["callers"]]
    workers = [
        [make_worker(one["name"], one["speed"]) for one in plan["workers"] if one["node"] == at] for at in (1, 2)
    ]
    dealt = [one for row in zip_longest(callers, *workers) for one in row]
    return [one or Agent(f"idle{at}") for at, one in enumerate(dealt)]


agents = list_agents()
