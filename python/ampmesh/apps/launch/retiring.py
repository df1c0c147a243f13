"""Ends an agent's work within a time limit, before it stops or retires. Hosts and the fixture `mesh` share it."""

import asyncio
import time
from typing import TYPE_CHECKING

from ...connection.instances import PROOF_CAPABILITY
from ...define.running import Workload

if TYPE_CHECKING:
    from ...agent import Agent

# As long as a host waits for a replaced replica.
RETIRE_SECONDS = 600
# A task that was sent just before the withdrawal arrives within this time, unless its sender is far away.
IN_FLIGHT_SECONDS = 0.08


async def drain_within(agent: "Agent", seconds: float) -> bool:
    """Returns whether all work has ended. Queued work that the limit might cut off moves, if a replica answers."""
    if agent._joined is None:
        return True
    for overflow in agent._overflows:
        overflow.stops_at = time.monotonic() + seconds

    async def finish(workload: Workload) -> None:
        await asyncio.gather(agent.drain(), agent._tasks.finish())
        await workload.finish_ballots()

    try:
        await asyncio.wait_for(finish(agent._joined.workload), seconds)
    except TimeoutError:
        return False
    return True


async def retire(agent: "Agent", seconds: float = RETIRE_SECONDS) -> None:
    """Prepares the end of a replica that will not return.

    It withdraws its skills, passes on or finishes the work that it has accepted, and declines the tasks that are still
    queued after `seconds`. The queued calls are refused when the agent leaves.
    """
    if (connection := agent._joined) is None:
        return
    agent._tasks.is_retiring = True
    for name in {capability["capability"] for capability in connection.capabilities} - {PROOF_CAPABILITY}:
        await connection.withdraw(name)

    ends_at = time.monotonic() + seconds
    await asyncio.sleep(IN_FLIGHT_SECONDS)
    await drain_within(agent, max(0, ends_at - time.monotonic()))
    await agent._tasks.decline_queued()
