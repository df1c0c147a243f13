"""The space of one round of a vote, for voters that need an invitation. See client/define/votes/vote-space.ts."""

import asyncio
from collections.abc import Callable
from contextlib import suppress
from dataclasses import dataclass, field

from ..connection.connection import Connection
from ..connection.liveness import Liveness, watch_after
from ..protocol.wire import THINKING_MARK, AmpError, Message, new_id

NO_ANSWER = "no-answer"

INVITATION_SECONDS = 3
SECONDS_PER_VOTER = 0.02


@dataclass(eq=False)
class VoteSpace:
    connection: Connection
    absent: dict[str, str]
    """The invited agents that have not joined, with their reasons."""
    id: str = field(default_factory=new_id)
    unmetered: set[str] = field(default_factory=set)
    """The voters that may not report their LLM calls."""
    _changed: asyncio.Event = field(default_factory=asyncio.Event)

    def list_silent(self) -> list[str]:
        return [did for did, reason in self.absent.items() if reason == NO_ANSWER]

    async def invite(self, invitation: Message) -> None:
        invited = [*self.absent]
        self.connection.listeners.add(self._on_message)
        for did in invited:
            await self.connection.send(type="invite", to=did, space=self.id, **invitation)

        await self.await_replies(INVITATION_SECONDS + SECONDS_PER_VOTER * len(invited))

    async def await_replies(self, seconds: float, suffices: Callable[[], bool] = lambda: False) -> None:
        """Waits until the replies suffice, the other voters' machines are lost, or the time is over."""
        verdicts: dict[str, str] = {}

        def on_liveness(event: Liveness) -> None:
            verdicts[event.agent] = event.verdict
            self._changed.set()

        async def wait() -> None:
            while not suffices() and any(verdicts.get(did) != "lost" for did in self.list_silent()):
                self._changed.clear()
                await self._changed.wait()

        unwatch = watch_after(self.connection, self.list_silent(), on_liveness)
        try:
            with suppress(asyncio.TimeoutError):
                await asyncio.wait_for(wait(), seconds)
        finally:
            unwatch()

    def leave(self) -> asyncio.Task[None]:
        """The task ends when the space is dissolved."""
        if self._on_message in self.connection.listeners:
            self.connection.listeners.remove(self._on_message)
        return self.connection.spawn(self._dissolve())

    async def _dissolve(self) -> None:
        try:
            await self.connection.send(type="dissolve", space=self.id, reason="the vote is over")
        except AmpError as error:
            was_never_opened = error.code == "AMP-1402"
            if not was_never_opened:
                raise

    def _on_message(self, message: Message) -> None:
        if message.get("space") != self.id or message.get("from") not in self.absent:
            return

        if message["type"] == "accept":
            del self.absent[message["from"]]
            if message.get("ext", {}).get(THINKING_MARK) is not True:
                self.unmetered.add(message["from"])
        elif message["type"] == "refuse":
            self.absent[message["from"]] = message["reason"]
        self._changed.set()
