"""The two ways from a requester to a bidder: calls, for which no node stores anything, or else mail."""

import asyncio
import math
import random
import time
from collections import Counter
from collections.abc import Awaitable, Callable, Sequence
from dataclasses import dataclass, field, replace
from typing import Any

from ...calls.failover import call_replicas, failure_of
from ...calls.outgoing import OutgoingCalls, Request
from ...calls.values import encode, pack, to_json
from ...connection.connection import Connection
from ...connection.liveness import LOST_SECONDS
from ...protocol.auction.assign_parts import Capacity
from ...protocol.auction.books import Schedule
from ...protocol.auction.forms import (
    AUCTION_MARK,
    BID_SKILL,
    BUSY,
    CALLS_GUARANTEE,
    DECLINED,
    LISTED_PARTS_MAX,
    TURN_SKILL,
    UNCLEAR,
    Terms,
    read_capacity,
    read_terms,
)
from ...protocol.auction.machine import OpenPart, StartPart
from ...protocol.origin import Origin
from ...protocol.request_terms import RequestTerms
from ...protocol.terms import write_terms
from ...protocol.wire import CALL_MARK, CALLS_TAG, THINKING_MARK, AmpError, Message, new_id, now_ms
from ...thinking.account import Account
from ..directory import Peer, Replica, list_agents
from ..keyed.texts import without_none
from ..mail import from_content, request_any_instance, request_task, to_content

OnItem = Callable[[Any], Awaitable[None]]

# A promise covers the work. This is for the way to the handler and back on a busy machine.
PROMISE_SLACK_MS = 500
# An agent that is still running reconnects to its node within this time.
OFFLINE_SECONDS = 5
# The `context` of a message has 16 KiB, and escapes can double a text.
INLINE_BYTES_MAX = 4096
# A bidder does not confirm its award. This lets the award arrive before the next call for bids.
AWARD_SECONDS = 0.02
# After an older bid, the bidder may have left.
FRESH_BID_MS = 1000
# No event tells that a bidder by mail is free again.
FIRST_PAUSE_SECONDS = 0.25
PAUSE_SECONDS_MAX = 2
PLAIN_CONFIDENCE = 0.6


def read_clock() -> int:
    return round(1000 * time.monotonic())


async def pause(count: int) -> None:
    """Sleeps for a random time, so that waiting requesters do not all find the same free place."""
    await asyncio.sleep((0.5 + random.random()) * min(PAUSE_SECONDS_MAX, FIRST_PAUSE_SECONDS * 2 ** min(count, 8)))


@dataclass(frozen=True)
class Auction:
    """What the parts of the requester's shell share."""

    connection: Connection
    outgoing: OutgoingCalls
    goal: str
    schedule: Schedule
    traceparent: str | None
    head: Message
    """The `credential` of every request."""
    terms: RequestTerms
    account: Account
    id: str
    attempts: float = math.inf
    """How often a part may fail."""
    is_checked: bool = False
    wasted_max: float = math.inf
    """Once nested coalitions have wasted so many runs, those of a repeated part get one attempt."""
    names: dict[str, str] = field(default_factory=dict)
    refusals: dict[str, str] = field(default_factory=dict)
    """By name: the latest reason why a bidder could not take a part. Only an error shows these."""
    declines: dict[str, dict[str, None]] = field(default_factory=dict)
    """By lot: the agents that have answered without a bid."""
    repeats: dict[str, str] = field(default_factory=dict)
    """By part: why it may have run twice."""
    mailed: Counter[str] = field(default_factory=Counter)
    """By bidder: the running parts that went by mail."""
    origin: Origin = Origin()
    """Sent only with parts, because every bidder gets the `terms`."""

    def terms_of(self, fencing: int) -> RequestTerms:
        """The terms of one attempt at a part."""
        account = self.account.address
        if fencing > 1 and self.account.wasted_count >= self.wasted_max:
            account = replace(account, is_last_try=True)
        return replace(self.terms, account=account, origin=self.origin)

    def limit_seconds(self, promised_ms: float | None = None, *, may_think: bool = False) -> float:
        """The time that a part may take from now. The auction cancels a request sooner if nobody thinks."""
        ends_at = self.schedule.limit_at if may_think else self.schedule.ends_at
        promised = (promised_ms or math.inf) + self.schedule.travel_ms + PROMISE_SLACK_MS
        return max(1, min(ends_at - read_clock(), promised)) / 1000

    def away_seconds(self, order: StartPart) -> float:
        """How long the worker of a part may be offline."""
        return (OFFLINE_SECONDS if order.offer.may_repeat else LOST_SECONDS) + self.schedule.travel_ms / 1000


