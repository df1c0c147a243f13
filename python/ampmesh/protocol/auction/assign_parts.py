"""Decides who gets which part of a coalition. `protocol/auction/assign-parts.ts` is the same, and states the rules."""

import math
from collections import Counter
from collections.abc import Mapping, Sequence
from dataclasses import dataclass, replace

STRANGER_TRUST = 0.5
# The time of a task while nobody has promised or measured one.
UNKNOWN_TASK_MS = 1000
# A factor that puts a bid behind all other bids, and keeps the order among the bids that go last.
LAST_SHARE = 1e-12
# A bid of 0 still prefers the shorter wait.
SCORE_MIN = 1e-6
# These limits only bound the computation. Later parts are assigned when earlier ones have started.
AWARDS_PER_LOT_MAX = 32
BACKUPS_MAX = 16
BASE_CONFIDENCE = 0.6
MERIT_TIME_MIN_MS = 1000
FAR_WORSE_SHARES = {"slow": 0.5, "overdue": 0.1}
PEER_SHARE = 0.92


@dataclass(frozen=True)
class Capacity:
    """The places in which a bidder runs tasks. The bidder's skills may share these places."""

    place_count: int
    free_count: int
    wait_ms: float
    usual_ms: float
    idle_ms: float


@dataclass(frozen=True)
class Bid:
    bidder: str
    pool: str
    capacity: Capacity
    confidence: float
    time_ms: int | None
    trust: float
    handicap: str | None
    price: float | None = None
    pass_rate: float | None = None
    merit: float | None = None
    """If the skill is checked or rated: its worth beside the best bid's, from 0 to 1."""
    rating: float | None = None

    @property
    def chance(self) -> float:
        if self.merit is None:
            return self.confidence
        return math.sqrt(self.merit * (BASE_CONFIDENCE + self.confidence) / (BASE_CONFIDENCE + 1))

    @property
    def score(self) -> float:
        score = max(SCORE_MIN, 2 * (self.chance * self.trust) ** 2)
        return score if self.handicap is None else LAST_SHARE * score


@dataclass(frozen=True)
class Lot:
    """Parts that have the same bids."""

    count: int
    bids: Sequence[Bid]


@dataclass(frozen=True)
class Pair:
    a: str
    b: str
    synergy: float


@dataclass(frozen=True)
class Award:
    lot: int
    winner: Bid
    backups: Sequence[Bid]
    because: str
    rival: Bid | None


@dataclass(frozen=True)
class _Option:
    bid: Bid
    time_ms: float
    wait_ms: float
    held_count: int
    score: float
    value: float


def assign_parts(lots: Sequence[Lot], members: Mapping[str, int], pairs: Sequence[Pair], left_ms: float) -> list[Award]:
    """Returns the awards in the order of their choice. `members` has the parts that each member is working on."""
    held = Counter(members)
    assigned: Counter[str] = Counter()

    def weigh(lot: int, bid: Bid, time_ms: float) -> _Option:
        own_ms = bid.time_ms or bid.capacity.usual_ms or time_ms
        wait_ms = _estimate_wait(bid.capacity, assigned[bid.pool], own_ms)
        is_too_late = wait_ms + own_ms > left_ms and (wait_ms > 0 or _has_timely_bid(lots[lot].bids, left_ms))

        score = bid.score * (1 + _find_synergy(bid.bidder, held, pairs)) ** 2
        counted_ms = time_ms if bid.merit is None else max(time_ms, MERIT_TIME_MIN_MS)
        value = (LAST_SHARE if is_too_late else 1) * score / (wait_ms + counted_ms)
        return _Option(bid, counted_ms, wait_ms, held[bid.bidder], score, value)

    timed = {at: _with_times(lot.bids) for at, lot in enumerate(lots) if lot.bids}
    awards: list[Award] = []

    for lot in sorted(timed, key=lambda at: -_find_regret([weigh(at, *timed_bid) for timed_bid in timed[at]])):
        for _ in range(min(lots[lot].count, AWARDS_PER_LOT_MAX)):
            award = _choose(lot, [weigh(lot, *bid) for bid in timed[lot]])
            assigned[award.winner.pool] += 1
            held[award.winner.bidder] += 1
            awards.append(award)
    return awards


