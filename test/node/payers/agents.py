"""The Python agents of these tests. The argument names one."""

import asyncio
import sys

from ampmesh import Agent, AmpError, Skill, State, Task

DESCRIPTION = "Writes a poem about tea"


def make_poet() -> Agent:
    agent = Agent("python-poet")

    @agent.skill(Skill("python-poet", DESCRIPTION, read_only=True))
    async def write(text: str) -> str:
        return await agent.llm(text)

    @agent.skill(Skill("python-poet-later", "Keeps a diary", state=State("python-poet")))
    async def write_later(text: str, task: Task) -> str:
        await agent.sleep(0.1)
        return await agent.llm(text)

    @agent.serves("python-poet")
    async def write_queued(task) -> str:
        return await agent.llm(task.value)

    @agent.on_bid
    async def bid(call) -> float:
        await agent.llm(call.goal)
        return 0.9

    @agent.on_ballot
    async def vote(ballot) -> str:
        await agent.llm(ballot.question)
        return "yes"

    @agent.on_broadcast
    async def offer(broadcast) -> None:
        await agent.llm(broadcast.text)

    return agent


def make_desk() -> Agent:
    agent = Agent("python-desk")

    async def add_task(name: str, text: str) -> object:
        return await agent.queue(name).result(await agent.queue(name).add(text))

    @agent.skill(Skill("python-desk", "Serves a customer at the front desk"))
    async def serve(order: str) -> str:
        way, name, text, did = order.split(": ")
        poet = Skill(name, DESCRIPTION, read_only=True)
        later = Skill(f"{name}-later", "Keeps a diary", state=State(name))
        ways = {
            "a call": lambda: agent.call(poet, text),
            "a call by mail": lambda: agent.call(poet, text, durable=True),
            "a part": lambda: agent.form_coalition(text, {"poem": poet.with_input(text)}),
            "a ballot": lambda: agent.decide(text, ["yes", "no"], voters=[did]),
            "a broadcast": lambda: agent.broadcast(text),
            "a task of a queue": lambda: add_task(name, text),
            "a call with a key": lambda: agent.call(later, text, key="k"),
            "ask": lambda: agent.ask(text),
        }
        await ways[way]()
        return "served"

    return agent


def make_spender() -> Agent:
    agent = Agent("python-spender")
    spend = Skill("python-spend", "Makes one LLM call for each line", read_only=True)

    @agent.skill(spend)
    async def ask_all(lines: str) -> str:
        ends = await asyncio.gather(*map(agent.llm, lines.split("\n")), return_exceptions=True)
        return " ".join(one.code if isinstance(one, AmpError) else "ok" for one in ends)

    return agent


def make_limiter() -> Agent:
    agent = Agent("python-limiter")

    @agent.skill(Skill("python-limit", "Calls a skill under a budget of tokens", read_only=True))
    async def limit(order: str) -> str:
        name, tokens, lines = order.split(": ")
        return await agent.call(Skill(name, "Spends", read_only=True), lines, budget={"tokens": int(tokens)})

    return agent


{"poet": make_poet, "desk": make_desk, "spender": make_spender, "limiter": make_limiter}[sys.argv[1]]().run()
