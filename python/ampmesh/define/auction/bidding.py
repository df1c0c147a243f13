"""The bidder's side of an auction: it bids with its wait, and holds a place for each ticket in turn."""

import asyncio
import json
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from dataclasses import replace

from ...calls.incoming import Emit
from ...calls.limiter import Limiter, Refusal
from ...calls.place_claim import Claim
from ...calls.text_consent import TextConsent, read_call_consent, withdraw
from ...calls.values import encode
from ...connection.connection import Connection
from ...protocol.auction.forms import HOLD_MS_MAX, PARTS_MAX, Terms, read_number, read_terms
from ...protocol.payer import to_payer
from ...protocol.terms import read_terms as read_request_terms
from ...protocol.trace_context import read_trace_id
from ...protocol.wire import Message, activity
from ..run_handler import run_reply
from ..scope import Scope
from ..serving import QUEUE_DEFAULT, SkillHandler
from ..skills import Bidder, Capability, is_costly_bid

# A bid that took longer, as one from an LLM does, is not renewed.
CHEAP_MS = 250
# In an overload, a part with only the usual time left would miss its deadline every other time.
TICKET_MARGIN = 1.5
# `on_bid` may ask an LLM, which a coalition of 1,000 parts must not flood.
CONCURRENT_BIDS_MAX = 16