@dataclass(frozen=True)
class BidAnswer:
    bids: list[Terms | None]
    pool: str
    capacity: Capacity
    is_cheap: bool = False
    declined: Sequence[OpenPart] = ()


class CallLink:
    def __init__(self, auction: Auction, worker: Replica, skill: str) -> None:
        self.worker = worker
        self._auction = auction
        self._part = {"coalition": auction.id, "skill": skill}

    async def request_bids(self, parts: Sequence[OpenPart], inputs: list[Any] | None) -> BidAnswer | None:
        value = {"skill": self._part["skill"], "goal": self._auction.goal, "inputs": inputs}
        reply = await self._ask(BID_SKILL, without_none(value))
        if not isinstance(reply.get("bids"), list):
            raise AmpError("AMP-1005", "Its reply has no bids.")

        bids = [None if bid is None else read_terms(bid) for bid in reply["bids"]]
        return BidAnswer(
            bids, str(reply.get("pool")), read_capacity(reply.get("capacity")), reply.get("isCheap") is True
        )

    async def take_turn(self, part: OpenPart, request: Message, on_item: OnItem) -> str | None:
        """Waits for a place, and returns when that is no longer held. A result is the reason of a refusal."""
        refusal = (await self._ask(TURN_SKILL, request, on_item)).get("refusal")
        return None if refusal is None else str(refusal)

    async def run_part(self, order: StartPart, fencing: int, refusal: str | None = None) -> Any:
        auction = self._auction
        part = order.part
        award = {"task": part.task, "label": part.label, "ticket": str(order.ticket), "fencing": fencing}
        promised_ms = order.award.winner.time_ms
        seconds = auction.limit_seconds(promised_ms, may_think=True)
        overtime_ms = max(0, round(1000 * (seconds - auction.limit_seconds(promised_ms))))
        terms = {**self._part, "award": without_none({**award, "refusal": refusal}), "overtimeMs": overtime_ms}
        head = {**auction.head, "checked": not part.is_described, "part": terms}

        request = Request(part.skill.name, part.input, seconds, head, terms=auction.terms_of(fencing))
        return await self._call(replace(request, offline_seconds=auction.away_seconds(order)))

    async def _ask(self, skill: str, value: Message, on_item: OnItem | None = None) -> Message:
        head = {**self._auction.head, "part": self._part}
        # A bidder refuses a ticket whose turn would come too late.
        seconds = self._auction.limit_seconds(may_think=skill == BID_SKILL or self._auction.account.extra_ms > 0)
        request = Request(skill, value, seconds, head, is_idempotent=True, on_item=on_item, terms=self._auction.terms)
        reply = await self._call(request)
        return reply if isinstance(reply, dict) else {}

    async def _call(self, request: Request) -> Any:
        auction = self._auction

        async def list_replicas(is_retry: bool) -> list[Replica]:
            # The state machine judges the worker's machine, so the call gets none of the directory's verdicts.
            return [Replica(self.worker.did, self.worker.name, {})]

        async def refuse_mail(replica: Replica, *_: object) -> None:
            raise failure_of(replica.name, request.skill, {"kind": "unsupported", "message": "it takes only mail"})

        own = replace(request, traceparent=auction.traceparent, waits=False, consent=auction.account.consent)
        reply = await call_replicas(
            auction.connection, auction.outgoing, own, list_replicas, refuse_mail, lambda *_: None
        )
        return reply[1]


