"""`agent.map`. Each input is an ordinary call, so it has the handler's deadline, budget, user and journal."""

import asyncio
from collections.abc import Awaitable, Callable, Iterable
from typing import Any

from ..request.ownership import acting_for, find_own_scope
from .typed import Skill, misuse

# As many as a worker runs by default.
CONCURRENCY = 16


async def map_skill(
    call: Callable[..., Awaitable[Any]],
    skill: Skill[Any, Any],
    inputs: Iterable[Any],
    *,
    concurrency: int,
    key: Callable[[Any], str] | None,
    timeout: float | None,
) -> list[Any]:
    """Return each call's output or exception, in the order of the inputs."""
    if not isinstance(skill, Skill) or isinstance(inputs, str | bytes | dict):
        raise misuse("`map` takes a Skill, and then a list.")
    if skill.is_stream:
        raise misuse(f"The skill {skill.name} is a stream, so `map` cannot call it.")
    has_state = skill.state is not None
    has_key = key is not None
    if has_state != has_key:
        raise misuse(f"`map` takes `key` if and only if the skill has a state. Check that of {skill.name}.")
    if type(concurrency) is not int or concurrency < 1:
        raise misuse("`concurrency` must be a whole number of 1 or more.")

    calls = [(item, {"key": key(item)} if key else {}) for item in inputs]
    results: list[Any] = [None] * len(calls)
    waiting = enumerate(calls)
    begun_in = find_own_scope()

    async def work_off() -> None:
        with acting_for(begun_in):
            for at, (item, options) in waiting:
                try:
                    results[at] = await call(skill, item, timeout=timeout, **options)
                except Exception as error:
                    results[at] = error

    async with asyncio.TaskGroup() as group:
        for _ in range(min(concurrency, len(calls))):
            group.create_task(work_off())
    return results
