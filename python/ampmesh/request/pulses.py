"""One heartbeat between an asker and a listener keeps all their questions alive, as in client/request/pulses.ts."""

import asyncio
import contextvars
from collections.abc import Awaitable, Callable, Coroutine
from itertools import islice
from typing import Any

from ..protocol.wire import Message, new_id

PULSE_SECONDS = 5
# Two heartbeats may be lost.
PULSE_LEASE_SECONDS = 3 * PULSE_SECONDS
# The other end may only be overloaded. If thousands of questions were repeated at once, it would stay so.
RELEASES_PER_SECOND = 100

Replying = Coroutine[Any, Any, Message]


class Holders:
    """Waits for replies, which all become `away` when they are released."""

    def __init__(self) -> None:
        self._tasks: set[asyncio.Task[Message]] = set()

    def __bool__(self) -> bool:
        return bool(self._tasks)

    async def hold(self, replying: Replying) -> Message:
        task = asyncio.create_task(replying)
        self._tasks.add(task)
        try:
            await asyncio.wait([task])
            return {"state": "away"} if task.cancelled() else task.result()
        finally:
            self._tasks.discard(task)
            task.cancel()

    def release(self, count: int | None = None) -> None:
        for task in islice(self._tasks, count):
            task.cancel()


class _Lease(Holders):
    """Releases its holders unless it is renewed in time."""

    def __init__(self) -> None:
        super().__init__()
        self.pulse = new_id()
        self.timer = asyncio.get_running_loop().call_later(PULSE_LEASE_SECONDS, self._expire)
        self.beating: asyncio.Task[None] | None = None

    def renew(self) -> None:
        self.timer.cancel()
        self.timer = asyncio.get_running_loop().call_later(PULSE_LEASE_SECONDS, self._expire)

    def _expire(self) -> None:
        self.release(RELEASES_PER_SECOND)
        self.timer = asyncio.get_running_loop().call_later(1, self._expire)


class Pulses:
    def __init__(self, send: Callable[[str, str], Awaitable[bool]]) -> None:
        self._send = send
        self._heard: dict[str, _Lease] = {}
        self._sent: dict[str, _Lease] = {}

    async def while_heard(self, pulse: str, replying: Replying) -> Message:
        """The listener's side. It counts as a heartbeat."""
        if pulse in self._heard:
            self._heard[pulse].renew()
        else:
            self._heard[pulse] = _Lease()
        return await _hold(self._heard, pulse, replying)

    async def while_answered(self, did: str, ask: Callable[[str], Replying]) -> Message:
        """The asker's side."""
        if did not in self._sent:
            lease = self._sent[did] = _Lease()
            # The heartbeat outlasts the handler that asked first, so it gets an empty context.
            lease.beating = asyncio.create_task(self._beat(did, lease), context=contextvars.Context())
        return await _hold(self._sent, did, ask(self._sent[did].pulse))

    async def _beat(self, did: str, lease: _Lease) -> None:
        async def beat_once() -> None:
            if await self._send(did, lease.pulse):
                lease.renew()

        async with asyncio.TaskGroup() as beats:
            while True:
                await asyncio.sleep(PULSE_SECONDS)
                beats.create_task(beat_once())


async def _hold(leases: dict[str, _Lease], key: str, replying: Replying) -> Message:
    lease = leases[key]
    try:
        return await lease.hold(replying)
    finally:
        if not lease:
            del leases[key]
            lease.timer.cancel()
            if lease.beating is not None:
                lease.beating.cancel()