def excuse_lateness(bids: Sequence[Bid]) -> list[Bid]:
    """The bids without the handicaps that their merit outweighs. A low price outweighs none."""
    healthy = [other_bid for other_bid in bids if other_bid.handicap is None]

    def quality_of(bid: Bid) -> float:
        return bid.pass_rate or bid.rating or 0

    def is_excused(bid: Bid) -> bool:
        share = FAR_WORSE_SHARES.get(bid.handicap or "")
        if share is None or bid.merit is None or not healthy:
            return False

        merit_max = share * bid.merit
        return all(
            rival.merit is not None and rival.merit < merit_max and quality_of(rival) < quality_of(bid)
            for rival in healthy
        )

    return [replace(bid, handicap=None) if is_excused(bid) else bid for bid in bids]


def rank_free(bids: Sequence[Bid]) -> list[Bid]:
    """The bids with a free place, in the order in which coalitions of one part take them."""
    free = [timed_bid for timed_bid in (_with_times(bids) if bids else []) if timed_bid[0].capacity.free_count > 0]
    return [bid for bid, _ in sorted(free, key=lambda pair: -pair[0].score / pair[1])]


def _has_timely_bid(bids: Sequence[Bid], left_ms: float) -> bool:
    """Whether a bidder with a free place has promised a time that fits."""
    return any(
        other_bid.capacity.free_count > 0 and other_bid.time_ms is not None and other_bid.time_ms <= left_ms
        for other_bid in bids
    )


def _with_times(bids: Sequence[Bid]) -> list[tuple[Bid, float]]:
    """No bid counts as quicker than a more confident one. The order of the result breaks ties."""
    usual = sorted(other_bid.capacity.usual_ms for other_bid in bids if other_bid.capacity.usual_ms) or [
        UNKNOWN_TASK_MS
    ]
    common_ms = max(other_bid.time_ms or 0 for other_bid in bids) or usual[len(usual) // 2]

    ranked = sorted(bids, key=lambda bid: (-bid.chance, bid.time_ms or bid.capacity.usual_ms, -bid.capacity.idle_ms))
    timed: list[tuple[Bid, float]] = []
    floor_ms = 0.0
    slowest_ms = 0.0

    for bid in ranked:
        if timed and bid.chance != timed[-1][0].chance:
            floor_ms = slowest_ms
        time_ms = max(floor_ms, bid.time_ms or common_ms)
        if bid.handicap is None:
            slowest_ms = max(slowest_ms, time_ms)
        timed.append((bid, time_ms))
    return timed


def _estimate_wait(capacity: Capacity, assigned_count: int, task_ms: float) -> float:
    ahead_count = assigned_count - capacity.free_count
    if ahead_count < 0:
        return 0

    step_ms = task_ms / capacity.place_count
    first_ms = step_ms if capacity.free_count > 0 else max(1, capacity.wait_ms)
    return first_ms + ahead_count * step_ms


def _find_synergy(bidder: str, members: Mapping[str, int], pairs: Sequence[Pair]) -> float:
    own = [
        pair for pair in pairs if (pair.a == bidder and pair.b in members) or (pair.b == bidder and pair.a in members)
    ]
    return sum(pair.synergy / len(own) for pair in own)


def _find_regret(options: Sequence[_Option]) -> float:
    """The share of its value that a part loses with its second bidder."""
    values = sorted([0, *(option.value for option in options)], reverse=True)
    return 1 - values[1] / values[0]


def _choose(lot: int, options: Sequence[_Option]) -> Award:
    winner = max(options, key=lambda option: option.value)
    if winner.wait_ms == 0:
        score_min = 0 if winner.bid.merit is None else PEER_SHARE * winner.score
        free = (option for option in options if option.wait_ms == 0 and option.score >= score_min)
        winner = max(free, key=lambda option: option.value / (1 + option.held_count))

    others = [option for option in options if option is not winner]
    busy = [option for option in others if winner.wait_ms > 0 and option.bid.capacity.free_count == 0]
    better = [option for option in busy if option.score / option.time_ms > winner.value]
    backups = [candidate.bid for candidate in sorted(better, key=lambda option: -option.value)[:BACKUPS_MAX]]

    rival = max(others, key=lambda option: option.bid.score, default=None)
    return Award(lot, winner.bid, backups, _explain(winner, rival), rival.bid if rival else None)


def _explain(winner: _Option, rival: _Option | None) -> str:
    if rival is None:
        return "only-bid"
    if winner.bid.score > rival.bid.score:
        return "best-score"
    if winner.score > rival.score:
        return "pair"
    if winner.value > rival.value:
        return "sooner"
    return "less-busy" if winner.score < rival.score or winner.value < rival.value else "tie"
