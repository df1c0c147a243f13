"""The Python agent of the table of operations. A task `{"op": …, "input": …}` makes it perform that operation."""

import json
import sys

from ampmesh import Agent, Skill

agent = Agent("python")
agent.votes(lambda ballot: "yes")
agent.serves("python-queue")(lambda task: task.value.upper())


async def perform(op, given):
    memory = agent.memory()
    match op:
        case "search_memory":
            return await memory.query(given["query"])
        case "add_memory" if "text" in given:
            return await memory.claim(given["text"])
        case "add_memory":
            return await memory.attest(given["claim"], given["stance"])
        case "traces":
            await memory.deposit(given["location"], given["kind"])
            return await memory.sense(given["location"], prefix=True)
        case "queue":
            queue = agent.queue(given["name"])
            return await queue.result(await queue.add(given["add"]))
        case "ask":
            answer = await agent.ask(given["question"], budget=given.get("budget"))
            return [answer.text, answer.open]
        case "coalition":
            part = Skill("shout", "Converts to capital letters").with_input(given["text"])
            return (await agent.form_coalition("Shout", {"loud": part})).results
        case "decide":
            return (await agent.decide(given["question"], ["yes", "no"], who=given["who"], timeout=60)).outcome


async def work(task):
    if isinstance(task.content, dict):
        return json.dumps(await perform(task.content["op"], task.content["input"]))
    return f"by python {task.known}"


for text in sys.argv[1:]:
    agent.can(text, read_only=True)(work)
agent.run()
