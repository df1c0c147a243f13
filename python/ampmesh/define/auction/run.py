"""The shell of an auction: performs the effects of its state machine, and notes what happens."""

import asyncio
from collections.abc import Callable, Coroutine, Sequence
from copy import deepcopy
from dataclasses import dataclass
from typing import Any

from ...connection.liveness import Liveness, watch_after
from ...protocol.auction.assign_parts import Bid
from ...protocol.auction.books import LeaveTicket, TakeTicket, Ticket
from ...protocol.auction.forms import AUCTION_MARK
from ...protocol.auction.machine import (
    AuctionMachine,
    CloseBidding,
    Effect,
    End,
    OpenPart,
    PartEnd,
    Refresh,
    StartPart,
    StopPart,
    WaitingAttempt,
    Wake,
    Watch,
)
from ...protocol.wire import CALLS_TAG, AmpError, Message
from ..directory import Replica, list_known_replicas
from ..rate_work import find_author
from ..typed import parse
from .bidders import TRANSIENT, Bidders, Candidate, describe_cause, read_pairs, read_standings
from .keyed_parts import KeyedParts, identify_winner
from .links import Auction, CallLink, MailLink, read_clock
from .part_records import PartRecords
from .report import MEMBERS_MAX, AuctionReport
from .result_checks import ResultChecks


@dataclass(frozen=True)
class SkillMarket:
    """The parts of one skill, and the agents that have it."""

    parts: Sequence[OpenPart]
    workers: Sequence[Replica]


