"""Makes a limit of tokens or cost strict, as protocol/budget/grants.ts does."""

import math
from collections.abc import Mapping
from typing import Literal

Amounts = Mapping[str, float]

SIZE_KINDS = ("tokens", "cost")
# The size of a call without a grant is known only afterwards, so it may start while this much is left.
SMALLEST_CALL = {"calls": 1, "tokens": 1, "cost": 1e-6}
# A call that states no size, because it was cancelled or lost, is taken to have written at this rate.
UNSEEN_TOKENS_PER_SECOND = 100
# Until one call of a batch has shown its size, a call that nobody can cap needs the whole budget, and so runs alone.
UNKNOWN_CALL = {"tokens": 1e15, "cost": 1e15, "promptTokens": 0}
# If such a call is lost, it counts with this share of the remaining budget.
UNKNOWN_CALL_SHARE = 0.01
# Costs are sums of floats.
ROUNDING = 1e-9


def decide_grant(wanted: Amounts, free: Amounts, is_held: bool) -> dict[str, float] | Literal["held", "used-up"]:
    """A call that does not fit waits for the running calls. It then gets the rest of the budget, and runs alone."""
    left = {kind: free.get(kind, math.inf) + ROUNDING for kind in SIZE_KINDS}
    if all(wanted.get(kind, 0) <= left[kind] for kind in SIZE_KINDS):
        return narrow_grant(wanted, {})
    if is_held:
        return "held"
    return "used-up" if any(left[kind] < SMALLEST_CALL[kind] for kind in SIZE_KINDS) else narrow_grant(wanted, free)


def narrow_grant(a: Amounts, b: Amounts) -> dict[str, float]:
    """The smaller amount of each kind."""
    return {kind: min(a.get(kind, math.inf), b.get(kind, math.inf)) for kind in SIZE_KINDS if kind in a or kind in b}


def is_cut(wanted: Amounts, granted: Amounts) -> bool:
    return any(granted.get(kind, math.inf) < wanted.get(kind, 0) for kind in SIZE_KINDS)


def estimate_unseen(demand: Amounts, granted: Amounts, seconds: float) -> dict[str, float]:
    """What a budget counts for a call that has run for so long, and states no size."""
    tokens = demand["promptTokens"] + math.ceil(seconds * UNSEEN_TOKENS_PER_SECOND)
    cost = demand["cost"] * min(1, tokens / max(1, demand["tokens"]))
    if demand["tokens"] >= UNKNOWN_CALL["tokens"]:
        cost = min(cost, UNKNOWN_CALL_SHARE * granted.get("cost", math.inf))
    return narrow_grant({"tokens": tokens, "cost": cost}, granted)


def read_demand(given: object) -> dict[str, float] | None:
    """What a call asks for, if `given` is that."""
    fields = given if isinstance(given, Mapping) else {}
    demand = {name: fields.get(name, -1) for name in (*SIZE_KINDS, "promptTokens")}
    return demand if all(isinstance(value, int | float) and 0 <= value <= 1e15 for value in demand.values()) else None
