"""Sends a call with its user and its listener. A default timeout waits while a question below it is open."""

import asyncio
import math
import time
from collections.abc import Awaitable, Callable
from dataclasses import replace
from typing import TYPE_CHECKING

from ..calls.outgoing import Request, start_span
from ..connection.connection import Connection
from ..define.journal.journal import read_journal, read_step
from ..define.keyed.texts import derive_id
from ..protocol.origin import RUN_ID_LENGTH, Origin
from ..protocol.wire import AmpError, Message, new_id
from .open_listener import open_listener
from .users import add_user

if TYPE_CHECKING:
    from ..define.calling import CallOptions

Route = Callable[[Request, "CallOptions"], Awaitable[Message]]


async def route_for_request(connection: Connection, request: Request, options: "CallOptions", route: Route) -> Message:
    origin = await add_user(connection, options.origin or Origin(), options.user)
    if options.is_submitted:
        # Nobody waits for a submitted call.
        origin = replace(origin, listener=None)

    journal = read_journal()
    step = read_step() if journal else None

    async def send(own: Origin, given: "CallOptions") -> Message:
        if own.listener is not None:
            own = replace(own, listener=replace(own.listener, call=(step.id if step else new_id())[-RUN_ID_LENGTH:]))
        terms = replace(request.terms, origin=own)
        traceparent = request.traceparent or start_span(None)[0]
        return await route(replace(request, terms=terms, traceparent=traceparent), replace(given, origin=own))

    # Questions pass through each caller that a crash would end, so that they end with it.
    survives_crash = options.key is not None and journal is not None and journal.writer.is_durable
    if not options.is_listening and (survives_crash or not origin.takes_questions):
        return await send(origin, options)

    lasting_id = step.id if step and options.key is not None else None
    if options.key is not None and options.idempotency_key:
        user = origin.user_pass.user if origin.user_pass else ""
        lasting_id = derive_id(request.skill, user, options.key, options.idempotency_key)

    clock = _QuietClock(request.skill, options.default_timeout)

    def on_waiting(approvals: list[Message]) -> object:
        """Once a call has been suspended, only the keepers know its deadline."""
        clock.stop()
        return options.on_waiting and options.on_waiting(approvals)

    async with open_listener(connection.request_listeners, options, origin, lasting_id, clock.restart) as own:
        if not own.takes_questions or options.timeout is not None or options.delay:
            return await send(own, options)
        return await clock.limit(send(own, replace(options, on_waiting=on_waiting)))


class _QuietClock:
    """The usual timeout. The worker gets an hour instead, and this one begins again with each question."""

    def __init__(self, skill: str, seconds: float) -> None:
        self._skill = skill
        self._seconds = seconds
        self._ends_at = time.monotonic() + seconds

    def restart(self) -> None:
        self._ends_at = time.monotonic() + self._seconds

    def stop(self) -> None:
        self._seconds = math.inf
        self.restart()

    async def limit(self, work: Awaitable[Message]) -> Message:
        working = asyncio.ensure_future(work)
        try:
            while not working.done() and (left := round(self._ends_at - time.monotonic(), 3)) > 0:
                await asyncio.wait([working], timeout=left if left < math.inf else None)
        finally:
            if is_cut := working.cancel():
                # Nobody awaits the task now. Retrieve its exception, so that asyncio does not log it.
                working.add_done_callback(lambda ended: ended.cancelled() or ended.exception())
                await asyncio.wait([working])

        if is_cut:
            what = f"{self._skill} neither finished nor asked a question within {self._seconds:g} s. Raise `timeout`."
            raise AmpError("AMP-1505", what, {"outcome": "unknown", "kind": "deadline"})
        return working.result()