class AuctionRun:
    def __init__(
        self,
        auction: Auction,
        markets: Sequence[SkillMarket],
        records: PartRecords,
        keyed: KeyedParts,
        checks: ResultChecks | None,
    ) -> None:
        self._checks = checks
        self._records = records
        self._keyed = keyed
        self._askers: set[str] = set()
        """The winners that have asked for the space."""
        parts = [part for market in markets for part in market.parts]
        self.report = AuctionReport(auction, parts, records)
        self.silences: dict[str, str] = {}
        """By bidder: a clause that names its silent machine."""
        self._auction = auction
        self._markets = markets
        self._part_by_lot = {part.lot: part for part in parts}
        refused = {key: tuple(result["worker"] for result in own) for key, own in records.refused.items()}
        self._machine = AuctionMachine(parts, auction.schedule, self._weigh, refused)
        self._changed = asyncio.Event()
        self._bidders = Bidders(auction, self._machine, self._changed.set)
        self._tasks: dict[asyncio.Task[None], None] = {}
        self._tickets: dict[int, asyncio.Task[None]] = {}
        self._attempts: dict[int, tuple[StartPart, asyncio.Task[None]]] = {}
        self._asking: list[tuple[Candidate, asyncio.Task[None]]] = []
        self._paused: list[Candidate] = []
        self._watches: list[Callable[[], object]] = []
        self._invited: set[str] = set()
        self._timer: asyncio.TimerHandle | None = None
        self._refreshing: asyncio.Task[None] | None = None
        self._error: BaseException | None = None
        self._cause: str | None = None

    async def run(self) -> None:
        """Returns however the auction ends. `report` then has the results."""
        try:
            await self._begin()
            while self._cause is None:
                await self._changed.wait()
                self._changed.clear()
                if self._error is not None:
                    raise self._error
                self._auction.schedule.extra_ms = self._auction.account.extra_ms
                for effect in self._machine.step(read_clock()):
                    self._perform(effect)
        finally:
            self._close(self._cause or "withdrawn")
        if self._cause != "done":
            await self._auction.account.waste(self.report.count_wasted_runs())

    def _weigh(self, bids: list[Bid], attempt: WaitingAttempt) -> list[Bid]:
        return bids if self._checks is None else self._checks.weigh(bids, attempt, self._auction.names)

    async def _begin(self) -> None:
        self._spawn(self._serve_space())
        await asyncio.gather(*(self._call_for_bids(market.parts, market.workers) for market in self._markets))

        has_choice_of_pairs = sum(len(market.parts) for market in self._markets) > 1 and len(self._auction.names) > 2
        if has_choice_of_pairs:
            self._machine.bids.pairs = await read_pairs(self._auction, [*self._part_by_lot.values()])

    def _perform(self, effect: Effect) -> None:
        connection = self._auction.connection
        match effect:
            case CloseBidding():
                self.report.close_bidding(effect)
                if self._auction.account.is_thinking:
                    self._pause_bidding()
            case TakeTicket(ticket):
                part = self._part_by_lot[ticket.offer.lot]
                self._tickets[ticket.id] = self._spawn(self._take_ticket(ticket, part))
            case LeaveTicket(id):
                self._tickets.pop(id).cancel()
            case StartPart(id):
                held = self._tickets.pop(id, None)
                # A call with a key takes its place when it arrives from the keepers.
                if held is not None and effect.part.state_key is not None:
                    held.cancel()
                self._attempts[id] = (effect, self._spawn(self._run_attempt(effect, self.report.award(effect))))
            case StopPart(id, cause):
                self._stop(id, cause)
            case Watch(bidders):
                self._watches.append(watch_after(connection, bidders, self._note_liveness, 0))
            case Refresh():
                self._refresh_soon()
            case Wake(at):
                if self._timer is not None:
                    self._timer.cancel()
                self._timer = connection.loop.call_later(max(1, at - read_clock()) / 1000, self._changed.set)
            case End(cause):
                self._cause = (self._find_missing_cause() or "done") if cause == "done" else cause

    def _find_missing_cause(self) -> str | None:
        """The state machine counts a part as done that is missing because of its check."""
        keys = {part.key for market in self._markets for part in market.parts}
        if keys & self._records.given_up:
            return "refused"
        return "nobody-left" if self._checks is not None and keys & self._checks.unchecked.keys() else None

    def _spawn(self, work: Coroutine[Any, Any, None]) -> asyncio.Task[None]:
        """Starts a task whose error ends the auction."""

        def end(task: asyncio.Task[None]) -> None:
            del self._tasks[task]
            if not task.cancelled() and task.exception():
                self._error = task.exception()
                self._changed.set()

        task = asyncio.create_task(work)
        self._tasks[task] = None
        task.add_done_callback(end)
        return task

    async def _call_for_bids(self, parts: Sequence[OpenPart], workers: Sequence[Replica]) -> None:
        for worker in workers:
            if candidate := self._bidders.add(worker, parts):
                self._asking.append((candidate, self._spawn(self._bidders.ask(candidate))))

        skill = parts[0].skill.name
        self._machine.bids.standings[skill] = await read_standings(self._auction, skill, workers)
        self._changed.set()

    def _pause_bidding(self) -> None:
        """Cancels the open requests for bids. Those bidders are asked again only if a winner drops out."""
        self._paused = [candidate for candidate, task in self._asking if task.cancel()]

    def _resume_bidding(self) -> None:
        while self._paused:
            self._spawn(self._bidders.ask(self._paused.pop(0), first_count=1))

    async def _take_ticket(self, ticket: Ticket, part: OpenPart) -> None:
        if await self._bidders.take_ticket(ticket, part) != "expired":
            self._resume_bidding()

    def _refresh_soon(self) -> None:
        """Agents that start while a part waits may bid too."""
        connection = self._auction.connection

        async def refresh() -> None:
            for market in self._markets:
                workers = market.workers
                if not workers[0].takes_only_tasks:
                    workers = await list_known_replicas(connection, market.parts[0].skill, False)
                await self._call_for_bids(market.parts, workers)

        if connection.is_up and (self._refreshing is None or self._refreshing.done()):
            self._refreshing = self._spawn(refresh())

    def _note_liveness(self, event: Liveness) -> None:
        self.silences.pop(event.agent, None)
        if event.verdict != "alive":
            self.silences[event.agent] = event.describe_silence()
            self._resume_bidding()
        self._machine.bids.verdicts[event.agent] = event.verdict
        self._changed.set()

    async def _run_attempt(self, order: StartPart, fencing: int) -> None:
        skill = order.part.skill
        link = self._bidders.candidates[order.offer.bidder, skill.name].link
        # A bare WebSocket agent cannot ask for the space.
        if not link.worker.has_tag(CALLS_TAG) and not link.worker.takes_only_tasks:
            self._invite(link.worker.did)
        if self._askers and len(self._invited) < MEMBERS_MAX:
            self._invite(link.worker.did)

        if self._checks is not None:
            self._checks.workers.add(link.worker.name)

        try:
            await self._records.begin()
            name, output = await self._run_part(order, fencing, link)
        except AmpError as error:
            if error.facts.get("outcome") != "not-started":
                self._add_price(order)
            self._machine.end_attempt(order.ticket, self._note_error(order, link.worker.name, error), read_clock())
            self._attempts.pop(order.ticket, None)
            self._resume_bidding()
        else:
            self._add_price(order)
            del self._attempts[order.ticket]
            await self._accept(order, name, output)
        self._changed.set()

    def _add_price(self, order: StartPart) -> None:
        if (price := order.award.winner.price) is not None:
            self._records.price = (self._records.price or 0) + price

    async def _run_part(self, order: StartPart, fencing: int, link: CallLink | MailLink) -> tuple[str, Any]:
        """Returns the worker's name and the output."""
        part = order.part
        name = link.worker.name
        is_replaced = False
        if part.state_key is None:
            output = await link.run_part(order, fencing, self._checks.reason_of(part) if self._checks else None)
            self._records.authors[part.key] = find_author(link.worker)
        else:
            ended = await self._keyed.award(part, link.worker)
            name = ended.name
            output = ended.value
            is_replaced = ended.award.winner != identify_winner(link.worker)

        # With a check, an output of the wrong form is a refused result.
        if not part.is_described and self._checks is None:
            parse(f"The output of {part.skill.name} from {name}", part.skill.output, deepcopy(output), True)
        if is_replaced:
            self.report.drop(order, "lost")
        else:
            self.report.deliver(order)
        return name, output

    async def _accept(self, order: StartPart, name: str, output: Any) -> None:
        part = order.part
        verdict = "passed"
        self._machine.release(order.ticket)
        if self._checks is not None:
            self._changed.set()
            raised_count = self.report.failed_counts[part.key]
            verdict = await self._checks.judge(part, name, output, order.offer.may_repeat, raised_count)

        if verdict == "passed":
            # With a shared space, a later attempt must repeat this part. That attempt has a new space, in which the
            # other members would wait for this part's posts.
            await self._records.finish(part, name, output, must_repeat=bool(self._invited) and part.state_key is None)
        elif verdict not in ("unchecked", "outage"):
            self.report.note_refusal(order)

        if verdict == "again":
            self._machine.retry(order, name, read_clock())
            self._resume_bidding()
        else:
            is_final = verdict in ("final", "outage")
            self._machine.end_attempt(order.ticket, "final" if is_final else "done", read_clock())

    def _note_error(self, order: StartPart, name: str, error: AmpError) -> PartEnd:
        outcome = error.facts.get("outcome")
        if outcome == "not-started":
            self.report.track(order, "skipped")
            self._auction.refusals[name] = describe_cause(error)
            if error.facts.get("kind") not in TRANSIENT:
                return "failed"
            self.report.postpone(order)
            return "postponed"
        if error.code == "AMP-1505":
            self.report.note_lateness(order)
            return "late"

        self.report.failures[f"{name}: {describe_cause(error)}"] = error
        # The requester's own budget must not cost a worker its reputation.
        if self._auction.account.has_refused:
            self.report.track(order, "skipped")
        else:
            self.report.note_failure(order, "left" if outcome == "unknown" else "failed")
            # The other parts should avoid a worker that has just failed.
            self._refresh_soon()

        self.report.failed_counts[order.part.key] += 1
        refused = self._records.refused.get(order.part.key, [])
        is_last = self.report.failed_counts[order.part.key] + len(refused) >= self._auction.attempts
        return "final" if is_last or order.part.state_key is not None else "failed"

    def _stop(self, ticket: int, cause: str) -> None:
        order, task = self._attempts.pop(ticket)
        task.cancel()
        self._add_price(order)
        if cause == "expired":
            self.report.note_lateness(order)
        elif cause in ("suspect", "lost"):
            self.report.note_failure(order, cause)
        else:
            self.report.track(order, "skipped")

    async def _serve_space(self) -> None:
        """The coalition's space exists only once a winner needs it. Then all winners are invited."""
        auction = self._auction

        def is_request(message: Message) -> bool:
            return (message["type"], message.get("ext", {}).get(AUCTION_MARK)) == ("progress", auction.id)

        with auction.connection.inbox(is_request) as inbox:
            while True:
                if (sender := (await inbox.get())["from"]) in self.report.winners:
                    # An invitation that has overtaken the winner's part was ignored.
                    if sender not in self._askers:
                        self._invited.discard(sender)
                    self._askers.add(sender)
                    for winner in [sender, *self.report.winners][:MEMBERS_MAX]:
                        self._invite(winner)

    def _invite(self, to: str) -> None:
        """The thread tells an invitation to work from one to a vote."""
        auction = self._auction
        if to not in self._invited:
            self._invited.add(to)
            invitation = {"to": to, "space": auction.id, "thread": auction.id, "goal": auction.goal}
            ext = {AUCTION_MARK: len(self.report.winners)}
            auction.connection.spawn(auction.connection.send(type="invite", ext=ext, **invitation))

    def _close(self, cause: str) -> None:
        connection = self._auction.connection
        for ticket in list(self._attempts):
            self._stop(ticket, cause)
        for task in self._tasks:
            task.cancel()
        for stop in self._watches:
            stop()
        if self._timer is not None:
            self._timer.cancel()

        self.report.end(cause)
        if self._invited and not connection.reading.done():
            reason = "done" if cause == "refused" else cause
            connection.spawn(connection.send(type="dissolve", space=self._auction.id, reason=reason))
