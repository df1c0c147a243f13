"""Counts an agent's work for each skill. It is the counterpart of client/work-tracker.ts."""

import asyncio
import math
from collections import defaultdict, deque
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Literal

from ..calls.error_origin import is_repetition, is_thrown_by_callee, origin_of
from ..protocol.wire import AmpError, Message, now_ms

if TYPE_CHECKING:
    from ..define.scope import Life

Outcome = Literal["done", "failed"] | None
# The cause of a failure. None means the agent's own code.
Cause = Literal["late", "others"] | None
WINDOW_OUTCOMES = 10
WINDOW_MS = 600_000
# A caller cancels at about the deadline, by its own clock.
DEADLINE_SLACK_MS = 200
REFUSALS_MAX = 100
# Half of the default deadline. A caller that gives a handler so long has not hurried.
HANG_MS = 30_000
# A handler hangs if it runs this long, and this many times as long as its skill is known to need.
STALL_MS_MIN = 1000
STALL_FACTOR = 2


class HandlerWatch:
    """Whether a handler asks an agent, an LLM or a person shows whose fault a failure is."""

    def __init__(self) -> None:
        self._began_at: int | None = None
        self._life: Life | None = None

    def begin(self, life: "Life") -> None:
        self._began_at = now_ms()
        self._life = life

    @property
    def is_alone(self) -> bool:
        return self._life is not None and not self._life.has_asked_others

    @property
    def stall_ms(self) -> int:
        """The time since the handler last waited for other agents, or 0 if they may have caused the delay."""
        life = self._life
        # After a failure, a sound handler may pause before it tries again.
        if life is None or life.wait_count > 0 or life.has_failed_wait:
            return 0
        if life.answered_at is None:
            return self.running_ms

        stall_ms = now_ms() - life.answered_at
        # A slow agent has used most of the time, or the handler polls it.
        if stall_ms < self.running_ms - stall_ms:
            return 0

        # An LLM or a person may choose slow work, so earlier successes do not show how long that takes.
        return 0 if life.has_had_cost and stall_ms < HANG_MS else stall_ms

    @property
    def running_ms(self) -> int:
        return 0 if self._began_at is None else now_ms() - self._began_at


@dataclass
class Tally:
    started_at: dict[object, int] = field(default_factory=dict)
    totals: Message = field(default_factory=lambda: {"done": 0, "failed": 0})
    recent: deque[tuple[int, str]] = field(default_factory=lambda: deque(maxlen=WINDOW_OUTCOMES))
    refused_at: deque[int] = field(default_factory=lambda: deque(maxlen=REFUSALS_MAX))
    late_count: int = 0
    """The deadlines that may have been too short, or were missed because of others."""
    others_count: int = 0
    """The outages of called agents and LLM providers."""
    alone_count: int = 0
    """The successes that asked nobody, as for an answer from a cache."""
    stalls_ms: deque[int] = field(default_factory=lambda: deque(maxlen=WINDOW_OUTCOMES))
    """How long the latest handlers had run without waiting for others at their deadlines. A host judges them."""

    @property
    def external_count(self) -> int:
        # Successes that asked nobody do not show that the code's requests to others are right.
        is_unproven = 0 < self.totals["done"] == self.alone_count
        return self.late_count + (0 if is_unproven else self.others_count)


