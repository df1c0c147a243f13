"""Runs each event on one replica of an agent with `run_once`, while the others keep it until it is confirmed.

client/define/events/shared-events.ts explains the rules and the limits.
"""

import asyncio
import itertools
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from typing import Any

from ..calls.failover import call_replicas, failure_of
from ..calls.outgoing import OutgoingCalls, Request
from ..connection.instances import choose_instance, is_own_turn, read_instances
from ..protocol.wire import AmpError, Message, now_ms
from .directory import Replica
from .keyed.texts import warn_once

EVENTS_SKILL = "amp:events"
REVIEW_SECONDS = 2
LATE_MS = 10_000
REPLY_SECONDS = 5
BATCH_MAX = 200
EVENTS_MAX = 20_000


@dataclass(eq=False)
class SharedEvent:
    key: str
    """Names the handler and the event, in the same way on all replicas."""
    at: float
    """Orders the events with one key, such as the deposits of a trace.

    Handling an event also covers the earlier events.
    """
    run: Callable[[], Awaitable[None]]
    kept_at: float = field(default_factory=lambda: time.monotonic())


class SharedEvents:
    def __init__(self, outgoing: OutgoingCalls) -> None:
        self._outgoing = outgoing
        self._connection = outgoing.connection
        self._kept: dict[str, SharedEvent] = {}
        self._running: set[SharedEvent] = set()
        self._done: dict[str, float] = {}
        self._others_know: dict[str, float] = {}
        """By key: the latest event that another replica has done or asked about."""
        self._unconfirmed: list[Message] = []
        self._confirming = asyncio.Lock()
        self._reviewing: asyncio.Task[None] | None = None

    async def take(self, turn: str, event: SharedEvent, sent_at: int | None) -> None:
        """Runs the event if it is this replica's turn, and otherwise keeps it. `turn` chooses the replica."""
        # A replica that has asked about the event may have taken it over since. So may any, if this one was frozen.
        is_own = await is_own_turn(self._connection, turn) and self._others_know.get(event.key, -1) < event.at
        is_late = sent_at is not None and now_ms() - sent_at > LATE_MS
        if is_own and not (is_late and len(await read_instances(self._connection)) > 1):
            return await self._run(event)
        if self._done.get(event.key, -1) >= event.at:
            return

        self._kept[event.key] = event
        if len(self._kept) > EVENTS_MAX:
            del self._kept[next(iter(self._kept))]
            name = self._connection.name
            warn_once(f"{name} keeps only {EVENTS_MAX} events for other replicas, so their failure would lose some.")
        if self._reviewing is None or self._reviewing.done():
            self._reviewing = self._connection.spawn(self._keep_reviewing())

    async def answer(self, sender: str, request: Message) -> list[str]:
        if all(instance["did"] != sender for instance in await read_instances(self._connection)):
            raise PermissionError("only its replicas may ask that")

        done = request.get("done", [])
        asked = request.get("asked", [])
        for event in done:
            self._note_done(event["key"], event["at"])
        stages = [self._stage_of(shared["key"], shared["at"]) for shared in asked]
        for event in done + asked:
            _remember(self._others_know, event["key"], event["at"])
        return stages

    async def _run(self, event: SharedEvent) -> None:
        self._running.add(event)
        try:
            await event.run()
        except Exception:
            # A handler that has failed has had its turn too. Only a cancelled one leaves the event unconfirmed.
            await self._confirm(event)
            raise
        else:
            await self._confirm(event)
        finally:
            self._running.discard(event)

    async def _confirm(self, event: SharedEvent) -> None:
        """Events that end during one confirmation share the next. A replica that misses it asks."""
        self._note_done(event.key, event.at)
        self._unconfirmed.append({"key": event.key, "at": event.at})

        async with self._confirming:
            done = self._unconfirmed[:BATCH_MAX]
            self._unconfirmed = self._unconfirmed[BATCH_MAX:]
            with suppress(AmpError):
                others = await self._list_others() if done else []
                await asyncio.gather(*(self._send(did, {"done": done}) for did in others), return_exceptions=True)

    def _note_done(self, key: str, at: float) -> None:
        _remember(self._done, key, at)
        if key in self._kept and self._kept[key].at <= at:
            del self._kept[key]

    async def _keep_reviewing(self) -> None:
        while self._kept:
            await asyncio.sleep(REVIEW_SECONDS)
            due = [event for event in self._kept.values() if time.monotonic() - event.kept_at >= REVIEW_SECONDS]
            # A replica that does not answer may still run the events. That replica is asked again until it counts as
            # offline.
            with suppress(AmpError):
                for start in range(0, len(due), BATCH_MAX):
                    await self._review(due[start : start + BATCH_MAX])

    async def _review(self, events: Sequence[SharedEvent]) -> None:
        """If no replica runs an event or has finished it, the replicas that keep the event choose its runner."""
        asked = [{"key": shared.key, "at": shared.at} for shared in events]
        others = await self._list_others()
        replies = await asyncio.gather(*(self._ask(did, asked) for did in others))
        if self._connection.workload.draining.is_set():
            return self._kept.clear()

        for index, event in enumerate(events):
            stages = [reply[index] for reply in replies]
            if "done" in stages:
                self._note_done(event.key, event.at)
            if self._kept.get(event.key) is not event or "running" in stages:
                continue

            keepers = [self._connection.did, *itertools.compress(others, (stage == "kept" for stage in stages))]
            if choose_instance(event.key, keepers) == self._connection.did:
                self._running.add(self._kept.pop(event.key))
                self._connection.spawn(self._take_over(event))

    async def _take_over(self, event: SharedEvent) -> None:
        async with self._connection.workload.hold():
            await self._run(event)

    async def _ask(self, did: str, asked: list[Message]) -> list[str]:
        try:
            return list(await self._send(did, {"asked": asked}))
        except AmpError as error:
            # A version without `run_once` handles events without confirming them.
            if error.facts.get("kind") in ("unsupported", "no-skill"):
                return ["done"] * len(asked)
            raise

    def _stage_of(self, key: str, at: float) -> str:
        if self._done.get(key, -1) >= at:
            return "done"
        if any(event.key == key and event.at >= at for event in self._running):
            return "running"
        return "kept" if key in self._kept and self._kept[key].at >= at else "unknown"

    async def _list_others(self) -> list[str]:
        instances = await read_instances(self._connection)
        return [
            instance["did"]
            for instance in instances
            if instance["isOnline"] and instance["did"] != self._connection.did
        ]

    async def _send(self, did: str, value: Message) -> Any:
        request = Request(EVENTS_SKILL, value, REPLY_SECONDS, {}, is_idempotent=True, waits=False)

        async def list_replicas(is_retry: bool) -> list[Replica]:
            return [Replica(did, did, {})]

        async def refuse_mail(*_: object) -> Any:
            raise failure_of(did, EVENTS_SKILL, {"kind": "unsupported", "message": "it takes only mail"})

        _, reply = await call_replicas(
            self._connection, self._outgoing, request, list_replicas, refuse_mail, lambda *_: None
        )
        return reply


def _remember(latest: dict[str, float], key: str, at: float) -> None:
    latest[key] = max(at, latest.pop(key, at))
    if len(latest) > EVENTS_MAX:
        del latest[next(iter(latest))]
