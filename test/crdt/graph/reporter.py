"""A reporter for `beliefs-on-nodes.system.test.ts`. It sets each number that it reads, and prints what it believes."""

import asyncio
import sys

from ampmesh import Agent, BeliefChange

agent = Agent("python", failover=True)


@agent.on_belief("level")
async def hear(change: BeliefChange) -> None:
    if change.belief is not None:
        print("hears", change.belief.value, change.belief.status, flush=True)


async def main() -> None:
    async with agent:
        while line := (await asyncio.to_thread(sys.stdin.readline)).strip():
            if line != "get":
                await agent.graph.set("tank", "level", int(line))
            elif belief := await agent.graph.get("tank", "level"):
                print("reads", belief.value, belief.status, flush=True)


asyncio.run(main())
