"""A Python party of `releases.system.test.ts`: `party.py work NAME SKILL…`, or `party.py call NAME`."""

import asyncio
import json
import sys

from ampmesh import Agent, Skill


async def work(name: str, skills: list[str]) -> None:
    agent = Agent(name)

    async def render(text: str) -> str:
        print(json.dumps({"ran": text}), flush=True)
        await asyncio.sleep(int(text.split()[0]) / 1000)
        return name

    for skill in skills:
        agent.skill(Skill(skill, "Renders a frame", llm="allow"), concurrency=1)(render)
    async with agent:
        print(json.dumps({"isReady": True}), flush=True)
        await asyncio.Future()


async def call(name: str) -> None:
    """Each line of the input is a skill and the inputs of its calls."""
    async with Agent(name) as agent:
        print(json.dumps({"isReady": True}), flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            skill, inputs = json.loads(line)
            calls = [agent.call(Skill(skill, "Renders a frame"), one) for one in inputs]
            print(json.dumps({"workers": await asyncio.gather(*calls)}), flush=True)


role, name, *skills = sys.argv[1:]
asyncio.run(work(name, skills) if role == "work" else call(name))
