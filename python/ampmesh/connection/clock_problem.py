"""Names a wrong clock in the errors that it can cause, as `client/connection/clock-problem.ts` does."""

from collections.abc import Iterator
from contextlib import contextmanager

from ..protocol.wire import AmpError, Message, log, now_ms

# An agent that is not found, does not answer or is too late.
POSSIBLE_CODES = {"AMP-1406", "AMP-1407", "AMP-1408", "AMP-1430", "AMP-1505", "AMP-1857"}
ADVICE = "Correct that clock. `ampmesh doctor` shows all clocks."


class ClockProblem:
    """What the node has last reported about clocks."""

    def __init__(self) -> None:
        self.text: str | None = None
        self._false_steps_ms = 0

    def hear(self, event: Message) -> None:
        """An empty event ends the problem."""
        before = self.text
        self.text = event.get("problem")
        self._false_steps_ms = event.get("falseStepsMs", 0)
        if self.text not in (None, before):
            log.warning("%s %s", self.text, ADVICE)

    def read_steady_time(self) -> int:
        """Unix ms, without the steps of this clock that the neighbours have not made. Durable waits count by it."""
        return now_ms() - self._false_steps_ms

    @contextmanager
    def naming(self) -> Iterator[None]:
        """If a wrong clock may have caused the block's error, its message and `facts["clock"]` say so."""
        try:
            yield
        except AmpError as error:
            is_possible = error.code in POSSIBLE_CODES and error.facts.get("kind") != "failed"
            if self.text and is_possible and "clock" not in error.facts:
                error.args = (f"{error} {self.text} {ADVICE}",)
                error.facts = {**error.facts, "clock": self.text}
            raise
