"""The Python agent of `bench llm-calls`. It makes the calls of `make-calls.ts`."""

import asyncio
import itertools
import json
import re
import sys

from ampmesh import Agent, Skill

MODEL = "mock-8b"
PLAIN_MODEL = "plain-8b"
TOKEN_COUNT = 500
PROSE = 'So the "sum" of both terms must equal that value,\nand hence we check each option in turn. '

node = json.loads(sys.argv[1])["node"]
agent = Agent("python", node=node["url"], token=node["token"])
numbers = itertools.count()


@agent.skill(Skill("python", "Calls an LLM", read_only=True))
async def make_calls(text: str) -> str:
    order = json.loads(text)
    client = agent.model_client()
    turns = iter(range(order["count"]))

    async def call() -> str:
        prompt = f"{next(numbers)} {PROSE * 22}"
        if order["kind"] == "llm":
            return await agent.llm(prompt, model=MODEL)
        if order["kind"] == "collected":
            return await agent.llm(prompt, model=PLAIN_MODEL)

        messages = [{"role": "user", "content": prompt}]
        body = {"model": MODEL, "messages": messages, "stream": order["kind"] == "streamed"}
        response = await client["http_client"].post(f"{client['base_url']}/chat/completions", json=body)
        return str(response.text)

    async def work() -> None:
        for _ in turns:
            reply = await call()
            assert len(re.findall(r"tok\b", reply)) == TOKEN_COUNT, reply[:400]

    await asyncio.gather(*(work() for _ in range(order["concurrency"])))
    return ""


@agent.on_start
def report() -> None:
    print("{}", flush=True)


agent.run()
