"""The cancellations that no reply has confirmed, as in client/calls/open-cancels.ts.

A node drops one while either agent is away. So the caller probes the worker, and repeats them once it answers.
"""

# In ticks of half a second. After 30 s of silence, the worker's node cancels the calls of a lost caller itself.
TICKS_MAX = 60


class OpenCancels:
    def __init__(self) -> None:
        self._ids: dict[str, set[str]] = {}
        self._tick_counts: dict[str, int] = {}

    @property
    def is_empty(self) -> bool:
        return not self._ids

    def add(self, worker: str, id: str) -> None:
        self._ids.setdefault(worker, set()).add(id)
        self._tick_counts[worker] = 0

    def confirm(self, worker: str, id: str) -> None:
        ids = self._ids.get(worker, set())
        ids.discard(id)
        if not ids:
            self.take(worker)

    def take(self, worker: str) -> list[str]:
        """Returns the ids of a worker's cancelled calls, and forgets them."""
        self._tick_counts.pop(worker, None)
        return sorted(self._ids.pop(worker, ()))

    def tick(self) -> list[str]:
        """Call it while the caller's node is up. Returns the workers to probe."""
        for worker in list(self._ids):
            self._tick_counts[worker] += 1
            if self._tick_counts[worker] > TICKS_MAX:
                self.take(worker)
        return list(self._ids)
