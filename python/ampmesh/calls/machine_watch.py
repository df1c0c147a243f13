"""The verdicts on the machines of workers that do not answer, as in client/calls/machine-watch.ts."""

import time
from collections.abc import Callable
from dataclasses import dataclass, replace

from ..connection.connection import Connection
from ..connection.liveness import Liveness, watch_after

# Longer than a call's pause between two attempts.
UNNEEDED_SECONDS = 3


@dataclass
class _Watch:
    stop: Callable[[], object]
    needed_at: float = 0
    event: Liveness | None = None
    event_at: float = 0


class MachineWatch:
    def __init__(self, connection: Connection, on_suspect: Callable[[str], None]) -> None:
        self._connection = connection
        self._on_suspect = on_suspect
        self._watches: dict[str, _Watch] = {}

    @property
    def is_idle(self) -> bool:
        return not self._watches

    def need(self, worker: str) -> None:
        """Starts or prolongs the watch on a worker's machine."""
        if worker not in self._watches:
            self._watches[worker] = _Watch(watch_after(self._connection, [worker], self._note, 0))
        self._watches[worker].needed_at = time.monotonic()

    def silence_of(self, worker: str) -> Liveness | None:
        """The current state of the worker's machine, if that is suspect or lost."""
        watch = self._watches.get(worker)
        if watch is None or watch.event is None or watch.event.verdict == "alive":
            return None
        return replace(watch.event, silent_seconds=watch.event.silent_seconds + time.monotonic() - watch.event_at)

    def end(self, worker: str) -> None:
        if watch := self._watches.pop(worker, None):
            watch.stop()

    def end_unneeded(self) -> None:
        for worker, watch in list(self._watches.items()):
            if time.monotonic() - watch.needed_at > UNNEEDED_SECONDS:
                self.end(worker)

    def _note(self, event: Liveness) -> None:
        watch = self._watches[event.agent]
        watch.event = event
        watch.event_at = time.monotonic()
        if event.verdict != "alive":
            self._on_suspect(event.agent)
