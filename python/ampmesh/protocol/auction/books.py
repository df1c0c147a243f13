"""What a requester knows about its bidders and tickets, as in `bid-book.ts` and `ticket-book.ts`. It does no I/O."""

import itertools
import math
from collections import defaultdict
from collections.abc import Callable, Collection, Mapping, Sequence
from dataclasses import dataclass, field, replace
from typing import Literal

from ...connection.replies import crowd_delay
from .assign_parts import STRANGER_TRUST, UNKNOWN_TASK_MS, Bid, Capacity, Pair, rank_free
from .forms import HOLD_MS_MAX, REPLY_MS, Terms

RequestState = Literal["asked", "busy", "unreachable", "answered"]
TicketEnd = Literal["expired", "interrupted", "refused"]

# The pause before a bidder that could not be reached gets the next ticket.
REST_MS = 1000
# Tickets at one pool beyond its places, for different lots.
SPARE_TICKETS_MAX = 3
# After this time, the bidder may be busy or gone, and a ticket's round trip adds little.
FRESH_MS = 300


# How long thinkers may go on once every part has a bid.
RIVAL_MS = 30_000


@dataclass
class Schedule:
    """In ms."""

    started_at: int
    due_at: int
    travel_ms: float
    overtime_ms: int = 0
    """How far thinkers can move the deadline."""
    extra_ms: int = 0
    """The time in which bidders or workers have waited for an LLM so far."""

    @property
    def ends_at(self) -> int:
        return self.due_at + min(self.extra_ms, self.overtime_ms)

    @property
    def limit_at(self) -> int:
        return self.due_at + self.overtime_ms


@dataclass(frozen=True)
class Standing:
    trust: float = STRANGER_TRUST
    handicap: str | None = None
    rating: float | None = None
    merit: float | None = None


@dataclass(eq=False)
class Pool:
    """The latest news about the places of a bidder."""

    id: str
    stated: Capacity
    free_count: int
    free_at: float
    rests_until: float = 0
    needs_ticket: bool = False
    """A part has left it or has had to queue, so its bids may be outdated."""
    tickets: list["Ticket"] = field(default_factory=list)


@dataclass(eq=False)
class Offer:
    bidder: str
    skill: str
    lot: str
    pool: Pool
    terms: Terms
    may_repeat: bool
    made_at: int
    takes_at_once: bool = False
    """The bidder starts a part without a ticket if it has a free place, and otherwise refuses it at once."""
    miss_count: int = 0

    def has_room_to_spare(self, at: int) -> bool:
        """A ticket settles the race for a bidder's last places: two, or a quarter if that is more."""
        if not self.takes_at_once or self.pool.needs_ticket or at - self.made_at > FRESH_MS:
            return False
        return self.pool.free_count > max(2, self.pool.stated.place_count / 4)


@dataclass(eq=False)
class Ticket:
    id: int
    offer: Offer
    sent_at: int
    share: float
    hold_ms: float
    state: Literal["sent", "queued", "held"] = "sent"


@dataclass(frozen=True)
class TakeTicket:
    ticket: Ticket


@dataclass(frozen=True)
class LeaveTicket:
    ticket: int


