"""The Python side of `large-values.system.test.ts`."""

import asyncio
import itertools
from collections.abc import AsyncIterator

from ampmesh import Agent, Skill

agent = Agent("python")
positions = itertools.count()
twice = Skill("twice_typescript", "Repeats its input twice")
agent.skill(Skill("twice_python", "Repeats its input twice"))(lambda text: 2 * text)


@agent.skill(Skill("pages_python", "Streams three large pages", stream=True))
async def pages(text: str) -> AsyncIterator[str]:
    for at in range(3):
        yield f"{text}{at}" * 150_000


@agent.skill(Skill("send", "Calls the TypeScript agent with large inputs"))
async def send(count: str) -> str:
    texts = [str(at % 3) * 300_000 for at in range(int(count))]
    outputs = await asyncio.gather(*(agent.call(twice, text) for text in texts))
    return "equal" if outputs == [2 * text for text in texts] else "different"


@agent.skill(Skill("append_python", "Appends a page, and returns its position"), concurrency=1)
async def append(_: str) -> str:
    return str(next(positions))


@agent.skill(Skill("send_pages", "Calls the TypeScript agent with a burst of pages"))
async def send_pages(count: str) -> str:
    skill = Skill("append_typescript", "Appends a page, and returns its position")
    first = await agent.call(skill, "0")
    rest = await asyncio.gather(*(agent.call(skill, str(at).ljust(50_000)) for at in range(1, int(count))))
    return ",".join([first, *rest])


agent.run()
