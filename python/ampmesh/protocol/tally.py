"""What a single agent has spent of its own budget in one period, as in protocol/budget/tally.ts."""

import time
from collections import Counter
from dataclasses import dataclass, field

from .grants import SMALLEST_CALL, Amounts, decide_grant
from .wire import Message

# Nobody waits for an older hold.
AWAITED_SECONDS = 120


@dataclass
class Tally:
    spent: Counter[str]
    holds: dict[str, tuple[Amounts, float]] = field(default_factory=dict)
    """By the id of a running call: what it holds, and since when."""

    def hold(self, id: str, limit: Amounts, wants: Amounts | None) -> Message:
        amounts = [self.spent, *(amount for amount, _ in self.holds.values())]
        free = {kind: max(0, most - sum(amount.get(kind, 0) for amount in amounts)) for kind, most in limit.items()}
        if free.get("calls", 1) < 1:
            return {"state": "used-up", "kind": "calls"}

        awaited = (amount for amount, at in self.holds.values() if time.monotonic() - at < AWAITED_SECONDS)
        is_held = any(amount["tokens"] > SMALLEST_CALL["tokens"] for amount in awaited)
        grant = decide_grant(wants or SMALLEST_CALL, free, is_held)
        if isinstance(grant, str):
            return {"state": grant, "kind": "tokens" if free.get("tokens", 1) < 1 else "cost"}

        self.holds[id] = ({**grant, "calls": 1}, time.monotonic())
        return {"state": "open", "grant": grant}

    def settle(self, id: str, used: Amounts) -> None:
        if self.holds.pop(id, None) is not None:
            self.spent.update(used)
