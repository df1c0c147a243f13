"""Starts agents on simulated machines."""

import asyncio
import contextvars
from collections.abc import Mapping
from contextlib import AsyncExitStack

from ..agent import Agent
from ..connection.connection import Connection
from ..decisions.votes import CastBallots
from .world import Process, running_process


async def start_processes(stack: AsyncExitStack, processes: Mapping[Agent, Process], settle_seconds: float) -> None:
    """Like `start_agents`, but the tasks and threads of each agent share the faults of its machine."""
    contexts = {agent: contextvars.copy_context() for agent in processes}
    for agent, context in contexts.items():
        context.run(running_process.set, processes[agent])
        await context.run(asyncio.create_task, agent._join())
        stack.push_async_callback(_leave, agent, agent._connection)

    await asyncio.sleep(settle_seconds)
    for agent, context in contexts.items():
        # The agent's machine may have crashed during the sleep.
        if agent._joined:
            context.run(agent._start, agent._joined)


def forget_life(agent: Agent) -> None:
    """Drops what the library held in the memory of a crashed agent, so that the same object can start again."""
    agent._joined = None
    agent._seats = {}
    agent._cast_ballots = CastBallots()


async def _leave(agent: Agent, connection: Connection) -> None:
    if agent._joined is connection:
        await agent.__aexit__()
