"""Reports the steps of a coalition to the requester's node, for the timeline."""

import json
from collections.abc import Collection, Mapping, Sequence
from typing import Any

from .connection import Connection
from .directory import Peer
from .wire import new_id

LISTED_MAX = 8
TEXT_UNITS_MAX = 160


class WorkReporter:
    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._task = new_id()

    def send(self, step: str, text: str | None = None, **facts: Any) -> None:
        if "timeline" not in self._connection.features:
            return
        if text is not None:
            # The node counts UTF-16 units.
            facts["text"] = text.encode("utf-16-le", "replace")[: 2 * TEXT_UNITS_MAX].decode("utf-16-le", "ignore")
        self._connection.post(json.dumps({"type": "report_work", "task": self._task, "step": step, **facts}))

    def close_bidding(self, part: str, bids: Mapping[Peer, float], silent: Collection[str]) -> None:
        best = sorted(bids, key=lambda one: -bids[one])[:LISTED_MAX]
        listed = [{"agent": one.did, "confidence": bids[one], "score": bids[one] ** 2} for one in best]
        missing = sorted(silent)[:LISTED_MAX]
        self.send("bids", part, bids=listed, bidCount=len(bids), missing=missing, missingCount=len(silent))

    def award(self, part: str, worker: Peer, bids: Mapping[Peer, float], failed: Sequence[Peer]) -> None:
        facts: dict[str, Any] = {"replaces": failed[-1].did} if failed else {}
        rivals = [one for one in bids if one != worker and one not in failed]
        because = "next-best" if failed else "best-score" if rivals else "only-bid"

        if rivals:
            rival = max(rivals, key=lambda one: bids[one])
            facts |= {"score": bids[worker] ** 2, "rival": rival.did, "rivalScore": bids[rival] ** 2}
            if bids[rival] >= bids[worker]:
                because = "tie" if bids[rival] == bids[worker] else "less-busy"
        self.send("award", part, worker=worker.did, because=because, **facts)
