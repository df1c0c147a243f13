"""The permission to run one handler. docs/reference/calls.md has the rules."""

import asyncio
import time
from collections.abc import Callable, Iterator
from contextlib import contextmanager

from .limiter import Limiter, Loan
from .place_claim import Claim

OnWait = Callable[[int], object]
"""Gets 1 when the handler begins to wait for other work, and -1 afterwards."""


class Place:
    """Takes over the place of `claim`. The end of a `with` block frees it for good."""

    def __init__(self, limiter: Limiter, claim: Claim, on_wait: OnWait | None = None) -> None:
        self.limiter = limiter
        self._claim = claim
        self._on_wait = on_wait
        self._started_at = time.monotonic()
        self._held_since: float | None = self._started_at
        self._held_seconds = 0.0
        self._wait_count = 0
        self._has_left = False
        self._admitted: set[str] = set()

    def __enter__(self) -> "Place":
        self.limiter.note_start(self._claim)
        return self

    def __exit__(self, kind: type[BaseException] | None, *_: object) -> None:
        self._has_left = True
        self.limiter.loans.pop(self, None)
        self._release()

        took = time.monotonic() - self._started_at
        self.limiter.note_end(self._claim, self._held_seconds, took, kind is asyncio.CancelledError)

    def begin_wait(self) -> None:
        """Gives the place to others while the handler waits, so that a call back to this agent cannot deadlock."""
        self._wait_count += 1
        self._release()
        if self._on_wait is not None:
            self._on_wait(1)

    async def end_wait(self, resumes: bool = True) -> None:
        self._wait_count -= 1
        if self._on_wait is not None:
            self._on_wait(-1)
        if resumes and self._wait_count == 0 and not self._has_left:
            await self._regain()

    @contextmanager
    def lending(self, borrower: str, for_all_after: float | None = None) -> Iterator[None]:
        """Keeps the freed place for the borrower's calls of other skills. All other work would see half-done changes.

        After `for_all_after` seconds, or sooner before a deadline, those skills get it for any caller. One that takes
        it then gets the handler's later loans at once.
        """
        limiter = self.limiter
        loan = Loan(self._claim.skill, borrower, self._admitted)
        if for_all_after is not None:
            loan.paused_at = time.monotonic()
            for_all_after = min(for_all_after, (self._claim.ends_at - loan.paused_at) / 2)

        def lend_to_all() -> None:
            loan.borrower = None
            limiter.admit()

        # A handler has one place to lend, however many of its branches wait.
        loans = limiter.loans.setdefault(self, [])
        loans.append(loan)
        timer = None if for_all_after is None else asyncio.get_running_loop().call_later(for_all_after, lend_to_all)
        try:
            yield
        finally:
            if timer is not None:
                timer.cancel()
            loans.remove(loan)
            if not loans:
                limiter.loans.pop(self, None)
            limiter.admit()

    def _release(self) -> None:
        if self._held_since is not None:
            self._held_seconds += time.monotonic() - self._held_since
            self._held_since = None
            self.limiter.release(self._claim)

    async def _regain(self) -> None:
        claim = Claim(
            skill=self._claim.skill,
            origins=self._claim.origins,
            is_lender=self in self.limiter.loans,
            ends_at=self._claim.ends_at,
        )
        await self.limiter.resume(claim)

        # Another branch of the handler may have begun a wait, or have been quicker.
        if self._wait_count > 0 or self._has_left or self._held_since is not None:
            self.limiter.release(claim)
        else:
            self._claim = claim
            self._held_since = time.monotonic()


@contextmanager
def waiting(on_wait: OnWait | None) -> Iterator[None]:
    if on_wait is not None:
        on_wait(1)
    try:
        yield
    finally:
        if on_wait is not None:
            on_wait(-1)
