"""The requester's decisions in an auction, as in `protocol/auction/auction-machine.ts`. It does no I/O."""

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from itertools import islice
from typing import Any, Literal

from ...define.typed import Skill
from ..well_formed import count_units, cut_text
from .assign_parts import Award, Bid, Lot, assign_parts, excuse_lateness
from .books import BidBook, LeaveTicket, Offer, Schedule, TakeTicket, TicketBook

PartEnd = Literal["final", "done", "failed", "late", "postponed"]

# Most auctions end sooner, and then cost no watch on a machine.
QUICK_MS = 300
# Waits grow, and health changes, without an event.
TICK_MS = 1000
# How long the running parts go on after another has failed for good.
GRACE_MS = 4000
# The groups of one skill that compete in a step. Further ones follow as these start.
FRONT_MAX = 32
# A node refuses a longer label.
LABEL_LENGTH_MAX = 1000


@dataclass(frozen=True, eq=False)
class OpenPart:
    key: str
    skill: Skill[Any, Any]
    input: Any
    task: str
    """The same in each attempt."""
    is_described: bool = False
    """The part was given as a description, so only the worker checks the input."""
    state_key: str | None = None
    """The keepers move such a part among its winner's replicas, so it does not leave a silent machine here."""
    input_key: str | None = None
    """The key of the first part with the same input, if bids see it."""
    bid_key: str | None = None
    """The same in a large coalition, where such parts share one bid of each agent."""

    @property
    def label(self) -> str:
        """Names the part to its worker. A key may have any length, so a long one is cut here."""
        head = f"{self.skill.description} ("
        tail = f") [skill:{self.skill.name}]"
        return head + cut_text(str(self.key), LABEL_LENGTH_MAX - count_units(head + tail)) + tail

    @property
    def lot(self) -> str:
        """Parts of one lot get the same bids."""
        return f"{self.skill.name} {self.key!r}" if self.skill.options.get("bids_see_input") else self.skill.name


@dataclass(frozen=True)
class CloseBidding:
    bids_by_lot: dict[str, list[Bid]]
    missing: list[str]


@dataclass(frozen=True)
class StartPart:
    ticket: int
    part: OpenPart
    offer: Offer
    award: Award
    wait_ms: int
    excluded: tuple[str, ...]


@dataclass(frozen=True)
class StopPart:
    ticket: int
    cause: str


@dataclass(frozen=True)
class Watch:
    bidders: list[str]


@dataclass(frozen=True)
class Refresh:
    """Look for new bidders, and read the standings again."""


@dataclass(frozen=True)
class Wake:
    at: float


@dataclass(frozen=True)
class End:
    cause: str


Effect = CloseBidding | TakeTicket | LeaveTicket | StartPart | StopPart | Watch | Refresh | Wake | End


@dataclass
class WaitingAttempt:
    """The history of some parts that wait for their next attempt."""

    skill: str
    excluded: tuple[str, ...]
    refused: tuple[str, ...]
    """The worker of each result that the requester's check has refused."""


@dataclass
class _Group(WaitingAttempt):
    """Waiting parts of one lot that the same bidders may get."""

    lot: str
    since: int
    parts: list[OpenPart] = field(default_factory=list)

    @property
    def key(self) -> tuple[object, ...]:
        return self.lot, self.excluded, self.refused


