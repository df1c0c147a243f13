"""Opens an agent's accounts, and receives their reports. In a durable run, an account lasts through crashes."""

import asyncio
import math
from collections.abc import AsyncIterator, Mapping
from contextlib import asynccontextmanager
from dataclasses import replace
from functools import partial
from typing import Any

from ..calls.outgoing import OutgoingCalls
from ..define.directory import list_agents
from ..define.enter_scope import require_owner
from ..define.journal.inner_records import InnerRecords
from ..define.keyed.texts import derive_id
from ..define.scope import read_scope
from ..define.tracing.own_consent import read_consent
from ..define.tracing.span import find_parent
from ..protocol.account import AccountAddress
from ..protocol.grants import SIZE_KINDS
from ..protocol.wire import THINKING_MARK, Message
from .account import Account, AccountEnd
from .account_lease import AccountLease
from .reports import ENDED_MAX, Reporter, heir_of
from .thinking import KINDS

# Release 0.13.0 has recorded the spending among the run's own records, at each such share of the budget.
SHARE_COUNT = 50
# The time for a cancellation to reach a thinker before the answer does.
OVERTAKE_SECONDS = 1


class Accounts:
    def __init__(self, outgoing: OutgoingCalls) -> None:
        self._connection = outgoing.connection
        self._open: dict[str, Account] = {}
        self._closed: dict[str, Account] = {}
        """The closed accounts that still answer for leftover work, the oldest first."""
        self._connection.reporter = Reporter(outgoing, self.answer)
        self._connection.listeners.add(self._on_mail)

    @asynccontextmanager
    async def open(
        self,
        budget: Mapping[str, Any] | None = None,
        records: InnerRecords | None = None,
        outer: AccountAddress | None = None,
    ) -> AsyncIterator[Account]:
        """With the `records` of a durable step, it continues the account of earlier attempts."""
        require_owner(self._connection.workload.scopes)
        scope = read_scope()
        traceparent = find_parent(scope.traceparent if scope else None)
        outer = outer or (scope.terms.account if scope else None)
        account = Account(self._connection, budget or {}, traceparent, outer)
        account.consent = read_consent()
        if records is not None:
            await _make_lasting(account, budget or {}, records)

        ids = list(filter(None, [account.id, account.lasting_id]))
        self._open.update(dict.fromkeys(ids, account))
        end: AccountEnd = "closed"
        try:
            yield account
        except asyncio.CancelledError:
            end = "moved" if records is not None and records.journal.will_resume else "left"
            raise
        finally:
            self._remove(ids, account, end)
            last_reports = account.close(end)
            if last_reports and end == "closed":
                await asyncio.wait(last_reports)

    def add(self, account: Account) -> None:
        self._open[account.id] = account

    def remove(self, account: Account) -> None:
        """A lease ends with its account, so this admits no leftover work."""
        del self._open[account.id]

    def _remove(self, ids: list[str], account: Account, end: AccountEnd) -> None:
        # A budget goes on limiting leftover work, and the replies of a cancelled request ask why it has ended.
        keeps_answering = end == "left" or (end == "closed" and account.address.is_limited)
        for id in ids:
            if self._open.get(id) is account:
                del self._open[id]
            if keeps_answering:
                self._closed[id] = account
        while len(self._closed) > ENDED_MAX:
            del self._closed[next(iter(self._closed))]

    async def find_lasting_address(self, account: Account, records: InnerRecords | None = None) -> AccountAddress:
        """For a call with a key, which continues when its requester moves.

        With `records`, the bill says if the run has moved to another agent. A resumed coalition always says so.
        """
        if account.lasting_id is None:
            return account.address

        listed = await list_agents(self._connection, [self._connection.did])
        heir = heir_of(listed[0] if listed else {"name": self._connection.name})
        if records is not None and await _has_changed_agent(records, heir):
            account.unreported.add(self._connection.name)
        return replace(account.address, id=account.lasting_id, heir=heir)

    async def answer(self, report: Message) -> str:
        """A report goes to one of this agent's accounts, or on to the requester of one of its replies."""
        id = report["account"]
        thought = report.get("thought")
        step = report["step"]
        reporter = self._connection.reporter
        to, known = reporter.relays.by_id.get(id, (None, set()))
        listeners = list(known) if thought else []

        def notify() -> list[bool]:
            return [listener(thought, step != "end") for listener in listeners]

        notify()
        if to is not None and to.requester != self._connection.did:
            state = await reporter.send(to, report)
        else:
            account = self._open.get(id) or self._closed.get(id)
            state = await account.answer(report) if account else "closed"
        if step != "ask":
            return state

        # The answer may show that the reply is no longer wanted, which cancels the work that asks.
        reporter.note_closed(id, state)
        if any(notify()):
            await asyncio.sleep(OVERTAKE_SECONDS)
        return state

    def _on_mail(self, message: Message) -> None:
        if message["type"] == "progress" and isinstance(report := message.get("ext", {}).get(THINKING_MARK), dict):
            self._connection.spawn(self.answer(report))


async def _has_changed_agent(records: InnerRecords, heir: str) -> bool:
    """The calls of an earlier attempt report to that agent's replicas, and to no other agent with its state."""
    first = await records.read("heir", records.retry)
    if first is None:
        await records.write(heir, "heir", records.retry)
    return first is not None and first != heir


async def _make_lasting(account: Account, budget: Mapping[str, Any], records: InnerRecords) -> None:
    """A retry begins with the whole budget."""
    attempt = records.journal.attempt
    account.lasting_id = derive_id(records.step.id, "account", records.retry)
    lease = AccountLease(partial(attempt.lease, account.lasting_id), budget, records.journal.connection.spawn)
    account.keep_in(lease)
    if attempt.fenced["fencing"] == 1:
        return

    if (leased := await lease.adopt()) is not None:
        return account.resume(leased)

    recorded = [await records.read("spent", records.retry, share) for share in range(SHARE_COUNT + 1)]
    if any(recorded):
        # After the last record, up to one share was spent, and then one more call.
        spent = {kind: max(record[kind] for record in recorded if record) for kind in KINDS}
        lease.forfeit(_estimate_call(spent))
        spent["calls"] += max(0, math.ceil(budget.get("calls", 0) / SHARE_COUNT) - 1)
        lease.forfeit({kind: budget.get(kind, 0) / SHARE_COUNT for kind in SIZE_KINDS})
        account.resume(spent)


def _estimate_call(spent: Mapping[str, float]) -> dict[str, float]:
    """A record counts the call that it admits, without its size.

    If the record has no size at all, later calls supply the size.
    """
    if spent["tokens"] == 0:
        return {"calls": 1}
    return {kind: spent[kind] / max(1, spent["calls"] - 1) for kind in SIZE_KINDS}
