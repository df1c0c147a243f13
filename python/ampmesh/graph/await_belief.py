"""Waits for a belief. `client/define/graph/await-belief.ts` does the same."""

import asyncio
from collections.abc import AsyncIterator, Callable
from contextlib import asynccontextmanager, suppress
from dataclasses import dataclass, field
from typing import Literal
from weakref import WeakKeyDictionary

from ..connection.connection import Connection
from ..protocol.wire import AmpError, Message
from .beliefs import Belief, read_belief

WaitFor = Literal["value", "fact"]
TIMEOUT_SECONDS = 60
LOOK_SECONDS = 5
"""No event comes for a change during a reconnect, or if the node has no room for another subscription."""


@dataclass
class _Watch:
    """The waits of one agent for one predicate, by subject. They share a subscription."""

    changes: dict[str, set[asyncio.Event]] = field(default_factory=dict)
    subscribing: asyncio.Lock = field(default_factory=asyncio.Lock)
    unsubscribe: Callable[[], None] | None = None

    def on_event(self, event: Message) -> None:
        for change in event["changes"]:
            # A change without a subject may concern any subject, so notify all listeners.
            for subject in [change["subject"]] if "subject" in change else self.changes:
                for changed in self.changes.get(subject, ()):
                    changed.set()


_watches: WeakKeyDictionary[Connection, dict[str, _Watch]] = WeakKeyDictionary()


async def await_belief(
    connection: Connection, subject: str, predicate: str, wait_for: WaitFor, seconds: float
) -> Belief:
    belief: Belief | None = None
    try:
        async with asyncio.timeout(seconds), _listening(connection, subject, predicate) as changed:
            while True:
                changed.clear()
                try:
                    belief = await read_belief(connection, subject, predicate)
                except AmpError as error:
                    # A busy node has not answered in time.
                    if error.code != "AMP-1505":
                        raise
                if belief is not None and (wait_for == "value" or belief.status == "fact"):
                    return belief
                with suppress(TimeoutError):
                    await asyncio.wait_for(changed.wait(), LOOK_SECONDS)
    except TimeoutError:
        state = "no value" if belief is None else f"the status {belief.status}"
        late = AmpError("AMP-1505", f'"{predicate}" of "{subject}" still had {state} after {seconds:g} s.')
        late.facts.update(subject=subject, predicate=predicate, status=belief and belief.status)
        raise late from None


@asynccontextmanager
async def _listening(connection: Connection, subject: str, predicate: str) -> AsyncIterator[asyncio.Event]:
    watches = _watches.setdefault(connection, {})
    watch = watches.setdefault(predicate, _Watch())
    changed = asyncio.Event()
    watch.changes.setdefault(subject, set()).add(changed)
    try:
        async with watch.subscribing:
            wanted = {"topic": "graph", "space": "commons", "predicate": predicate, "by": "voices"}
            watch.unsubscribe = watch.unsubscribe or await connection.subscribe(wanted, watch.on_event)
        yield changed
    finally:
        watch.changes[subject].remove(changed)
        if not watch.changes[subject]:
            del watch.changes[subject]
        if not watch.changes:
            del watches[predicate]
            if watch.unsubscribe is not None:
                watch.unsubscribe()
