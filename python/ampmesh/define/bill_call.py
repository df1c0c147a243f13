"""Gives a call with a `budget` or `on_usage` an account of its own, as client/define/calling/bill-call.ts does."""

import asyncio
from collections.abc import Awaitable, Callable, Mapping
from contextlib import suppress
from dataclasses import asdict, replace
from typing import Any

from ..calls.outgoing import Request, start_span
from ..protocol.wire import AmpError, Message
from ..thinking.account import Usage
from ..thinking.accounts import Accounts
from .journal.inner_records import open_inner_records
from .journal.journal import read_journal
from .keyed.live import notify

# A listener also runs after a cancellation, for example to store the bill. It gets this long to end.
GRACE_SECONDS = 1


class CallBill:
    def __init__(self, accounts: Accounts, name: str, budget: Mapping[str, Any] | None) -> None:
        self._accounts = accounts
        self._name = name
        self._budget = budget
        self._usage: Usage | None = None

    async def route(self, request: Request, has_key: bool, route: Callable[[Request], Awaitable[Message]]) -> Message:
        """Makes the call on the account. A durable run records the bill with the outcome."""
        journal = read_journal()
        records = open_inner_records(journal) if journal else None
        account = None

        try:
            async with self._accounts.open(self._budget, records, request.terms.account) as account:
                # The keepers hold a call with a key. Any other call has ended with its attempt, at an unknown cost.
                if journal and not has_key and journal.attempt.claimed["fencing"] > 1:
                    account.unreported.add(self._name)
                address = account.address
                if has_key:
                    address = await self._accounts.find_lasting_address(account, records)
                terms = replace(request.terms, account=address)
                output = await route(
                    replace(request, terms=terms, traceparent=request.traceparent or start_span(None)[0])
                )
        except AmpError as error:
            error.facts["usage"] = asdict(account and account.usage or Usage(0, 0, 0, []))
            if account is not None and account.has_refused and account.is_used_up:
                error.facts["isOwnBudget"] = True
            raise
        finally:
            self._usage = account and account.usage or Usage(0, 0, 0, [])
            # The call goes on, and the next attempt gets the whole bill.
            if has_key and journal and journal.will_resume:
                self._usage = replace(self._usage, unknown=sorted({*self._usage.unknown, self._name}))
        return {**output, "usage": asdict(self._usage)}

    async def report(self, sending: Awaitable[Message], on_usage: Callable[[Usage], object] | None) -> Message:
        """Passes the bill to `on_usage`, also if the call fails or is replayed."""
        recorded = None
        seconds_max = None
        try:
            output = await sending
            recorded = output.get("usage")
            return output
        except AmpError as error:
            recorded = error.facts.get("usage")
            raise
        except asyncio.CancelledError:
            seconds_max = GRACE_SECONDS
            raise
        finally:
            if on_usage is not None:
                replayed = Usage(**recorded) if recorded else Usage(0, 0, 0, [self._name])
                notifying = notify(on_usage, self._usage or replayed)
                if seconds_max is None:
                    await notifying
                else:
                    with suppress(asyncio.TimeoutError):
                        await asyncio.wait_for(notifying, seconds_max)
