"""Reports the steps of a coalition to the requester's node, for the timeline."""

import json
from typing import Any

from .connection import Connection
from .wire import new_id

LISTED_MAX = 8
TEXT_UNITS_MAX = 160


class WorkReporter:
    def __init__(self, connection: Connection, task: str = "") -> None:
        self._connection = connection
        self._task = task or new_id()

    def send(self, step: str, text: str | None = None, **facts: Any) -> None:
        if "timeline" not in self._connection.features:
            return
        if text is not None:
            # The node counts UTF-16 units.
            facts["text"] = text.encode("utf-16-le", "replace")[: 2 * TEXT_UNITS_MAX].decode("utf-16-le", "ignore")
        self._connection.post(json.dumps({"type": "report_work", "task": self._task, "step": step, **facts}))
