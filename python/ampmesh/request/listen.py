"""The way from nested work up to the callers that listen. client/request/listen.ts has the forms of both directions."""

import asyncio
from collections.abc import Awaitable, Callable, Iterator
from contextlib import contextmanager, suppress

from ..calls.failover import call_agent
from ..calls.outgoing import OutgoingCalls, Request
from ..define.directory import Replica, list_agents
from ..protocol.origin import LISTEN_SKILL, ListenerAddress
from ..protocol.wire import AmpError, Message

Listener = Callable[[Message], Awaitable[Message]]
"""Gets a note with a `report` or a `question`, and returns a reply with a `state`."""

# A listener holds a question's call for half of this time.
SEND_SECONDS = 10


class RequestListeners:
    """The open listeners of one agent, and its calls to those of others."""

    def __init__(self, outgoing: OutgoingCalls) -> None:
        self.connection = outgoing.connection
        self._outgoing = outgoing
        # Callers that share an idempotency key share an id.
        self._by_id: dict[str, list[Listener]] = {}

    @contextmanager
    def listening(self, id: str, listener: Listener) -> Iterator[None]:
        same = self._by_id.setdefault(id, [])
        same.append(listener)
        try:
            yield
        finally:
            same.remove(listener)
            if not same:
                del self._by_id[id]

    async def take(self, note: Message) -> Message:
        """All listeners get a report, and the latest one gets a question."""
        same = self._by_id.get(note["to"], [])
        own = {kind: note[kind] for kind in ("report", "question") if note.get(kind)}

        reply: Message = {"state": "closed"}
        for listener in same[-1:] if "question" in own else [*same]:
            reply = await listener(own)
        return reply

    async def send_up(self, to: ListenerAddress, note: Message) -> Message:
        """Raises no `AmpError`. After the states `open` and `away`, an asker repeats its question."""
        addressed = {**note, "to": to.id}
        if not to.is_lasting:
            return await self._send(to.did, addressed)

        replicas: list[Message] = []
        with suppress(AmpError):
            replicas = await list_agents(self.connection, [to.did])
        sending = [asyncio.ensure_future(self._send(one["did"], addressed)) for one in replicas if one["isOnline"]]
        try:
            for replying in asyncio.as_completed(sending):
                if (reply := await replying)["state"] not in ("closed", "away"):
                    return reply
        finally:
            for one in sending:
                one.cancel()
        # Between two attempts of a durable run, nobody listens.
        return {"state": "away"}

    async def _send(self, did: str, note: Message) -> Message:
        if did == self.connection.did:
            return await self.take(note)

        request = Request(LISTEN_SKILL, note, SEND_SECONDS, {}, waits=False)
        try:
            reply = await call_agent(self._outgoing, Replica(did, "The listener", {}), request)
        except AmpError as error:
            if (kind := error.facts.get("kind")) in ("failed", "denied"):
                return {"state": "failed", "reason": str(error.facts.get("reason"))}
            return {"state": "closed" if kind == "unsupported" else "away"}
        return reply if isinstance(reply, dict) and "state" in reply else {"state": "away"}