class MailLink:
    """A bidder that is reached by mail holds no place.

    The bidder refuses while it is busy, so a new bid stands for a free place.
    """

    def __init__(self, auction: Auction, worker: Replica) -> None:
        self.worker = worker
        self._auction = auction
        # An agent without a library cannot report that it is thinking, so it gets no extension of the deadline.
        self._may_think = worker.takes_only_tasks or THINKING_MARK in worker.record.get("guarantees", [])
        self._is_full = False
        self._bid_at = math.inf
        self._round_count = 0
        # Tickets take turns, so that each sees the part of the one before.
        self._turn = asyncio.Lock()
        self._used = asyncio.Event()

    async def request_bids(self, parts: Sequence[OpenPart], inputs: list[Any] | None) -> BidAnswer | None:
        """Returns `None` if the bidder is busy."""
        if self.worker.takes_only_tasks:
            # The worker gets a fixed bid for its capability, because asking an assistant would cost an LLM call.
            return BidAnswer([Terms(PLAIN_CONFIDENCE)], "tasks", Capacity(LISTED_PARTS_MAX, LISTED_PARTS_MAX, 0, 0, 0))

        # If an agent that takes calls gets mail, a gate may block its reports too.
        if not self._may_think or CALLS_GUARANTEE in self.worker.record.get("guarantees", []):
            self._auction.account.unmetered.add(self.worker.name)

        bids: list[Terms | None] = []
        declined: list[OpenPart] = []
        alike = self._name_alike(parts) if inputs else {}

        for listed in [[part] for part in parts] if inputs else [list(parts[:LISTED_PARTS_MAX])]:
            shown = {"inputs": [listed[0].input] if inputs else inputs, "alike": alike.get(listed[0].input_key)}
            reply = await self._send_call(listed, shown)
            self._bid_at = read_clock()
            if reply["type"] == "refuse" and reply["reason"] in (BUSY, UNCLEAR):
                return None
            if reply["type"] == "refuse" and reply["reason"] != DECLINED:
                raise failure_of(self.worker.name, listed[0].skill.name, {"kind": "denied", "message": reply["reason"]})

            named = reply.get("terms", {}).get("offer", reply.get("ext", {})).get("skills")
            left_out = [part for part in listed if isinstance(named, list) and part.label not in named]
            is_bid = reply["type"] == "bid" and len(left_out) < len(listed)
            bids.append(self._read_terms(reply) if is_bid else None)
            declined += left_out if is_bid else []

        # Nothing else is known that could spread equal bids.
        capacity = Capacity(LISTED_PARTS_MAX, LISTED_PARTS_MAX, 0, 0, random.random())
        return BidAnswer(bids, "mail", capacity, declined=declined)

    def _name_alike(self, parts: Sequence[OpenPart]) -> dict[str | None, str]:
        """Gives a name to each input that several parts have in common, for one round of calls for bids.

        If its first bid for a name was slow or costly to make, the bidder reuses it for the other parts.
        """
        self._round_count += 1
        counts = Counter(part.input_key for part in parts)
        return {key: f"{self._auction.id} {self._round_count} {at}" for at, key in enumerate(counts) if counts[key] > 1}

    def _read_terms(self, bid: Message) -> Terms:
        quality = bid.get("terms", {}).get("offer", {}).get("quality", bid["confidence"])
        # A time in a bid counts as a promise only if it is below 90 % of the time limit.
        is_promise = 0 < bid.get("timeMs", 0) < 0.9 * 1000 * self._auction.limit_seconds(may_think=self._may_think)
        return Terms(math.sqrt(quality * bid["confidence"]), bid["timeMs"] if is_promise else None)

    async def _send_call(self, parts: Sequence[OpenPart], shown: Message) -> Message:
        auction = self._auction
        connection = auction.connection
        left_ms = round(1000 * auction.limit_seconds(may_think=self._may_think))
        task = new_id()
        call = {
            "task": task,
            "content": auction.goal,
            "skills": [part.label for part in parts],
            "deadlineAt": now_ms() + left_ms // 2,
        }
        terms = {
            **call,
            "criteria": {"rule": "quality"},
            "ceiling": {},
            "minConfidence": 0,
            # With `team`, a bidder reserves nothing, so a loser needs no rejection.
            "team": LISTED_PARTS_MAX,
            "bidsMax": 1,
            "leaseMs": left_ms,
            "endsAt": now_ms() + left_ms,
        }

        carried = {"traceparent": auction.traceparent, **auction.head, **write_terms(auction.terms, connection.did)}
        facts = encode("An input", without_none({**shown, **carried}))
        context = {AUCTION_MARK: {CALL_MARK: to_json(await pack(connection.node, facts, INLINE_BYTES_MAX))}}
        head = {"to": self.worker.did, "context": context, "ext": {"anySkills": True}, "ttlMs": left_ms}

        def is_reply(message: Message) -> bool:
            return message["type"] in ("bid", "refuse") and (message["from"], message["task"]) == (
                self.worker.did,
                task,
            )

        with connection.inbox(is_reply) as inbox:
            await connection.send(type="cfp", terms=terms, **call, **head)
            return await inbox.get()

    async def take_turn(self, part: OpenPart, request: Message, on_item: OnItem) -> str | None:
        if self._turn.locked() or self._running_count or self._is_full:
            await on_item({"waitMs": 0})

        async with self._turn:
            terms = await self._await_place(part, request)
            if terms is None:
                return "it has withdrawn its bid"
            if read_clock() - self._bid_at >= FRESH_BID_MS:
                await self._require_online(part)

            self._used = asyncio.Event()
            await on_item({"terms": terms.to_message()})
            await self._used.wait()
            return None

    async def _require_online(self, part: OpenPart) -> None:
        """Mail waits for an agent that has left, and the part would count as begun."""
        if any(not agent["isOnline"] for agent in await list_agents(self._auction.connection, [self.worker.did])):
            raise failure_of(self.worker.name, part.skill.name, {"kind": "offline", "message": "it has left"})

    async def _await_place(self, part: OpenPart, request: Message) -> Terms | None:
        # Only an agent that uses an ampmesh library refuses work while it is busy.
        can_refuse = self.worker.has_tag(CALLS_TAG)
        count = 0

        while self._running_count >= LISTED_PARTS_MAX or (can_refuse and (self._is_full or self._running_count)):
            has_room = self._running_count < LISTED_PARTS_MAX
            answer = await self.request_bids([part], request.get("inputs")) if has_room else None
            self._is_full = answer is None
            if answer is not None:
                return answer.bids[0]
            await pause(count)
            count += 1
        return read_terms(request["terms"])

    @property
    def _running_count(self) -> int:
        return self._auction.mailed[self.worker.did]

    async def run_part(self, order: StartPart, fencing: int, refusal: str | None = None) -> Any:
        """Mail has no field for the `refusal`."""
        auction = self._auction
        connection = auction.connection
        part = order.part
        peer = Peer(self.worker.did, self.worker.name)
        # Behind another part, the promised time could pass in the bidder's queue.
        seconds = auction.limit_seconds(
            None if self._running_count else order.award.winner.time_ms, may_think=self._may_think
        )
        facts = without_none(
            {
                **auction.head,
                **write_terms(auction.terms_of(fencing), auction.connection.did),
                "checked": not part.is_described,
                "trace": auction.traceparent,
                "coalition": auction.id,
            }
        )

        label = part.skill.description if self.worker.takes_only_tasks else part.label
        if self.worker.takes_only_tasks:
            auction.account.unmetered.add(peer.name)

        def note_repeat() -> None:
            auction.repeats[part.key] = f"{peer.name} got it again after an interruption"

        auction.mailed[peer.did] += 1
        connection.loop.call_later(AWARD_SECONDS, self._used.set)
        try:
            what = f"The input of {part.skill.name}"
            content = await to_content(connection, what, part.input, self.worker.has_tag(CALLS_TAG))
            lease = auction.away_seconds(order)
            send = request_any_instance if self.worker.takes_only_tasks else request_task
            result = await send(
                connection, peer, label, content, seconds, lease, facts, part.task, on_resumed=note_repeat
            )
        finally:
            auction.mailed[peer.did] -= 1

        value, error = await from_content(connection, result, peer.did)
        if error is not None:
            raise failure_of(peer.name, part.skill.name, error, value)
        return value