class AuctionMachine:
    """The shell notes what happens in `bids` and `tickets`, and then calls `step`."""

    def __init__(
        self,
        parts: Sequence[OpenPart],
        schedule: Schedule,
        weigh: Callable[[list[Bid], WaitingAttempt], list[Bid]] = lambda bids, _: bids,
        refused: Mapping[str, tuple[str, ...]] | None = None,
    ) -> None:
        """For a checked coalition, `weigh` gives the bids their merit, and `refused` has earlier refusals by part."""
        self._weigh = weigh
        self._refused = dict(refused or {})
        self._returned: set[int] = set()
        """The attempts whose results are being checked."""
        self.bids = BidBook(schedule)
        self.tickets = TicketBook(self.bids, schedule.travel_ms)
        self._schedule = schedule
        self._lots = list(dict.fromkeys(listed_part.lot for listed_part in parts))
        self._waiting: defaultdict[str, dict[tuple[object, ...], _Group]] = defaultdict(dict)
        """By lane, and by lot and earlier attempts."""
        self._lanes: dict[str, str] = {}
        """By lot. Until the bidding closes, each skill is one lane."""
        self._running: dict[int, StartPart] = {}
        self._members: Counter[str] = Counter()
        self._released: list[str] = []
        self._watched: set[str] = set()
        self._weighed: dict[tuple[object, ...], str] = {}
        """By group: the tickets of its lot when it was last weighed."""
        self._closed_at: int | None = None
        self._failed_at: int | None = None
        self._tick_at = schedule.started_at + QUICK_MS
        for part in parts:
            self._add(part, (), schedule.started_at)

    def step(self, at: int) -> list[Effect]:
        """The last effect is `Wake`, or `End`, after which `step` must not be called."""
        effects = [*self._move_silent_parts(at), *self._review_bidding(at)]
        if cause := self._find_end(at):
            return [*effects, End(cause)]

        if at >= self._tick_at:
            self._weighed.clear()
        effects += self._award(at)
        if at >= self._tick_at:
            effects += self._tick(at)

        times = (self._tick_at, self.bids.closes_at, self._schedule.ends_at)
        return [*effects, Wake(min(time_ms for time_ms in times if time_ms > at))]

    def is_waiting_for(self, skill: str) -> bool:
        return any(next(iter(lane.values())).skill == skill for lane in self._waiting.values() if lane)

    def note_declined(self, part: OpenPart, bidder: str) -> None:
        """A bid by mail can leave out single parts of its lot."""
        if group := next((candidate for candidate in self._list_groups(None) if part in candidate.parts), None):
            self._add(self._take(group, part), (*group.excluded, bidder), group.since)

    def release(self, ticket: int) -> None:
        """The result has arrived, so its worker no longer matters."""
        if ticket in self._running and ticket not in self._returned:
            self._returned.add(ticket)
            self._released.append(self._running[ticket].offer.bidder)
            self.tickets.vacate(pool := self._running[ticket].offer.pool)
            if not pool.tickets:
                self._weighed.clear()

    def retry(self, order: StartPart, worker: str, at: int) -> None:
        """The check has refused the result. The same bidder may try again."""
        self.end_attempt(order.ticket, "done", at)
        self._refused[order.part.key] = (*self._refused.get(order.part.key, ()), worker)
        self._add(order.part, order.excluded, at)

    def end_attempt(self, ticket: int, end: PartEnd, at: int) -> None:
        self.release(ticket)
        self._returned.discard(ticket)
        if (attempt := self._running.pop(ticket, None)) is None:
            return

        offer = attempt.offer
        if end == "done":
            return

        if end == "postponed":
            self.tickets.note_miss(offer, ticket, at)
        # The handler may still run, so its side effects could happen twice.
        if end == "final" or end == "late" and not offer.may_repeat:
            self._fail(at)
        self._add(attempt.part, attempt.excluded if end == "postponed" else (*attempt.excluded, offer.bidder), at)

    def _move_silent_parts(self, at: int) -> list[Effect]:
        """A part leaves a lost machine, and a suspect one if it may run twice, unless nobody else could take it."""
        effects: list[Effect] = []

        for ticket, attempt in list(self._running.items()):
            if ticket in self._returned:
                continue
            cause = self.bids.verdicts[attempt.offer.bidder]
            is_risky_to_repeat = cause == "suspect" and not attempt.offer.may_repeat
            if attempt.part.state_key or cause == "alive" or is_risky_to_repeat:
                continue

            others = self._list_offers(attempt.part.lot, attempt.excluded)
            if any(self.bids.verdicts[bid.bidder] == "alive" for bid in others):
                self.end_attempt(ticket, "failed", at)
                effects.append(StopPart(ticket, cause))
        return effects

    def _review_bidding(self, at: int) -> list[Effect]:
        """Gives up on a part that nobody can take. No part starts before every part has a bid."""
        is_open = self._closed_at is None
        if self.bids.covered_at > at and all(self.bids.offers[lot] for lot in self._lots):
            self.bids.covered_at = at

        is_expired = at >= self._schedule.ends_at
        if is_open and not is_expired and self.bids.is_any_awaited(at):
            return []

        groups = self._list_groups(None if is_open else FRONT_MAX)
        uncovered = [
            open_group
            for open_group in groups
            if all(bidder in open_group.excluded for bidder in self.bids.offers[open_group.lot])
        ]
        if any(not self.bids.may_get_bid(group.skill, at) for group in uncovered):
            self._fail(at)

        is_decided = not uncovered or is_expired or self._failed_at is not None
        if not is_open or not is_decided:
            return []

        self._closed_at = at
        bids_by_lot = {open_group.lot: self._list_bids(replace(open_group, excluded=()), at) for open_group in groups}
        self._divide(groups, bids_by_lot)
        return [CloseBidding(bids_by_lot, self.bids.list_missing())]

    def _divide(self, groups: Sequence[_Group], bids_by_lot: dict[str, list[Bid]]) -> None:
        """Puts the parts into one lane for each preferred bidder, so that a busy bidder delays only its own parts."""
        if len(groups) <= FRONT_MAX:
            return
        self._waiting.clear()

        for group in groups:
            favourite = max(bids_by_lot[group.lot], key=lambda bid: bid.score, default=None)
            self._lanes[group.lot] = f"{group.skill} {favourite.bidder if favourite else ''}"
            for part in group.parts:
                self._add(part, group.excluded, group.since)

    def _find_end(self, at: int) -> str | None:
        if not self._running and not any(self._waiting.values()):
            return "done"
        if at >= self._schedule.ends_at:
            return "expired"
        if self._failed_at is None or (self._running and at < self._failed_at + GRACE_MS):
            return None
        return "nobody-left" if self._members else "no-team"

    def _award(self, at: int) -> list[Effect]:
        """Starts the parts whose winner holds a place, and queues for the others."""
        if self._closed_at is None or self._failed_at is not None:
            return [*self.tickets.adjust({}, (), at)]

        # A near bidder that is done at once must not take the parts whose tickets are still travelling.
        if all(open_ticket.state == "queued" for open_ticket in self.tickets.open.values()):
            self._members.subtract(self._released)
            self._released.clear()

        front = self._list_groups(FRONT_MAX)
        groups = self._select_changed(front) if len(front) > FRONT_MAX else front
        lots = [Lot(len(open_group.parts), self._list_bids(open_group, at)) for open_group in groups]
        started: list[Effect] = []
        demands: dict[Offer, list[float]] = {}

        for award in assign_parts(lots, self._members, self.bids.pairs, self._schedule.ends_at - at):
            group = groups[award.lot]
            offers = [self.bids.offers[group.lot][bid.bidder] for bid in (award.winner, *award.backups)]
            if (ticket := self.tickets.occupy(offers[0], at)) is None:
                # The waiting part counts as a fraction at each bidder, or all waits would be overstated.
                for offer in offers:
                    demands.setdefault(offer, []).append(1 / len(offers))
                continue

            part = self._take(group, group.parts[0])
            wait_ms = at - max(group.since, self._closed_at)
            self._running[ticket] = StartPart(ticket, part, offers[0], award, wait_ms, group.excluded)
            self._members[award.winner.bidder] += 1
            started.append(self._running[ticket])

        # Parts that were beyond the limits of one assignment have moved up.
        if started and not demands:
            return [*started, *self._award(at)]
        return [
            *started,
            *self.tickets.adjust(demands, {front_group.lot for front_group in front if front_group.parts}, at),
        ]

    def _select_changed(self, groups: Sequence[_Group]) -> list[_Group]:
        """Leaves out the groups whose tickets have brought no news since they were last weighed."""
        tickets = self.tickets.describe_waiting()
        changed = [
            open_group
            for open_group in groups
            if open_group.lot not in tickets or self._weighed.get(open_group.key) != tickets[open_group.lot]
        ]
        self._weighed = {open_group.key: tickets[open_group.lot] for open_group in groups if open_group.lot in tickets}
        return changed

    def _tick(self, at: int) -> list[Effect]:
        is_stuck = any(self._waiting.values()) and at >= self._schedule.started_at + TICK_MS
        effects: list[Effect] = [Refresh()] if is_stuck else []
        self._tick_at = at + TICK_MS

        queued = [open_ticket.offer.bidder for open_ticket in self.tickets.open.values()]
        working = [attempt.offer.bidder for attempt in self._running.values()]
        bidders = sorted({*self.bids.list_missing(), *queued, *working} - self._watched)
        self._watched.update(bidders)
        return [*effects, Watch(bidders)] if bidders else effects

    def _fail(self, at: int) -> None:
        if self._failed_at is None:
            self._failed_at = at

    def _add(self, part: OpenPart, excluded: tuple[str, ...], at: int) -> None:
        empty = _Group(part.skill.name, excluded, self._refused.get(part.key, ()), part.lot, at)
        lane = self._lanes.get(part.lot, part.skill.name)
        self._waiting[lane].setdefault(empty.key, empty).parts.append(part)

    def _take(self, group: _Group, part: OpenPart) -> OpenPart:
        group.parts.remove(part)
        if not group.parts:
            del self._waiting[self._lanes.get(group.lot, group.skill)][group.key]
        return part

    def _list_groups(self, per_skill_max: int | None) -> list[_Group]:
        """The lanes of a skill share `per_skill_max`."""
        by_skill: defaultdict[str, list[Collection[_Group]]] = defaultdict(list)
        for lane in filter(None, self._waiting.values()):
            by_skill[next(iter(lane.values())).skill].append(lane.values())

        return [
            group
            for lanes in by_skill.values()
            for groups in lanes
            for group in islice(groups, per_skill_max and math.ceil(per_skill_max / len(lanes)))
        ]

    def _list_offers(self, lot: str, excluded: Collection[str]) -> list[Offer]:
        return [offer for offer in self.bids.offers[lot].values() if offer.bidder not in excluded]

    def _list_bids(self, group: _Group, at: int) -> list[Bid]:
        offers = self._list_offers(group.lot, group.excluded)
        return excuse_lateness(self._weigh([self.tickets.to_bid(offer, at) for offer in offers], group))
