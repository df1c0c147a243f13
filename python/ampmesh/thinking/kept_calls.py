"""Runs a batch's calls whether or not their runner stays. protocol/calls/kept-calls.ts describes the requests."""

import asyncio
import time
from collections.abc import Awaitable, Callable
from dataclasses import dataclass, field, replace
from typing import Any

from ..calls.failover import NOT_STARTED, call_agent
from ..calls.incoming import Emit, Handler, SetQueued, describe_error
from ..calls.limiter import Refusal
from ..calls.outgoing import OutgoingCalls, Request
from ..calls.values import encode
from ..define.directory import Replica
from ..protocol.terms import KEPT_SKILL, LEASE_SKILL, read_terms, write_terms
from ..protocol.wire import AmpError, Message, remember
from .accounts import Accounts
from .tab import Tab

# Of the outcomes that no runner has stored. Each counts as at least a KiB.
KEPT_CHARS_MAX = 256 * 2**20
BATCH_CHARS_MAX = 64 * 2**20
OUTCOME_CHARS = 1024
# An older outcome gives way when that memory is full, because its batch may be gone.
KEPT_SECONDS = 86_400
REPORT_SECONDS = 60
# The most usage reports in one reply to a runner. It asks each second, so 50,000 calls can all report each minute.
REPORTS_MAX = 1000
# A runner holds a request for five seconds if the budget is scarce.
LEASE_SECONDS = 20


@dataclass
class _KeptCall:
    tab: Tab
    working: asyncio.Task[Any] = field(init=False)
    ended: asyncio.Task[Message] = field(init=False)
    """Its result has the `report`, and the `output` or the `error`."""
    interrupted: asyncio.Event = field(default_factory=asyncio.Event)
    is_queued: bool = False
    ended_at: float | None = None
    reported_at: float = field(default_factory=lambda: time.monotonic())
    char_count: int = 0


@dataclass
class _Batch:
    calls: dict[str, _KeptCall] = field(default_factory=dict)
    news: Message = field(default_factory=dict)
    char_count: int = 0