class BidBook:
    def __init__(self, schedule: Schedule) -> None:
        self.offers: defaultdict[str, dict[str, Offer]] = defaultdict(dict)
        """By lot and bidder."""
        self.standings: dict[str, Mapping[str, Standing]] = {}
        """By skill and bidder."""
        self.verdicts: defaultdict[str, str] = defaultdict(lambda: "alive")
        self.pairs: Sequence[Pair] = []
        self.covered_at = math.inf
        """Since when every part has had a bid."""
        self._schedule = schedule
        self._requests: dict[tuple[str, str], RequestState] = {}
        self._called: set[str] = set()
        self._pools: dict[str, Pool] = {}
        self._answered_at = 0

    def note_request(self, bidder: str, skill: str, state: RequestState, at: int) -> None:
        self._called.add(bidder)
        self._requests[bidder, skill] = state
        if state == "answered":
            del self._requests[bidder, skill]
            self._answered_at = at

    def find_pool(self, bidder: str, name: str, capacity: Capacity, at: int) -> Pool:
        id = f"{bidder} {name}"
        return self._pools.setdefault(id, Pool(id, capacity, capacity.free_count, at + capacity.wait_ms))

    def standing_of(self, offer: Offer) -> Standing:
        standing = self.standings.get(offer.skill, {}).get(offer.bidder, Standing())
        if self.verdicts[offer.bidder] != "alive":
            return replace(standing, handicap="silent")

        # A bidder with one place offers it only when its overdue task has ended.
        is_excused = standing.handicap == "overdue" and offer.pool.stated.place_count == 1
        return replace(standing, handicap=None) if is_excused else standing

    @property
    def closes_at(self) -> float:
        """After this time, nobody is waited for if every part has a bid. A crowd gets longer."""
        started_at = self._schedule.started_at
        delay_ms = round(1000 * crowd_delay(len(self._called)))
        since = max(started_at + delay_ms, self._answered_at) if delay_ms else started_at
        usual_at = since + REPLY_MS + self._schedule.travel_ms

        # Thinkers must leave half of the time for the work.
        latest_at = min(self.covered_at + RIVAL_MS, (started_at + self._schedule.limit_at) / 2)
        return max(usual_at, min(usual_at + self._schedule.extra_ms, latest_at))

    def is_any_awaited(self, at: int) -> bool:
        asked = (bidder for (bidder, _), state in self._requests.items() if state == "asked")
        return at < self.closes_at and any(self.verdicts[bidder] == "alive" for bidder in asked)

    def may_get_bid(self, skill: str, at: int) -> bool:
        """A silent agent gets half of the time, and a busy one all of it."""
        schedule = self._schedule
        is_early = at < max(self.closes_at, (schedule.started_at + schedule.due_at) / 2 + schedule.extra_ms)
        return any(
            is_early or state == "busy"
            for (bidder, asked), state in self._requests.items()
            if asked == skill and self.verdicts[bidder] != "lost"
        )

    def list_missing(self) -> list[str]:
        return list(dict.fromkeys(bidder for (bidder, _), state in self._requests.items() if state != "busy"))


