"""The scope of a handler: its deadline, its cancellation, and the account that limits its LLM calls and retries.

Every method of an agent takes them from here, as in client/define/scope.ts. A handler's own end cancels nothing. Its
requester cancels, and its account limits.
"""

import asyncio
import math
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from ..calls.place_claim import Claim
from ..protocol.trace_context import read_account

if TYPE_CHECKING:
    from ..calls.limiter import Limiter


@dataclass
class Scope:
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
    sender: str | None = None
    is_reaction: bool = False
    """The handler reacts to an event, so nobody waits for it."""
    is_unbounded: bool = False
    """Its calls keep their own deadlines."""
    is_usage_unknown: bool = False
    """Its account knows that the handler has started work which reports no usage."""
    limiter: "Limiter | None" = None
    claim: Claim = field(default_factory=Claim)
    held_since: float | None = None
    held: float = 0
    waits: int = 0
    lends: int = 0
    """The waits during which only other skills may have its place."""
    open_count: int = 0
    """The methods of the agent that the handler waits for."""
    on_cost: Callable[[object, bool], bool] | None = None
    """Learns that a wait for an LLM or a person begins or ends. Returns whether the handler is cancelled."""
    is_unwanted: bool = False
    """For a reply: its requester no longer waits."""
    is_cancelled: bool = False
    has_failed: bool = False
    is_over: bool = False
    rest: "Scope | None" = None
    """The scope of the branches that outlive a failure."""

    def end(self) -> None:
        """What outlives a success is the agent's own work. What outlives a failure stays on the account."""
        self.is_over = True
        if self.has_failed and read_account(self.tracestate):
            self.rest = Scope(math.inf, self.traceparent, tracestate=self.tracestate, sender=self.sender)
            self.rest.is_unbounded = True

    @property
    def leaves_branch(self) -> bool:
        """Whether a branch of the failed handler may go on spending after the bill is made."""
        return self.rest is not None and self.open_count > 0

    def release(self) -> None:
        if self.limiter is not None and self.held_since is not None:
            self.held += time.monotonic() - self.held_since
            self.held_since = None
            self.limiter.release(self.claim)


running_scope: ContextVar[Scope | None] = ContextVar("running_scope", default=None)


def read_scope() -> Scope | None:
    """The running handler's scope, or `None` for the agent's own work."""
    scope = running_scope.get()
    if scope is not None and scope.is_cancelled:
        raise asyncio.CancelledError
    return scope.rest if scope is not None and scope.is_over else scope


@contextmanager
def waiting_in_scope(is_costly: bool = False) -> Iterator[None]:
    """Wraps each wait of a method of the agent. A costly one, for an LLM or a person, ends an unwanted reply."""
    scope = read_scope() or Scope(math.inf)
    on_cost = scope.on_cost if is_costly else None
    wait = object()

    scope.open_count += 1
    try:
        if on_cost is not None and on_cost(wait, True):
            raise asyncio.CancelledError
        yield
    finally:
        scope.open_count -= 1
        if on_cost is not None:
            on_cost(wait, False)
