"""Agents that work in the background of a script or a notebook, between `start` and `stop`."""

import asyncio
from typing import TYPE_CHECKING

from ...define.directory import until_indexed
from ...protocol.wire import log
from .retiring import drain_within

if TYPE_CHECKING:
    from ...agent import Agent

# By name and node.
_started: dict[tuple[str, str], "Agent"] = {}


async def start_agent(agent: "Agent") -> None:
    key = (agent.name, agent._find()[0].place)
    # A cell that runs again defines a new agent with the same name.
    await stop_agent(_started.get(key, agent), 0)
    await stop_agent(agent, 0)

    try:
        await agent._join()
        await until_indexed(agent._connection)
    except BaseException:
        if agent._joined is not None:
            await agent._joined.close()
            agent._joined = None
        raise

    def report(reading: asyncio.Task[None]) -> None:
        if not reading.cancelled():
            log.error("%s has left the mesh: %s Use `await agent.start()` again.", agent.name, reading.exception())

    _started[key] = agent
    agent._connection.reading.add_done_callback(report)
    agent._start(agent._connection)


async def stop_agent(agent: "Agent", seconds: float) -> None:
    for key in [key for key, started in _started.items() if started is agent]:
        del _started[key]
    if agent._joined is None or agent._joined.loop.is_closed():
        agent._joined = None
        return

    # A handler can stop its own agent, which cancels that handler. So the stop runs as a shielded task.
    if agent._stopping is None or agent._stopping.done():
        agent._stopping = asyncio.create_task(_leave(agent, seconds))
    await asyncio.shield(agent._stopping)


async def _leave(agent: "Agent", seconds: float) -> None:
    try:
        if seconds > 0 and not await drain_within(agent, seconds):
            log.warning("%s cancels the work that it has not finished within %g s.", agent.name, seconds)
    finally:
        await agent.__aexit__()


def refuse_running_loop() -> None:
    """Raises the same class of error as `asyncio.run` would."""
    try:
        asyncio.get_running_loop()
    except RuntimeError:
        return
    raise RuntimeError(
        "`run` would block the event loop that runs here, as in a notebook. "
        "Use `await agent.start()`, and later `await agent.stop()`."
    )
