"""Flow control for a skill, and what a call passes on to the calls that its handler makes."""

import asyncio
import math
import time
from collections import deque
from collections.abc import AsyncIterator, Callable, Iterator
from contextlib import asynccontextmanager, contextmanager
from contextvars import ContextVar
from dataclasses import dataclass

# The weight of the latest duration in the moving averages.
LATEST_WEIGHT = 0.2
# The share of a call's time that waiting and working may take. The rest is for the reply and for a wrong estimate.
SHARE_ON_ARRIVAL, SHARE_AT_ITS_TURN = 0.9, 0.95


class Refusal(Exception):
    """Raised before the work begins, so that the caller may try another replica."""

    def __init__(self, kind: str, message: str) -> None:
        super().__init__(message)
        self.kind = kind


class Limiter:
    """A concurrency limit, a bounded queue, and the refusal of work that would end too late."""

    def __init__(self, concurrency: int) -> None:
        self.concurrency, self._running = concurrency, 0
        self._queue: deque[asyncio.Future[None]] = deque()
        # Moving averages: how long a call holds its place, and how long it takes.
        self._held = self._took = 0.0

    async def acquire(self, is_resuming: bool = False) -> None:
        if self._running < self.concurrency:
            self._running += 1
            return
        turn = asyncio.get_running_loop().create_future()
        (self._queue.appendleft if is_resuming else self._queue.append)(turn)
        try:
            await turn
        except asyncio.CancelledError:
            if not turn.cancelled():
                self.release()
            elif turn in self._queue:
                self._queue.remove(turn)
            raise

    def release(self) -> None:
        while self._queue:
            if not (turn := self._queue.popleft()).done():
                return turn.set_result(None)
        self._running -= 1

    @asynccontextmanager
    async def run(self, context: "Context", queue_max: float = math.inf) -> AsyncIterator[None]:
        """Holds a place, and makes `context` the running call. Without `queue_max`, nothing is refused."""
        arrived_at, waits = time.monotonic(), self._running >= self.concurrency and queue_max < math.inf

        def check_time(wait: float, share: float) -> None:
            if waits and wait + self._took > share * (context.ends_at - arrived_at):
                need = round(1000 * (wait + self._took))
                raise Refusal("overloaded", f"it would need about {need} ms, which is too late")

        if waits and len(self._queue) >= queue_max:
            raise Refusal("overloaded", "its queue is full")
        check_time((len(self._queue) + 1) * self._held / self.concurrency, SHARE_ON_ARRIVAL)
        await self.acquire()
        context.limiter, context.held_since = self, (started_at := time.monotonic())
        token = running_call.set(context)
        try:
            check_time(started_at - arrived_at, SHARE_AT_ITS_TURN)
            try:
                yield
            except asyncio.CancelledError:
                context.is_cancelled = True
                raise
            finally:
                context.release()
                took = time.monotonic() - started_at
                # Work that was cut short says only that it takes at least this long.
                if not context.is_cancelled or took > self._took:
                    weight = LATEST_WEIGHT if self._took else 1
                    self._took += weight * (took - self._took)
                    self._held += weight * (context.held - self._held)
        finally:
            context.is_over = True
            context.release()
            running_call.reset(token)


@dataclass
class Context:
    ends_at: float
    """By `time.monotonic`."""
    traceparent: str | None = None
    keys: tuple[str, ...] = ()
    """The keys, as `state/key`, that this handler and those that wait for it hold."""
    on_wait: Callable[[int], object] | None = None
    """Gets 1 when the handler begins to wait for other work, and -1 afterwards."""
    tracestate: str | None = None
    approvers: tuple[str, ...] = ()
    """Those of the handler's skill."""
    limiter: Limiter | None = None
    held_since: float | None = None
    held: float = 0
    waits: int = 0
    is_cancelled: bool = False
    is_over: bool = False

    def release(self) -> None:
        if self.limiter is not None and self.held_since is not None:
            self.held += time.monotonic() - self.held_since
            self.held_since = None
            self.limiter.release()


running_call: ContextVar[Context | None] = ContextVar("running_call", default=None)


def read_context() -> Context | None:
    """Background work that outlives a finished handler is no longer bound by its call."""
    context = running_call.get()
    if context is not None and context.is_cancelled:
        raise asyncio.CancelledError
    return None if context is None or context.is_over else context


@contextmanager
def waiting(on_wait: Callable[[int], object] | None) -> Iterator[None]:
    if on_wait is not None:
        on_wait(1)
    try:
        yield
    finally:
        if on_wait is not None:
            on_wait(-1)


@asynccontextmanager
async def freeing_place(resumes: bool = True) -> AsyncIterator[None]:
    """Gives the handler's place to others while it waits, so that a call back to this agent cannot deadlock."""
    if (context := read_context()) is None or context.limiter is None:
        yield
        return
    context.waits += 1
    context.release()
    try:
        with waiting(context.on_wait):
            yield
    finally:
        context.waits -= 1
        if resumes and context.waits == 0 and not context.is_over:
            await context.limiter.acquire(True)
            if context.waits > 0 or context.is_over or context.held_since is not None:
                context.limiter.release()
            else:
                context.held_since = time.monotonic()
