"""Sends reports to a requester's account. protocol/models/thinking.ts describes them."""

import asyncio
import hashlib
from collections.abc import Awaitable, Callable
from contextlib import suppress

from ..calls.failover import call_agent
from ..calls.outgoing import OutgoingCalls, Request
from ..connection.connection import Connection
from ..define.directory import Replica, list_agents
from ..define.scope import Scope, read_scope
from ..protocol.account import AccountAddress
from ..protocol.grants import Amounts
from ..protocol.wire import THINKING_MARK, AmpError, Message, new_id, remember

THINKING_SKILL = "amp:thinking"
TOTAL_MS = 300_000
REPORT_SECONDS = 5
LEASE_SECONDS = 12
# A bill needs only these steps. Mail has no reply, so an `ask` only says that a thought is open.
STEPS_BY_MAIL = {"ask": "alive", "end": "end", "hired": "hired"}
# The answers of an account whose bill is final.
CLOSED_STATES = ("closed", "late")
# The wait for the node to take a mail.
MAIL_SECONDS = 1
# The closed accounts, and the relays of ended replies, that still answer for leftover work.
ENDED_MAX = 1000

# Learns that a nested thought is open or has ended. Returns whether its reply is cancelled.
ThoughtListener = Callable[[object, bool], bool]


class Granted(str):
    """The state with which an account admits a call that has stated its demand."""

    grant: Amounts

    def __new__(cls, state: str, grant: Amounts) -> "Granted":
        granted = super().__new__(cls, state)
        granted.grant = grant
        return granted


def write_reply(state: str) -> object:
    return {"state": str(state), "grant": state.grant} if isinstance(state, Granted) else state


class Relays:
    """The accounts to which an agent passes on the reports of its replies' nested work.

    So a reply knows when that work thinks. An account keeps its id, because a budget per job counts by that.
    """

    def __init__(self) -> None:
        self.by_id: dict[str, tuple[AccountAddress, set[ThoughtListener]]] = {}

    def add(self, to: AccountAddress, listener: ThoughtListener) -> Callable[[], None]:
        """Returns a function that removes the listener."""
        _, listeners = self.by_id.setdefault(to.id, (to, set()))
        listeners.add(listener)

        if len(self.by_id) > ENDED_MAX:
            self.by_id.pop(next((id for id, (_, own) in self.by_id.items() if not own), ""), None)
        return lambda: listeners.discard(listener)


