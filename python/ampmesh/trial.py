"""Counts how the calls of a deployed replica end, and protects the callers of a version on trial."""

import asyncio
import math
from collections.abc import Callable
from typing import Any

from .incoming import Reported
from .limiter import Refusal
from .serving import SkillHandler, SkillRequest
from .wire import Message, now_ms

REPORT_MS = 200


class CallCounter:
    """The counterpart of cli/agent/dev/count-calls.ts."""

    def __init__(self, is_on_trial: bool, report: Callable[[Message], None]) -> None:
        self.is_on_trial, self._report = is_on_trial, report
        self._counts: Message = {"open": 0, "done": 0, "failed": 0}
        self._is_due = False

    def watch(self, handler: SkillHandler) -> None:
        """Wraps every run of the handler."""
        run, skill = handler.run, handler.skill
        answers = ["Denied", *(one.__name__ for one in handler.options.get("errors", []))]

        async def run_counted(request: SkillRequest) -> Any:
            self._count(None, 1)
            end: str | None = "done"
            try:
                return await run(request)
            except Refusal:
                end = None
                raise
            except asyncio.CancelledError:
                # The deadline cancels a handler too.
                end = "failed" if now_ms() + REPORT_MS >= (request.task.deadline_at or math.inf) else None
                raise
            except Exception as error:
                name = error.name if isinstance(error, Reported) else type(error).__name__
                if name in answers:
                    raise
                end, self._counts["problem"] = "failed", f"{skill.name}: {name}: {error}"
                # The caller repeats such a call on another replica.
                if self.is_on_trial and skill.is_idempotent and request.head.get("type") == "call":
                    raise Refusal("unknown", f"its version on trial failed: {name}: {error}") from None
                raise
            finally:
                self._count(end, -1)

        setattr(handler, "run", run_counted)  # noqa: B010

    def _count(self, end: str | None, opened: int) -> None:
        if end is not None:
            self._counts[end] += 1
        self._counts["open"] += opened
        if not self._is_due:
            self._is_due = True
            asyncio.get_running_loop().call_later(REPORT_MS / 1000, self._flush)

    def _flush(self) -> None:
        self._is_due = False
        self._report(self._counts)