class TicketBook:
    def __init__(self, bids: BidBook, travel_ms: float) -> None:
        self.open: dict[int, Ticket] = {}
        self._bids = bids
        self._answer_ms = REPLY_MS + travel_ms
        self._ids = itertools.count()
        self._unheld: set[int] = set()
        """The ids of the parts that have started without a ticket."""

    def describe_waiting(self) -> dict[str, str]:
        """By lot: its tickets and their states as one text, unless one of them holds a place."""
        holding = {open_ticket.offer.lot for open_ticket in self.open.values() if open_ticket.state == "held"}
        waiting: dict[str, str] = {}
        for ticket in self.open.values():
            if (lot := ticket.offer.lot) not in holding:
                waiting[lot] = f"{waiting.get(lot, '')}{ticket.id} {ticket.state},"
        return waiting

    def note_queued(self, ticket: Ticket, wait_ms: float, at: int, ahead_count: int = 0) -> None:
        if ticket.id in self.open:
            has_lost_race = ticket.offer.pool.free_count > 0
            ticket.state = "queued"
            ticket.offer.pool.needs_ticket = True
            ticket.offer.pool.free_count = 0
            ticket.offer.pool.free_at = at + wait_ms
            if has_lost_race:
                self._yield_to_rivals(ticket.offer.lot, ahead_count, at)

    def _yield_to_rivals(self, lot: str, rival_count: int, at: int) -> None:
        """The coalitions ahead in the queue have seen the same bids, so they will take the next best places."""
        offers = self._bids.offers[lot]
        untried = [self.to_bid(offer, at) for offer in offers.values() if not offer.pool.tickets]

        # The last free bid is left for this coalition.
        for bid in rank_free(untried)[:-1]:
            if rival_count <= 0:
                return
            pool = offers[bid.bidder].pool
            taken_count = min(rival_count, max(1, pool.free_count))
            rival_count -= taken_count
            pool.free_count = max(0, pool.free_count - taken_count)
            pool.free_at = at + (bid.time_ms or pool.stated.usual_ms or UNKNOWN_TASK_MS) / pool.stated.place_count

    def note_held(self, ticket: Ticket, terms: Terms, at: int) -> None:
        if ticket.id in self.open:
            ticket.state = "held"
            ticket.offer.pool.free_count = max(1, ticket.offer.pool.free_count)
            ticket.offer.terms = terms
            ticket.offer.made_at = at

    def note_ended(self, ticket: Ticket, end: TicketEnd, at: int) -> None:
        if ticket.id not in self.open:
            return
        self._remove(ticket)
        if end == "refused":
            self._bids.offers[ticket.offer.lot].pop(ticket.offer.bidder, None)
        if end == "interrupted":
            ticket.offer.pool.rests_until = at + REST_MS

    def to_bid(self, offer: Offer, at: int) -> Bid:
        """Returns the offer with everything that is known about it now."""
        pool = offer.pool
        states = [pooled.state for pooled in pool.tickets]
        may_be_free = pool.free_at < at and "queued" not in states
        free_count = max(states.count("held"), pool.free_count, int(may_be_free))
        # A place that is overdue is expected to take as long again.
        capacity = replace(pool.stated, free_count=free_count, wait_ms=abs(pool.free_at - at))

        standing = self._bids.standing_of(offer)
        is_unanswered = any(pooled.state == "sent" and at - pooled.sent_at > self._answer_ms for pooled in pool.tickets)
        handicap = "silent" if is_unanswered or at < pool.rests_until else standing.handicap
        terms = offer.terms
        return Bid(
            offer.bidder,
            pool.id,
            capacity,
            terms.confidence,
            terms.time_ms,
            standing.trust,
            handicap,
            terms.price,
            merit=standing.merit,
            rating=standing.rating,
        )

    def occupy(self, offer: Offer, at: int) -> int | None:
        """Takes a place that is held for the offer, or one of many free ones. Returns its ticket, or another id."""
        pool = offer.pool
        ticket = next((pooled for pooled in pool.tickets if pooled.offer is offer and pooled.state == "held"), None)
        if ticket is not None:
            id = ticket.id
            self._remove(ticket)
        elif offer.has_room_to_spare(at):
            id = next(self._ids)
            self._unheld.add(id)
        else:
            return None

        pool.free_count = max(0, pool.free_count - 1)
        pool.free_at = at + (offer.terms.time_ms or pool.stated.usual_ms or UNKNOWN_TASK_MS) / pool.stated.place_count
        return id

    def vacate(self, pool: Pool) -> None:
        """Notes that a part has left its place. A ticket at that pool will report who gets it."""
        pool.needs_ticket = True
        if not any(pooled.state == "queued" for pooled in pool.tickets):
            pool.free_count = min(pool.stated.place_count, pool.free_count + 1)

    def note_miss(self, offer: Offer, ticket: int, at: int) -> None:
        """Notes that a part found its place gone. If that was held, the next one is held for twice as long."""
        if ticket in self._unheld:
            return
        offer.miss_count += 1
        offer.pool.rests_until = at + REST_MS

    def adjust(
        self, demands: Mapping[Offer, Sequence[float]], open_lots: Collection[str], at: int
    ) -> list[TakeTicket | LeaveTicket]:
        """Takes the missing tickets, and gives up the useless ones. A demand lists each part's chance to come."""
        closed = self._leave(lambda ticket: ticket.offer.lot not in open_lots)
        taken = [ticket for offer, chances in demands.items() for ticket in self._take(offer, chances, at)]

        # A bidder that only seems free may turn out busy, so a held place waits for its answer.
        sent = (
            open_ticket
            for open_ticket in self.open.values()
            if open_ticket.state == "sent" and open_ticket.offer in demands
        )
        is_answer_due = any(at - ticket.sent_at < REPLY_MS for ticket in sent)
        return [*closed, *taken, *self._leave(lambda ticket: ticket.state == "held" and not is_answer_due)]

    def _take(self, offer: Offer, chances: Sequence[float], at: int) -> list[TakeTicket]:
        pool = offer.pool
        if at < pool.rests_until:
            return []

        wanted_count = min(len(chances), pool.stated.place_count)
        count = min(
            wanted_count - sum(pooled.offer is offer for pooled in pool.tickets),
            pool.stated.place_count + SPARE_TICKETS_MAX - len(pool.tickets),
        )
        share = min(1, sum(chances) / wanted_count)
        hold_ms = min(HOLD_MS_MAX, self._answer_ms * 2**offer.miss_count)

        added = [Ticket(next(self._ids), offer, at, share, hold_ms) for _ in range(count)]
        pool.tickets += added
        self.open.update((ticket.id, ticket) for ticket in added)
        return [TakeTicket(ticket) for ticket in added]

    def _leave(self, is_useless: Callable[[Ticket], bool]) -> list[LeaveTicket]:
        useless = [open_ticket for open_ticket in self.open.values() if is_useless(open_ticket)]
        for ticket in useless:
            self._remove(ticket)
        return [LeaveTicket(open_ticket.id) for open_ticket in useless]

    def _remove(self, ticket: Ticket) -> None:
        ticket.offer.pool.tickets.remove(ticket)
        del self.open[ticket.id]
