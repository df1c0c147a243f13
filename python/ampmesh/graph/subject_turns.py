"""Shares the subjects of `on_belief` among the replicas of an agent with `run_once`, also while they fail and return.

`client/define/graph/subject-turns.ts` does the same, and gives the reasons.
"""

import math
from collections.abc import Callable
from dataclasses import dataclass

from ..connection.instances import choose_instance, list_serving
from ..protocol.wire import Message, now_ms

MERGE_MS = 60_000
ENDED_KEPT_MS = 600_000
ABSENT_MAX = 1000


@dataclass
class _Turn:
    is_own: bool
    """Whether this replica has handled the subject's latest state as its owner."""
    shared_until_ms: float
    """Until then, this replica handles changes beside the owner, which has returned."""
    forget_at_ms: float


class SubjectTurns:
    def __init__(self, predicate: str, on_inherit: Callable[[str], None]) -> None:
        """`on_inherit` gets a subject whose owner has left, perhaps without handling its latest state."""
        self._predicate = predicate
        self._on_inherit = on_inherit
        self._turns: dict[str, _Turn] = {}
        # The replicas that this one has seen offline, or has lost sight of. The latest comes last.
        self._absent: dict[str, None] = {}
        self._serving: set[str] = set()
        self._own = ""

    @property
    def is_empty(self) -> bool:
        return not self._turns

    def takes(self, subject: str, has_ended: bool) -> bool:
        """Whether this replica handles a new state of the subject, by the latest `update`."""
        is_own = self._owner_of(subject) == self._own
        shared_until_ms = self._turns[subject].shared_until_ms if subject in self._turns else 0
        self._turns[subject] = _Turn(is_own, shared_until_ms, now_ms() + ENDED_KEPT_MS if has_ended else math.inf)
        return is_own or now_ms() < shared_until_ms

    def forget_ended(self) -> None:
        now = now_ms()
        self._turns = {subject: turn for subject, turn in self._turns.items() if turn.forget_at_ms > now}

    def update(self, own: str, instances: list[Message]) -> None:
        """Takes this replica's DID, and the present list of the agent's instances."""
        serving = {instance["did"] for instance in list_serving(instances)}
        offline = [instance["did"] for instance in instances if not instance["isOnline"]]
        self._absent = dict.fromkeys([*self._absent, *sorted(self._serving - serving), *offline][-ABSENT_MAX:])
        if (own, serving) == (self._own, self._serving):
            return

        self._own = own
        self._serving = serving
        for subject, turn in self._turns.items():
            owner = self._owner_of(subject)
            if owner == own:
                if not turn.is_own:
                    self._on_inherit(subject)
                continue
            # Cut off from the owner, this replica may have acted last, and on an old value.
            if turn.is_own and owner in self._absent:
                turn.shared_until_ms = now_ms() + MERGE_MS
            turn.is_own = False

    def _owner_of(self, subject: str) -> str:
        return choose_instance(f"{self._predicate} {subject}", self._serving) or self._own
