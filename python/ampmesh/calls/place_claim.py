"""What a limiter knows about one piece of work."""

import math
from collections.abc import Callable
from dataclasses import dataclass
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from .limiter import Refusal


@dataclass(eq=False)
class Claim:
    """What is known about work that queues or runs."""

    share: float = 1
    """The chance that the work will run here."""
    time_ms: int | None = None
    """The time that its bid has promised."""
    is_used: bool = False
    skill: str | None = None
    """Skills that share their places keep their own durations."""
    origins: tuple[str | None, ...] = ()
    """The work's caller, and the id of its trace. Either of the two may have borrowed a place."""
    on_queued: Callable[[Callable[["Refusal"], None]], Callable[[], None]] | None = None
    """If the work has to wait, this gets a function that refuses it.

    The function that it returns is called when the work leaves the queue.
    """
    is_lender: bool = False
    """The work resumes on the place that it has lent."""
    ends_at: float = math.inf
    """The work's deadline, on the monotonic clock."""
    may_give_way: bool = False
    """A full queue may refuse it for the sake of another caller's work."""

    @property
    def caller(self) -> str | None:
        return self.origins[0] if self.origins else None
