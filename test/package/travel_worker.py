"""The counterpart of the agents in `mixed-terms.system.test.ts`. Any release can run it."""

import sys
from contextlib import suppress

from ampmesh import Agent, AmpError, Skill, Task, Usage

name = sys.argv[1]
agent = Agent(name)


async def call_next(route: str, **options: object) -> str:
    following, _, rest = route.partition(" ")
    return await agent.call(
        Skill(f"book-{following}", f"Books a trip at {following}"), rest, **options
    )


@agent.skill(Skill(f"plan-{name}", f"Plans a trip at {name}"))
async def plan(route: str) -> str:
    bills: list[Usage] = []
    result = await call_next(
        route,
        user="ada",
        budget={"calls": 2},
        on_question=lambda _: "12A",
        on_usage=bills.append,
    )
    return f"{result}, {bills[-1].calls} billed"


@agent.skill(Skill(f"book-{name}", f"Books a trip at {name}", users_from=sys.argv[3:]))
async def book(route: str, task: Task) -> str:
    if route:
        return await call_next(route)

    seat = await agent.ask_user("Which seat?")
    count = 0
    with suppress(AmpError):
        while count < 5:
            await agent.llm("Think")
            count += 1
    return f"{task.user}, {seat}, {count} answers"


agent.run()
