"""Tells a requester that a handler waits for an LLM. protocol/models/thinking.ts describes the reports."""

import asyncio
import time
from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import dataclass, replace

from ..calls.outgoing import OutgoingCalls
from ..define.keyed.texts import warn_once
from ..define.lending import freeing_place
from ..define.scope import read_scope, waiting_in_scope
from ..protocol.account import AccountAddress
from ..protocol.grants import Amounts
from ..protocol.wire import AmpError, Message, new_id, remember
from .reports import CLOSED_STATES, REPORT_SECONDS, TOTAL_MS, Granted

KINDS = ("calls", "tokens", "cost")
USED_UP_REASON = "The request's budget is used up"
# No event tells that a budget can be asked again.
RETRY_SECONDS = 2
# The time in which a durable run continues on another replica after a crash.
MOVE_SECONDS = 20


@dataclass
class Thought:
    """One wait for an LLM, with its retries."""

    outgoing: OutgoingCalls
    account: AccountAddress | None

    def __post_init__(self) -> None:
        self.is_unknown = False
        self._is_calling = False
        self._is_short = False
        self._demand: Amounts | None = None
        self._unstated: set[str] = set()
        self._id = self.account and new_id()
        self._spent: dict[str, float] = dict.fromkeys(KINDS, 0)

    async def report(self, step: str, outage: str | None = None) -> str:
        if self.account is None:
            return "open"

        state: Message = {"thought": self._id, "name": self.outgoing.connection.name, "spent": dict(self._spent)}
        if self._unstated:
            state["unstated"] = sorted(self._unstated)
        if step == "ask" and self._demand and self.account.is_limited:
            state["demand"] = self._demand
        if outage:
            state["outage"] = outage
        if self._is_short:
            state["isShort"] = True
        flags = {"isUnknown": self.is_unknown, "isLimited": self.account.is_limited, "isCalling": self._is_calling}
        account = replace(self.account, is_awaited=self._is_awaited)
        return await self.outgoing.connection.reporter.send(account, {**state, **flags, "step": step})

    async def _ask(self) -> str:
        """Asks again for as long as running calls hold the budget."""
        while (state := await self.report("ask")) == "held":
            pass
        return state

    @property
    def _is_awaited(self) -> bool:
        account = self.account
        return account is not None and account.is_awaited and account.id not in self.outgoing.connection.reporter.lost

    async def _await_move(self, account: AccountAddress) -> str:
        """Work that outlives its account waits for it once."""
        ends_at = time.monotonic() + MOVE_SECONDS
        while self._is_awaited and time.monotonic() < ends_at:
            await asyncio.sleep(RETRY_SECONDS)
            if (state := await self._ask()) != "unreachable":
                return state

        remember(self.outgoing.connection.reporter.lost, account.id, None)
        return "unreachable"

    async def admit(self, demand: Amounts | None = None) -> Amounts | None:
        """Call it before each LLM call. With a `demand`, it returns the grant of a requester that has a budget.

        Raises AMP-2102 if that budget is used up or cannot be asked, or if a reply's request has ended.
        """
        if self.account is None:
            return None

        self._demand = demand
        unanswered = ("wait", "unreachable") if self.account.needs_answer else ("wait",)
        state = await self._ask()
        ends_at = time.monotonic() + TOTAL_MS / 1000
        if state == "unreachable" and self._is_awaited:
            async with freeing_place():
                state = await self._await_move(self.account)
        if state in unanswered:
            # The parts of a crashed requester must not hold the places that its next attempt needs.
            async with freeing_place():
                while state in unanswered and time.monotonic() < ends_at:
                    await asyncio.sleep(RETRY_SECONDS)
                    state = await self._ask()

        self.outgoing.connection.reporter.note_closed(self.account.id, state)
        # This raises if that has cancelled the reply.
        read_scope()
        if self.account.is_of_reply and state in (*unanswered, *CLOSED_STATES):
            raise _unanswered("The requester no longer waits.")
        if state in unanswered or (state == "closed" and self.account.is_limited):
            raise _unanswered("The requester's budget can no longer be asked.")
        if state == "used-up":
            raise _used_up()

        self._is_calling = True
        if state == "refused":
            name = self.outgoing.connection.name
            warn_once(f"A requester takes no calls from {name}, so it neither awaits nor limits its LLM calls.")
        return state.grant if isinstance(state, Granted) else None

    def fall_short(self) -> AmpError:
        """Notes that the admitted call did not fit into a grant that was less than its demand."""
        self._is_short = True
        return _used_up()

    def withdraw(self, cause: Message | None) -> None:
        """Takes back an admitted call that the provider has refused."""
        self._is_calling = False
        outage = (
            cause.get("reason", "A model's server is unavailable.") if cause and cause["fault"] == "service" else None
        )
        self.outgoing.connection.spawn(self.report("failed", outage))

    def spend(self, used: Message, is_partial: bool = False, unstated: Sequence[str] = ()) -> None:
        """`unstated` is what a hosted model has left unknown. A budget of such a kind admits no further call."""
        self._spent = {kind: self._spent[kind] + used.get(kind, 0) for kind in KINDS}
        self.is_unknown |= "tokens" not in used or is_partial or bool(unstated)
        self._unstated.update(unstated)
        self._is_calling = False


def _unanswered(reason: str) -> AmpError:
    return AmpError("AMP-2102", reason, {"isOfCoalition": True, "origin": "nested", "cause": {"fault": "mesh"}})


def _used_up() -> AmpError:
    return AmpError(
        "AMP-2102", f"{USED_UP_REASON}.", {"isOfCoalition": True, "origin": "budget", "cause": {"fault": "account"}}
    )


@asynccontextmanager
async def thinking(outgoing: OutgoingCalls, account: AccountAddress | None) -> AsyncIterator[Thought]:
    """The block's usage reaches the requester before the handler's result does."""
    thought = Thought(outgoing, account)
    spawn = outgoing.connection.spawn

    async def report_regularly() -> None:
        while account is not None:
            await asyncio.sleep(REPORT_SECONDS)
            spawn(thought.report("alive"))

    reporting = spawn(report_regularly())
    try:
        with waiting_in_scope(is_costly=True):
            yield thought
    except asyncio.CancelledError:
        thought.is_unknown = True
        spawn(thought.report("end"))
        raise
    except Exception:
        await thought.report("end")
        raise
    finally:
        reporting.cancel()
    await thought.report("end")