class Bidding:
    def __init__(self, connection: Connection, bidder: Bidder, shared: Limiter) -> None:
        self._connection = connection
        self._bidder = bidder
        self._shared = shared
        self._held: dict[tuple[object, ...], tuple[Claim, asyncio.Future[None]]] = {}
        """By requester, coalition, skill and ticket."""
        self._waiting: dict[asyncio.Task[None], tuple[str, str | None]] = {}
        """The requester and the skill of each ticket that waits."""
        self._latest_bids: dict[str, tuple[str | None, float]] = {}
        """By skill: the coalition and the time of its latest bid."""

    async def answer_bid_request(self, frame: Message, request: Message) -> Message:
        skill, handler = await self._admit(frame, request)
        activity(
            self._connection.name, f"← {frame.get('name')} asks for a bid for {skill.id}", caller=frame.get("name")
        )

        started_at = time.monotonic()
        self._latest_bids[skill.id] = (frame.get("part", {}).get("coalition"), started_at)
        bids = await self._make_bids(skill, frame, request)
        return {
            "bids": [bid and bid.to_message() for bid in bids],
            "isCheap": 1000 * (time.monotonic() - started_at) < CHEAP_MS,
            "pool": "" if handler.limiter is self._shared else skill.id,
            "capacity": handler.limiter.describe(),
        }

    async def answer_ticket(self, frame: Message, request: Message, emit: Emit) -> Message:
        """A refusal is a value, because after a stream's first item a caller takes an error for an interruption."""
        skill, handler = await self._admit(frame, request)
        limiter = handler.limiter
        bid = read_terms(request["terms"])
        claim = Claim(read_number(request, "share", 0, 1), bid.time_ms, skill=skill.id, origins=_list_origins(frame))
        hold_seconds = read_number(request, "holdMs", 0, HOLD_MS_MAX) / 1000
        must_wait = limiter.is_full_for(skill.id, claim.origins)
        idle_ms = limiter.describe()["idleMs"]
        coalition, bid_at = self._latest_bids.get(skill.id, ("", 0))
        is_untouched = coalition == frame.get("part", {}).get("coalition") and idle_ms > 1000 * (
            time.monotonic() - bid_at
        )

        try:
            if not await self._queue(handler, claim, frame, emit):
                return {}

            # The tasks since the bid may have changed what this one costs.
            terms: Terms | None = bid
            has_worked = must_wait or (not is_untouched and idle_ms < request.get("bidAgeMs", 0) + CHEAP_MS)
            if "bidAgeMs" in request and has_worked:
                # A handler that has become slow must not block the place, so the earlier bid then stands.
                with suppress(asyncio.TimeoutError):
                    [terms] = await asyncio.wait_for(self._make_bids(skill, frame, request), hold_seconds)
            if terms is None:
                return {"refusal": "it has withdrawn its bid"}

            claim.time_ms = terms.time_ms
            with self._holding(_key_of(frame, skill.id, request["ticket"]), claim) as used:
                await emit({"terms": terms.to_message()})
                await asyncio.wait([used], timeout=hold_seconds)
            # A requester that has died must not cost this time for each of its tickets.
            if not used.done():
                self.end_waiting(frame["from"])
            return {}
        except Refusal as refusal:
            return {"refusal": str(refusal)}
        finally:
            if not claim.is_used:
                limiter.release(claim)

    async def _queue(self, handler: SkillHandler, claim: Claim, frame: Message, emit: Emit) -> bool:
        """Returns false if `end_waiting` has ended the wait."""
        limiter = handler.limiter
        ends_at = time.monotonic() + frame["timeoutMs"] / 1000
        reserve = limiter.reserve(claim, ends_at, handler.options.get("queue", QUEUE_DEFAULT), TICKET_MARGIN)
        if not limiter.is_full_for(claim.skill, claim.origins):
            await reserve
            return True

        ahead_count = sum(skill == claim.skill for _, skill in self._waiting.values())
        ahead = {"aheadCount": ahead_count} if ahead_count else {}
        reserving = asyncio.create_task(reserve)
        self._waiting[reserving] = (frame["from"], claim.skill)
        try:
            await emit({"waitMs": limiter.describe()["waitMs"], **ahead})
            await asyncio.wait([reserving])
        finally:
            del self._waiting[reserving]
            reserving.cancel()

        if reserving.cancelled():
            return False
        reserving.result()
        return True

    @contextmanager
    def _holding(self, key: tuple[object, ...], claim: Claim) -> Iterator[asyncio.Future[None]]:
        self._held[key] = (claim, self._connection.loop.create_future())
        try:
            yield self._held[key][1]
        finally:
            self._held.pop(key, None)

    def take_place(self, frame: Message, limiter: Limiter) -> Claim | None:
        """Returns the place that is held for a part. Raises `Refusal` if that has gone to other work."""
        if held := self._held.pop(_key_of(frame, frame["skill"], frame["part"]["award"]["ticket"]), None):
            claim, used = held
            used.set_result(None)
            return claim
        if limiter.is_full_for(frame["skill"], _list_origins(frame)):
            raise Refusal("overloaded", "its place was no longer held")
        return None

    def end_waiting(self, requester: str | None = None) -> None:
        """Ends the waiting tickets of one requester, or of all. A requester that is alive takes new ones."""
        for reserving, (sender, _) in self._waiting.items():
            if requester in (None, sender):
                reserving.cancel()

    async def _admit(self, frame: Message, request: Message) -> tuple[Capability, SkillHandler]:
        skill = next((capability for capability in self._bidder.skills if capability.id == request["skill"]), None)
        if skill is None or skill.typed is None:
            raise Refusal("no-skill", f"it has no skill {request['skill']}")
        if (consent := self._read_consent(frame)) is not None:
            consent.is_watched = True
        if "audience" in skill.typed.options:
            withdraw(consent)

        await skill.typed.authorize(self._connection, frame["from"], frame.get("credential"))
        return skill, skill.typed

    def _read_consent(self, frame: Message) -> TextConsent | None:
        return read_call_consent(frame, frame["from"], self._connection.features)

    async def _make_bids(self, skill: Capability, frame: Message, request: Message) -> list[Terms | None]:
        """One bid for each input, or one for all parts."""
        inputs = request.get("inputs", [None])[:PARTS_MAX]
        ends_at = time.monotonic() + frame["timeoutMs"] / 1000
        terms = read_request_terms(frame, frame["from"], frame["from"], to_payer(frame.get("payer")))
        scope = Scope(ends_at, frame.get("trace"), terms.for_scope(), frame["from"])
        asked = {"skill": skill.id, "goal": request["goal"], "inputs": request.get("inputs")}
        scope = replace(scope, consent=self._read_consent(frame), traced=self._bidder.describe_span(asked, frame))

        firsts: dict[str, asyncio.Future[tuple[Terms | None, bool]]] = {}

        async def ask(value: object) -> tuple[Terms | None, bool]:
            started_at = time.monotonic()
            terms = await self._bidder.bid_for(skill, frame["from"], request["goal"], value)
            return terms, is_costly_bid(scope, started_at)

        async def bid_for(value: object) -> Terms | None:
            """Equal inputs share a bid that was slow, or has asked an LLM or a person. Any other may count a stock."""
            text = json.dumps(encode("The input of a part", value))
            is_first = text not in firsts
            if is_first:
                firsts[text] = asyncio.ensure_future(ask(value))

            terms, is_costly = await firsts[text]
            if not (is_first or is_costly):
                terms, _ = await ask(value)
            return terms

        async def bid() -> list[Terms | None]:
            bids: list[Terms | None] = []
            for at in range(0, len(inputs), CONCURRENT_BIDS_MAX):
                if scope.life.is_unwanted:
                    break
                some = inputs[at : at + CONCURRENT_BIDS_MAX]
                bids += await asyncio.gather(*map(bid_for, some))

            if scope.life.span is not None:
                scope.life.span.set({"ampmesh.declined": not any(bids)})
            return bids

        return await run_reply(self._connection, scope, bid)


def _list_origins(frame: Message) -> tuple[str | None, ...]:
    trace = frame.get("trace")
    return frame["from"], read_trace_id(trace), read_request_terms(frame, frame["from"], frame["from"]).id_in(trace)


def _key_of(frame: Message, skill: str, ticket: str) -> tuple[object, ...]:
    return frame["from"], frame.get("part", {}).get("coalition"), skill, ticket
