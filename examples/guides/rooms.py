# A visitor reports dirt once a minute. The janitor comes only where the reports add up.
import asyncio

from ampmesh import Agent, Trace

visitor = Agent("visitor")
janitor = Agent("janitor")


@visitor.on_start
async def walk() -> None:
    for room in ["hall", "kitchen", "kitchen", "hall"]:
        await visitor.traces.deposit(f"rooms/{room}", kind="dirty", half_life=60)
        await asyncio.sleep(60)


@janitor.on_trace("rooms/")
async def react(trace: Trace) -> None:
    print("cleans" if trace.amount > 1.3 else "ignores", f"{trace.location} at {trace.amount:.1f}")
