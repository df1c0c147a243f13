"""Runs the handlers that are no skills in their scopes, as client/define/handlers/run-handler.ts does."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager
from dataclasses import replace

from ..calls.outgoing import OutgoingCalls, start_span
from ..connection.connection import Connection
from ..protocol.account import AccountAddress
from ..protocol.trace_context import read_trace_context
from ..request.ownership import owning
from ..thinking.reports import REPORT_SECONDS, TOTAL_MS, report_unknown
from .scope import Scope, living, raising_refusal
from .tracing.handler_span import open_handler_span
from .tracing.span import NoSpan

# Most handlers end sooner, and then cost no message.
QUICK_SECONDS = 0.5
# As long as the calls of a disconnected caller go on.
REQUESTER_AWAY_SECONDS = 30
# A closed account answers at once, and an open one only when it closes.
CLOSED_ANSWER_SECONDS = 1


class Unwanted(Exception):
    """The handler's time is over, or its requester no longer waits."""


@contextmanager
def handling(scope: Scope) -> Iterator[NoSpan]:
    """Makes `scope` the scope of a handler that holds no place."""
    given = read_trace_context(scope.traceparent, None)[0]
    span = scope.life.span = open_handler_span(scope.traced, given, scope.consent)
    own = replace(scope, traceparent=span.traceparent or given or start_span(None)[0])
    with span, living(own), owning(own), raising_refusal(own.life):
        yield span


class Reply[Value]:
    """A bid, an offer or a ballot.

    Once its requester has enough, it is cancelled as soon as it or its nested work waits for an LLM or a person, and
    otherwise after five minutes. A requester that leaves cancels it at once. A cancellation would interrupt any
    `await`, so the handler has a task of its own.
    """

    def __init__(self, connection: Connection, scope: Scope, run: Callable[[], Awaitable[Value]]) -> None:
        self._connection = connection
        self._life = scope.life
        self._account = scope.terms.account and replace(scope.terms.account, is_of_reply=True)
        self._costs: set[object] = set()

        self.task = asyncio.ensure_future(self._run(replace(scope, ends_at=None, on_cost=self._note_cost), run))

    def drop(self, has_requester_left: bool = False) -> None:
        """Marks the handler as unwanted, and cancels it now or later. Call this when the requester no longer waits."""
        if self._life.is_unwanted:
            return

        self._life.is_unwanted = True
        # Nobody awaits the task now. Retrieve its exception, so that asyncio does not log it.
        self.task.add_done_callback(lambda ended: ended.cancelled() or ended.exception())
        if has_requester_left or self._costs:
            self._cancel()
        elif not self.task.done():
            self._connection.spawn(self._linger()).add_done_callback(lambda _: self._cancel())

    async def _run(self, scope: Scope, run: Callable[[], Awaitable[Value]]) -> Value:
        connection = self._connection
        stop_relay = None
        if self._account is not None:
            stop_relay = connection.reporter.relays.add(self._account, self._note_cost)
            relay = replace(self._account, requester=connection.did, heir=None)
            scope = replace(scope, terms=replace(scope.terms, account=relay))

        try:
            with handling(scope) as span:
                value = await run()
                span.show({"output.value": value})
                return value
        finally:
            if stop_relay is not None:
                stop_relay()
            if scope.leaves_branch:
                await report_unknown(connection, scope)

    def _note_cost(self, wait: object, is_open: bool) -> bool:
        """Returns whether the reply is cancelled. Any thread can call it."""
        (self._costs.add if is_open else self._costs.discard)(wait)
        # All replies for one account get the account's reports, so a reply that has asked nobody did not cause them.
        if is_open and self._life.has_asked_others:
            self._life.has_had_cost = True
        if is_open and self._life.is_unwanted:
            self._cancel()
        return self._life.is_cancelled

    def _cancel(self) -> None:
        if not self.task.done() and not self._life.is_cancelled:
            self._life.is_cancelled = True
            self._connection.loop.call_soon_threadsafe(self.task.cancel)

    async def _linger(self) -> None:
        """Returns when the handler must end."""
        ends_at = time.monotonic() + TOTAL_MS / 1000
        if self._account is not None:
            if await self._connection.reporter.send(self._account, {"step": "watch", "wantsCause": True}) == "left":
                return
        await asyncio.wait([self.task], timeout=ends_at - time.monotonic())


async def run_reply[Value](connection: Connection, scope: Scope, run: Callable[[], Awaitable[Value]]) -> Value:
    """For a request that came as a call. Cancelling this means that the requester no longer waits."""
    reply = Reply(connection, scope, run)
    try:
        return await asyncio.shield(reply.task)
    except asyncio.CancelledError:
        reply.drop(has_requester_left=connection.reading.done())
        raise


async def while_wanted[Value](
    outgoing: OutgoingCalls, scope: Scope, run: Callable[[], Awaitable[Value]], is_old: bool = False
) -> Value:
    """For a request that is no call. Raises `Unwanted` if the handler fails when its requester no longer waits.

    A request that `is_old` has waited for this agent's start, so its requester may have gone on.
    """
    connection = outgoing.connection
    account = scope.terms.account
    if is_old and account is not None and not await _is_still_wanted(connection, account):
        raise Unwanted

    seconds = math.inf if scope.ends_at is None else scope.ends_at - time.monotonic()
    reply = Reply(connection, scope, run)
    watching = connection.spawn(_until_closed(connection, account))
    watching.add_done_callback(lambda ended: None if ended.cancelled() else reply.drop(ended.result() == "lost"))
    timer = connection.loop.call_later(seconds, reply.drop) if seconds < math.inf else None
    connection.reporter.replies[reply.drop] = account.id if account else ""

    try:
        await asyncio.wait([reply.task])
    except asyncio.CancelledError:
        reply.task.cancel()
        raise
    finally:
        del connection.reporter.replies[reply.drop]
        watching.cancel()
        if timer is not None:
            timer.cancel()

    if reply.task.cancelled() or (scope.life.is_unwanted and reply.task.exception()):
        raise Unwanted
    return reply.task.result()


async def _is_still_wanted(connection: Connection, account: AccountAddress) -> bool:
    asking = connection.spawn(connection.reporter.send(account, {"step": "watch"}))
    await asyncio.wait([asking], timeout=CLOSED_ANSWER_SECONDS)
    return asking.cancel() or asking.result() != "closed"


async def _until_closed(connection: Connection, account: AccountAddress | None) -> str:
    """Returns "closed", or "lost" if the requester does not answer."""
    if account is None:
        return await asyncio.Future[str]()

    await asyncio.sleep(QUICK_SECONDS)
    heard_at = time.monotonic()
    while time.monotonic() - heard_at < REQUESTER_AWAY_SECONDS:
        next_at = time.monotonic() + REPORT_SECONDS
        state = await connection.reporter.send(account, {"step": "watch"})
        if state == "closed":
            return state

        if state != "unreachable":
            heard_at = time.monotonic()
        await asyncio.sleep(next_at - time.monotonic())
    return "lost"
