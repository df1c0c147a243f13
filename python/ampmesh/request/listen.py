"""The way from nested work up to the callers that listen. client/request/listen.ts has the forms of both directions."""

import asyncio
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress

from ..calls.failover import call_agent
from ..calls.outgoing import OutgoingCalls, Request
from ..define.directory import Replica, list_agents
from ..protocol.origin import LISTEN_SKILL, ListenerAddress
from ..protocol.wire import AmpError, Message
from .pulses import Holders, Pulses, Replying

Listener = Callable[[Message], Replying]
"""Gets a note with a `report` or a `question`, and returns a reply with a `state`."""

SEND_SECONDS = 10


def hold_seconds_of(note: Message) -> float:
    """The time for which a listener holds a question's call. A sender without heartbeats repeats it."""
    return 1800 if note.get("isHeld") else SEND_SECONDS / 2


class RequestListeners:
    """The open listeners of one agent, and its calls to the listeners of other agents."""

    def __init__(self, outgoing: OutgoingCalls) -> None:
        self.connection = outgoing.connection
        self.retrying_count = 0
        """The questions of this agent that wait to be repeated."""
        self._outgoing = outgoing
        # Callers that share an idempotency key share an id.
        self._by_id: dict[str, list[Listener]] = {}
        # By id: the open questions. They are released when a listener comes or goes, so that they find the latest
        # listener.
        self._questions: dict[str, Holders] = {}
        self._pulses = Pulses(self._send_pulse)

    @contextmanager
    def listening(self, id: str, listener: Listener) -> Iterator[None]:
        listeners = self._by_id.setdefault(id, [])
        listeners.append(listener)
        questions = self._questions.setdefault(id, Holders())
        questions.release()
        try:
            yield
        finally:
            listeners.remove(listener)
            questions.release()
            if not listeners:
                del self._by_id[id]
                del self._questions[id]

    async def take(self, note: Message) -> Message:
        if "pulse" in note:
            return await self._pulses.while_heard(str(note["pulse"]), self._take(note))
        return await self._take({**note, "isHeld": False})

    async def _take(self, note: Message) -> Message:
        """All listeners get a report, and the latest one gets a question."""
        listeners = self._by_id.get(note["to"], [])
        payload = {kind: note[kind] for kind in ("report", "question", "isHeld") if note.get(kind)}
        if listeners and "question" in payload:
            latest_listener = listeners[-1]
            return await self._questions[note["to"]].hold(latest_listener(payload))

        reply: Message = {"state": "closed"}
        for listener in [*listeners]:
            reply = await listener(payload)
        return reply

    async def send_up(self, to: ListenerAddress, note: Message) -> Message:
        """Raises no `AmpError`. After the states `open` and `away`, an asker repeats its question."""
        addressed = {**note, "to": to.id}
        if not to.is_lasting:
            return await self._send(to.did, addressed)

        replicas: list[Message] = []
        with suppress(AmpError):
            replicas = await list_agents(self.connection, [to.did])
        sending = [
            asyncio.ensure_future(self._send(replica["did"], addressed)) for replica in replicas if replica["isOnline"]
        ]
        try:
            for replying in asyncio.as_completed(sending):
                if (reply := await replying)["state"] not in ("closed", "away"):
                    return reply
        finally:
            for delivery in sending:
                delivery.cancel()
        # Between two attempts of a durable run, nobody listens.
        return {"state": "away"}

    async def _send(self, did: str, note: Message) -> Message:
        if did == self.connection.did:
            return await self._take(note)
        if not note.get("isHeld"):
            return await self._call(did, note, SEND_SECONDS)

        seconds = hold_seconds_of(note) + SEND_SECONDS
        return await self._pulses.while_answered(did, lambda pulse: self._call(did, {**note, "pulse": pulse}, seconds))

    async def _send_pulse(self, did: str, pulse: str) -> bool:
        reply = await self._call(did, {"to": "", "pulse": pulse}, SEND_SECONDS)
        return bool(reply["state"] != "away")

    async def _call(self, did: str, note: Message, seconds: float) -> Message:
        request = Request(LISTEN_SKILL, note, seconds, {}, waits=False)
        try:
            reply = await call_agent(self._outgoing, Replica(did, "The listener", {}), request)
        except AmpError as error:
            if (kind := error.facts.get("kind")) in ("failed", "denied"):
                return {"state": "failed", "reason": str(error.facts.get("reason"))}
            return {"state": "closed" if kind == "unsupported" else "away"}
        return reply if isinstance(reply, dict) and "state" in reply else {"state": "away"}
