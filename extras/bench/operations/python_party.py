"""The operations through the Python client. It speaks the lines of `party.ts`."""

import asyncio
import contextlib
import itertools
import json
import sys
import time
from collections.abc import AsyncIterator
from typing import Any

from ampmesh import Agent, Skill, State, Task, Topic

PROSE = "The pump in the north field was checked, and its valve is dry. "
size: Skill[str, str] = Skill("python_size", "Does size in Python", read_only=True)
part: Skill[str, str] = Skill("python_part", "Does part in Python", read_only=True)
words: Skill[str, str] = Skill("python_words", "Does words in Python", read_only=True, stream=True)
tally: Skill[str, str] = Skill("python_tally", "Does tally in Python", state=State("python_tally", {"sum": 0}))
news: Topic[str] = Topic("python_news")
numbers = itertools.count()


def make_text(length: int = 60) -> str:
    return f"{next(numbers)} {PROSE * (length // len(PROSE) + 1)}"[:length]


async def measure(text: str) -> str:
    return str(len(text))


async def list_words(count: str) -> AsyncIterator[str]:
    for at in range(int(count)):
        yield f" word{at}"


async def add_up(text: str, task: Task) -> str:
    task.state["sum"] += len(text)
    return await measure(text)


async def measure_task(task: Any) -> str:
    return await measure(task.value)


def make_worker(at: int, node: dict[str, str]) -> Agent:
    async def bid(_: object) -> float:
        return 0.9 - at / 5

    async def vote(_: object) -> str:
        return "yes"

    agent = Agent(f"python_{at}", node=node["url"], token=node["token"])
    agent.skill(part)(measure)
    agent.on_topic(news)(measure)
    agent.on_bid(bid)
    agent.on_ballot(vote)
    if at == 0:
        agent.skill(size)(measure)
        agent.skill(words)(list_words)
        agent.skill(tally)(add_up)
        agent.serves("python_tasks")(measure_task)
    return agent


async def run(agent: Agent, voters: list[str], operation: str, count: int) -> None:
    match operation:
        case "call":
            assert await agent.call(size, make_text(count)) == str(count)
        case "stream":
            assert len([one async for one in agent.stream(words, str(count))]) == count
        case "keyed":
            assert await agent.call(tally, make_text(count), key="k") == str(count)
        case "coalition":
            parts = {f"p{at}": part.with_input(make_text()) for at in range(count)}
            assert (await agent.form_coalition("Check the pumps", parts)).results["p0"] == "60"
        case "vote":
            assert (await agent.decide(make_text(count), ["yes", "no"], voters=voters)).outcome == "yes"
        case "publish":
            await agent.publish(news, make_text(count))
        case "claim":
            await agent.graph.claim(make_text(count))
        case "set":
            await agent.graph.set("python_pump", "state", make_text(count))
        case "queue":
            queue = agent.queue("python_tasks")
            assert await queue.result(await queue.add(make_text(count))) == str(count)


async def main(init: dict[str, Any]) -> None:
    own, *others = init["nodes"]
    voters = [f"python_{at}" for at in range(len(others))]
    requester = Agent("python_requester", node=own["url"], token=own["token"])

    async with contextlib.AsyncExitStack() as stack:
        for agent in itertools.starmap(make_worker, enumerate(others)) if init["isWorker"] else [requester]:
            await stack.enter_async_context(agent)
        print("{}", flush=True)

        while line := await asyncio.to_thread(sys.stdin.readline):
            count, _, order = json.loads(line)
            times_ms = []
            for _ in range(count):
                started = time.perf_counter()
                await run(requester, voters, order["operation"], order["size"])
                times_ms.append(1000 * (time.perf_counter() - started))
            print(json.dumps({"timesMs": times_ms}), flush=True)


asyncio.run(main(json.loads(sys.argv[1])))