class Reporter:
    """Each report returns the account's state, "refused" or "unreachable". Work must not fail for a report."""

    def __init__(self, outgoing: OutgoingCalls, answer_own: Callable[[Message], Awaitable[str]]) -> None:
        self.replies: dict[Callable[[], object], str] = {}
        """By the function that ends the wait for a running reply: its account."""
        self.relays = Relays()
        self.lost: dict[str, None] = {}
        """The accounts that this agent has awaited in vain."""
        self._outgoing = outgoing
        self._connection = outgoing.connection
        self._answer_own = answer_own
        self._unreachable: dict[str, None] = {}

    async def send(self, account: AccountAddress, report: Message) -> str:
        deliver = self._deliver_to_heirs if account.heir else self._deliver
        if account.is_limited or report["step"] in ("watch", "wasted"):
            return await deliver(account, report)

        async def deliver_and_note() -> str:
            if (delivery := await deliver(account, report)) == "unreachable":
                remember(self._unreachable, account.id, None)
            else:
                self._unreachable.pop(account.id, None)
            return delivery

        # Without a budget, work that outlives its requester waits for the unreachable account only once.
        is_awaited = (account.is_awaited or account.is_of_reply) and report["step"] == "ask"
        if account.id not in self._unreachable or is_awaited:
            return await deliver_and_note()
        self._connection.spawn(deliver_and_note())
        return "unreachable"

    def note_closed(self, account: str, answer: str) -> None:
        """Call it with the answer to an `ask`. An LLM call of a reply that started now would not be on the bill."""
        for on_closed, own in list(self.replies.items()) if answer in CLOSED_STATES else []:
            if own == account:
                on_closed()

    async def _deliver_to_heirs(self, account: AccountAddress, report: Message) -> str:
        """A durable run takes its account along to another replica. All other replicas answer "closed"."""
        heirs: list[str] = []
        with suppress(AmpError):
            wanted = [str(account.heir)] if str(account.heir).startswith("did:") else None
            listed = await list_agents(self._connection, wanted)
            heirs = [agent["did"] for agent in listed if agent["isOnline"] and heir_of(agent) == account.heir]

        addresses = [AccountAddress(did, account.id) for did in heirs or [account.requester]]
        deliveries: list[str] = []
        for asking in asyncio.as_completed(
            [self._connection.share(self._deliver(address, report)) for address in addresses]
        ):
            deliveries.append(await asking)
            if deliveries[-1] not in ("closed", "unreachable", "refused"):
                return deliveries[-1]
        # Between two attempts of the run, nobody holds the account.
        return "refused" if set(deliveries) == {"refused"} else "unreachable"

    async def _deliver(self, account: AccountAddress, report: Message) -> str:
        value = {**report, "account": account.id}
        if account.requester == self._connection.did and asyncio.get_running_loop() is self._connection.loop:
            return await self._answer_own(value)

        seconds = LEASE_SECONDS if report["step"] == "watch" else REPORT_SECONDS
        request = Request(THINKING_SKILL, value, seconds, {}, is_idempotent=True, waits=False)
        try:
            state = await call_agent(self._outgoing, Replica(account.requester, "The requester", {}), request)
        except AmpError as error:
            await self._mail(account, value)
            is_there = error.facts.get("kind") in ("unsupported", "denied", "stopping", "no-skill")
            return "refused" if is_there else "unreachable"
        return Granted(state["state"], state["grant"]) if isinstance(state, dict) else str(state)

    async def _mail(self, account: AccountAddress, report: Message) -> None:
        """Mail passes where calls do not, and outlasts a partition, as the handler's result does."""
        if (step := STEPS_BY_MAIL.get(report["step"])) is None:
            return

        connection = self._connection
        head = {"to": account.requester, "task": account.id, "fencing": 0, "ttlMs": TOTAL_MS}
        sending = connection.send(type="progress", ext={THINKING_MARK: {**report, "step": step}}, **head)
        # An agent that cannot send mail cannot send its result either, and gets that error.
        await asyncio.wait([connection.share(sending)], timeout=MAIL_SECONDS)


def heir_of(listed: Message) -> str:
    """What an agent's replicas have in common, in characters that the text form of terms allows."""
    return str(listed.get("identity") or hashlib.sha256(listed["name"].encode()).hexdigest()[:24])


async def report_unknown(connection: Connection, scope: Scope | None = None) -> None:
    """Reports that the spending of the running handler's agent is unknown. Any thread can call it."""
    scope = scope or read_scope()
    if scope is not None and not scope.life.is_usage_unknown:
        scope.life.is_usage_unknown = True
        await report_lost(connection, scope.terms.account, connection.name)


async def report_lost(connection: Connection, account: AccountAddress | None, name: str) -> None:
    """Tells the account that reports of this agent, or of its nested work, may be missing."""
    if account:
        report = {"step": "end", "thought": new_id(), "name": name, "isUnknown": True}
        sending = asyncio.run_coroutine_threadsafe(connection.reporter.send(account, report), connection.loop)
        await asyncio.shield(asyncio.wrap_future(sending))


async def report_hired(connection: Connection, request: Request, names: list[str]) -> None:
    """Lists these workers as unknown, unless they report."""
    if account := request.terms.account:
        await asyncio.gather(*(connection.reporter.send(account, {"step": "hired", "name": name}) for name in names))
