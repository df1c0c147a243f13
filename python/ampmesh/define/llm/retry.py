"""Retries of LLM calls, with growing delays, as in client/models/retry.ts."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable

from ...calls.failure_cause import cause_of, is_waited_out
from ..scope import Scope

TRIES_MAX = 4
# The time limit for all tries together. It applies when calls hang, and so fail slowly.
TRYING_SECONDS_MAX = 180
PAUSE_SECONDS_MAX = 8


def find_seconds_left(scope: Scope | None) -> float:
    """Until the handler's deadline."""
    if scope is None or scope.ends_at is None:
        return math.inf
    return (scope.journal.idle.ends_at if scope.journal else scope.ends_at) - time.monotonic()


async def retry_while[Value](
    is_transient: Callable[[Exception], bool], scope: Scope | None, attempt: Callable[[], Awaitable[Value]]
) -> Value:
    """Repeats `attempt` while its error may pass.

    A rate limit or an outage is waited out until shortly before the deadline, so that its error still reaches the
    requester. Other errors, and calls without a deadline, get a few tries.
    """
    margin = min(2, find_seconds_left(scope) / 10)
    failed_at: list[float] = []
    wait_count = 0

    while True:
        try:
            return await attempt()
        except Exception as error:
            if not is_transient(error):
                raise

            if is_waited_out(cause_of(error)) and (left := find_seconds_left(scope)) < math.inf:
                wait_count += 1
                pause = _find_pause(error, wait_count)
                is_over = pause >= left - margin
            else:
                failed_at.append(time.monotonic())
                pause = min(TRYING_SECONDS_MAX, _find_pause(error, len(failed_at)))
                is_over = len(failed_at) >= TRIES_MAX or failed_at[-1] - failed_at[0] >= TRYING_SECONDS_MAX
            if is_over:
                raise
        await asyncio.sleep(pause)


def _find_pause(error: Exception, failure_count: int) -> float:
    stated: float = (cause_of(error) or {}).get("retryAfterMs", 0) / 1000
    return stated if stated >= 1 else min(PAUSE_SECONDS_MAX, 1 << (failure_count - 1))