class WorkTracker:
    def __init__(self) -> None:
        self._tallies: defaultdict[str, Tally] = defaultdict(Tally)
        self.on_change: Callable[[], None] = lambda: None
        self.llm: dict[str, float] = {"calls": 0, "tokens": 0, "cost": 0}
        self.problem: tuple[int, str] | None = None
        """The time and text of the latest failure. It may quote a request."""

    @contextmanager
    def track(
        self,
        name: str,
        deadline_at: float | None = None,
        judge: Callable[[Exception], tuple[Outcome, str]] = lambda error: ("failed", code_of(error)),
        handler: HandlerWatch | None = None,
    ) -> Iterator[Callable[[Exception], None]]:
        """Counts the work of a `with` block. `judge` returns how an error counts, and its code.

        The block gets a function that counts an error at once, before it has left the block.
        """
        is_counted = False
        handler = handler or HandlerWatch()

        def is_late() -> bool:
            return now_ms() + DEADLINE_SLACK_MS >= (deadline_at or math.inf)

        def count_error(error: Exception) -> None:
            nonlocal is_counted
            if not is_counted and (origin := origin_of(error)) != "budget" and not is_repetition(error):
                is_own = origin is None or is_thrown_by_callee(error)
                # A nested call has the same deadline as this call, and may fail on it first. That failure counts as
                # late.
                cause: Cause = None
                if not is_own:
                    cause = "late" if is_late() else "others"
                self._record(name, *judge(error), str(error), cause, handler.is_alone)
            is_counted = True

        key = object()
        tally = self._tallies[name]
        tally.started_at[key] = now_ms()
        self.on_change()

        try:
            yield count_error
            self._record(name, "done", is_alone=handler.is_alone)
            if handler.running_ms * STALL_FACTOR > STALL_MS_MIN:
                tally.totals["longestMs"] = max(handler.running_ms, tally.totals.get("longestMs", 0))
        except asyncio.CancelledError:
            if is_late():
                stall_ms = handler.stall_ms
                cause: Cause = "late" if stall_ms < HANG_MS else None
                self._record(name, "failed", "AMP-1505", "it missed its deadline", cause)
                if STALL_MS_MIN <= stall_ms < HANG_MS:
                    tally.stalls_ms.append(stall_ms)
            raise
        except Exception as error:
            count_error(error)
            raise
        finally:
            del tally.started_at[key]
            self.on_change()

    def is_failing(self, name: str) -> bool:
        """Whether its latest work of this name has failed, not long ago."""
        if name not in self._tallies or not self._tallies[name].recent:
            return False
        at, outcome = self._tallies[name].recent[-1]
        return outcome == "failed" and now_ms() - at < WINDOW_MS

    def count_refused_input(self, name: str) -> None:
        """A refused input is no failure, because an upgrade may change an input on purpose."""
        self._tallies[name].refused_at.append(now_ms())
        self.on_change()

    def note_state(self, name: str, state: str, version: int, is_stored: bool) -> None:
        """Hosts go back to older code only while it can read every stored state. All code can read version 1."""
        if version > 1 and not self._tallies[name].totals.get("state", {}).get("isStored"):
            self._tallies[name].totals["state"] = {"name": state, "version": version, "isStored": is_stored}
            self.on_change()

    def count_llm_call(self, tokens: int, cost: float) -> None:
        self.llm["calls"] += 1
        self.llm["tokens"] += tokens
        self.llm["cost"] += cost
        self.on_change()

    def _record(
        self, name: str, outcome: Outcome, code: str = "", text: str = "", cause: Cause = None, is_alone: bool = False
    ) -> None:
        if outcome is None:
            return

        tally = self._tallies[name]
        tally.totals[outcome] += 1
        tally.recent.append((now_ms(), outcome))
        if outcome == "done":
            tally.alone_count += is_alone
        else:
            tally.late_count += cause == "late"
            tally.others_count += cause == "others"
            tally.totals["code"] = code[:64]
            self.problem = (now_ms(), f"{name}: {code}: {text}")

    def report(self, agent: str) -> Iterator[Message]:
        now = now_ms()
        for name, tally in self._tallies.items():
            recent = [outcome for at, outcome in tally.recent if now - at < WINDOW_MS]
            refused = sum(now - at < WINDOW_MS for at in tally.refused_at)
            yield {
                "agent": agent,
                "name": name[:80],
                **tally.totals,
                **({"external": tally.external_count} if tally.external_count else {}),
                **({"stallsMs": list(tally.stalls_ms)} if tally.stalls_ms else {}),
                **({"refused": refused} if refused else {}),
                "open": len(tally.started_at),
                "oldestMs": max(0, now - min(tally.started_at.values(), default=now)),
                "recent": {"done": recent.count("done"), "failed": recent.count("failed")},
            }


def code_of(error: Exception) -> str:
    return error.code if isinstance(error, AmpError) else type(error).__name__