class KeptCalls:
    def __init__(self, outgoing: OutgoingCalls, accounts: Accounts, handle: Handler) -> None:
        self._outgoing = outgoing
        self._connection = outgoing.connection
        self._accounts = accounts
        self._handle = handle
        self._batches: dict[str, _Batch] = {}
        """By the DID of their runners."""
        self._fencings: dict[str, int] = {}

    async def take(self, frame: Message, value: Any, emit: Emit | None, set_queued: SetQueued) -> Any:
        """Any other call goes straight to its handler."""
        runner = frame["from"]
        if frame["skill"] == KEPT_SKILL:
            self._fence(runner, value["fencing"])
            return await (self._sync if value["do"] == "sync" else self._adopt)(runner, value)
        if (terms := frame.get("terms", {}).get("kept")) is None:
            return await self._handle(frame, value, emit, set_queued)

        self._fence(runner, terms["fencing"])
        kept = self._find(runner, terms["name"]) or self._begin(frame, value, emit is not None, set_queued)
        try:
            outcome = await asyncio.shield(kept.ended)
        except asyncio.CancelledError:
            # Only a call that still waits for a place ends with its request.
            if kept.is_queued:
                self._forget(runner, terms["name"])
            raise

        if "error" in outcome:
            raise outcome["error"]
        return outcome

    def _find(self, runner: str, name: str) -> _KeptCall | None:
        return batch.calls.get(name) if (batch := self._batches.get(runner)) else None

    def _begin(self, frame: Message, value: Any, is_stream: bool, set_queued: SetQueued) -> _KeptCall:
        runner = frame["from"]
        terms = frame["terms"]["kept"]
        self._require_room(runner)
        batch = self._batches.setdefault(runner, _Batch())
        kept = _KeptCall(
            Tab(self._connection, terms.get("lease"), self._open_leases(runner, terms["name"]), batch.news)
        )
        self._accounts.add(kept.tab.account)
        items: list[Any] = []

        async def collect(item: Any) -> None:
            items.append(item)

        def note_queued(is_queued: bool) -> None:
            kept.is_queued = is_queued
            set_queued(is_queued)

        async def work() -> Any:
            own = replace(read_terms(frame, runner, str(frame.get("name", runner))), account=kept.tab.account.address)
            passed = {**frame, **write_terms(own, runner, "typed"), "isOfBatch": True}
            output = await self._handle(passed, value, collect if is_stream else None, note_queued)
            return items if is_stream else output

        kept.working = asyncio.ensure_future(work())
        kept.ended = self._connection.spawn(self._conclude(frame, batch, kept))
        batch.calls[terms["name"]] = kept
        return kept

    async def _conclude(self, frame: Message, batch: _Batch, kept: _KeptCall) -> Message:
        name = frame["terms"]["kept"]["name"]
        outcome: Message
        output_chars = 0
        kept.working.add_done_callback(lambda _: kept.interrupted.set())

        # A handler may ignore its cancellation.
        try:
            await asyncio.wait_for(kept.interrupted.wait(), frame["timeoutMs"] / 1000)
            if not kept.working.done() or kept.working.cancelled():
                raise Refusal("cancelled", "the call was cancelled")
            outcome = {"output": kept.working.result()}
            output_chars = len(str(encode(f"The output of {frame['skill']}", outcome["output"])))
        except TimeoutError:
            outcome = {"error": Refusal("deadline", f"it took more than {frame['timeoutMs']} ms")}
        except Exception as error:
            outcome = {"error": error}
        finally:
            kept.working.cancel()
            self._accounts.remove(kept.tab.account)

        kept.ended_at = time.monotonic()
        if _has_not_started(outcome):
            self._forget(frame["from"], name)
        elif batch.calls.get(name) is kept:
            kept.char_count = OUTCOME_CHARS + output_chars
            batch.char_count += kept.char_count
        return {**outcome, "report": kept.tab.close()}

    def _require_room(self, runner: str) -> None:
        def is_full() -> bool:
            own = self._batches.get(runner, _Batch()).char_count
            return own >= BATCH_CHARS_MAX or sum(batch.char_count for batch in self._batches.values()) >= KEPT_CHARS_MAX

        if not is_full():
            return
        for did, batch in [*self._batches.items()]:
            for name, kept in [*batch.calls.items()]:
                if kept.ended_at is not None and time.monotonic() - kept.ended_at > KEPT_SECONDS:
                    self._forget(did, name)
        if is_full():
            raise Refusal("overloaded", "it holds too many outputs that no runner has stored")

    def _forget(self, runner: str, name: str) -> None:
        if (batch := self._batches.get(runner)) is None or (kept := batch.calls.pop(name, None)) is None:
            return

        _cancel(kept)
        batch.char_count -= kept.char_count
        if not batch.calls:
            del self._batches[runner]

    def _fence(self, runner: str, fencing: int) -> None:
        """A runner that has lost its batch may not know that yet."""
        if fencing < self._fencings.get(runner, 0):
            raise Refusal("denied", "a later runner has the batch")
        remember(self._fencings, runner, fencing)

    async def _adopt(self, runner: str, request: Message) -> Message:
        if request["instance"] != self._connection.instance:
            return {"state": "lost"}

        kept = self._find(runner, request["name"])
        if kept is None or _has_not_started(outcome := await asyncio.shield(kept.ended)):
            return {"state": "absent"}
        return {
            **outcome,
            "state": "ended",
            **({"error": describe_error(outcome["error"])} if "error" in outcome else {}),
        }

    async def _sync(self, runner: str, request: Message) -> Message:
        reports: Message = {}
        if (batch := self._batches.get(runner)) is None:
            return {"reports": reports}

        for name in [*batch.calls] if request.get("isLast") else request["release"]:
            self._forget(runner, name)
        for name in request["end"]:
            if (ending := batch.calls.get(name)) is not None:
                _cancel(ending)
                reports[name] = (await asyncio.shield(ending.ended))["report"]

        for name, kept in batch.calls.items():
            if kept.ended_at is None and request.get("isTight"):
                kept.tab.give_back()
            is_due = kept.ended_at is None and time.monotonic() - kept.reported_at >= REPORT_SECONDS
            if is_due and len(reports) < REPORTS_MAX:
                kept.reported_at = time.monotonic()
                reports[name] = kept.tab.report

        reply = {**batch.news, "reports": reports}
        batch.news.clear()
        return reply

    def _open_leases(self, runner: str, name: str) -> Callable[[Message], Awaitable[Message | str]]:
        async def request_lease(asked: Message) -> Message | str:
            request = Request(LEASE_SKILL, {**asked, "name": name}, LEASE_SECONDS, {}, is_idempotent=True, waits=False)
            try:
                answer: Message | str = await call_agent(self._outgoing, Replica(runner, "The runner", {}), request)
            except AmpError:
                # The thinker asks again, and reports it if no runner returns.
                return "wait"
            return answer

        return request_lease


def _has_not_started(outcome: Message) -> bool:
    return isinstance(error := outcome.get("error"), Refusal) and error.kind in NOT_STARTED


def _cancel(kept: _KeptCall) -> None:
    kept.working.cancel()
    kept.interrupted.set()
