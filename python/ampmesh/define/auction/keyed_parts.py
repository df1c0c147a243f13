"""Runs the parts with a key, as client/define/auction/keyed-parts.ts does.

The auction only chooses the winner. The keepers then hold the call, and move it among that winner's replicas. If none
is left, a further auction looks for another agent, which starts afresh.
"""

import asyncio
import time
from collections.abc import Awaitable, Callable, Sequence
from contextlib import suppress
from dataclasses import dataclass, replace
from typing import Any

from ...calls.outgoing import Request
from ...connection.liveness import LOST_SECONDS
from ...protocol.auction.machine import OpenPart
from ...protocol.wire import AmpError
from ...thinking.accounts import Accounts
from ..directory import Replica, list_agents, list_known_replicas
from ..keyed.keyed import KeyedCall, KeyOptions
from ..keyed.texts import derive_id, without_none
from ..rate_work import find_author
from ..scope import Scope, in_scope
from .links import Auction
from .part_records import KeyedAward, PartRecords

# No event tells that an identity has lost its last instance.
CHECK_SECONDS = 2

HoldAuction = Callable[[OpenPart, Sequence[Replica]], Awaitable[object]]


@dataclass(frozen=True)
class KeyedOutput:
    name: str
    value: Any
    award: KeyedAward
    """The one under which the part has ended."""


@dataclass(frozen=True)
class _OpenCall:
    award: KeyedAward
    calling: asyncio.Task[None]
    result: asyncio.Future[KeyedOutput]


class KeyedParts:
    def __init__(
        self, auction: Auction, accounts: Accounts, records: PartRecords, held: tuple[str, ...], hold: HoldAuction
    ) -> None:
        self.repeats: dict[str, str] = {}
        """By part: why it may have run twice."""
        self._auction = auction
        self._accounts = accounts
        self._records = records
        self._held = held
        self._hold_auction = hold
        self._calls: dict[str, _OpenCall] = {}
        self._tasks: list[asyncio.Task[None]] = []

    async def award(self, part: OpenPart, worker: Replica) -> KeyedOutput:
        """Gives the part to a winner. Returns when it has ended, there or at an agent that has replaced this one."""
        earlier = self._calls.get(part.key)
        winner = identify_winner(worker)
        if earlier is not None:
            # A call whose result is on its way must not be replaced.
            if earlier.award.winner == winner or not await asyncio.create_task(self._is_open(part, earlier.award)):
                return await asyncio.shield(earlier.result)

        award = KeyedAward(
            earlier.award.number + 1 if earlier else 1, winner, worker.name, find_author(worker).get("version")
        )
        await self._records.award(part, award)
        if earlier is not None:
            self.repeats[part.key] = f"{earlier.award.name} had no replica left"
            earlier.calling.cancel()
        return await self._follow(part, award)

    async def resume(self, part: OpenPart) -> KeyedOutput:
        """Follows the call that an earlier attempt has made."""
        return await self._follow(part, self._records.awards[part.key])

    def close(self) -> None:
        """Cancels the open calls, unless another attempt will follow them."""
        for task in self._tasks:
            task.cancel()

    def _follow(self, part: OpenPart, award: KeyedAward) -> Awaitable[KeyedOutput]:
        connection = self._auction.connection
        result = self._calls[part.key].result if part.key in self._calls else connection.loop.create_future()

        async def call() -> None:
            try:
                output = await (await self._open_call(part, award)).run()
                self._records.authors[part.key] = without_none({"agent": award.winner, "version": award.version})
                result.set_result(KeyedOutput(output["name"], output["value"], award))
            except AmpError as error:
                result.set_exception(error)

        calling = asyncio.create_task(call())
        self._calls[part.key] = _OpenCall(award, calling, result)
        self._tasks += [calling, connection.spawn(self._replace_if_lost(part, award, calling))]
        return asyncio.shield(result)

    async def _open_call(self, part: OpenPart, award: KeyedAward) -> KeyedCall:
        """The call belongs to the requester's journal, but is none of its steps."""
        auction = self._auction
        account = await self._accounts.find_lasting_address(auction.account)
        head = {**auction.head, "checked": True}
        request = Request(part.skill.name, part.input, auction.limit_seconds(may_think=True), head, auction.traceparent)
        request.terms = replace(auction.terms, account=account, origin=auction.origin)
        options = KeyOptions(
            part.state_key,
            idempotency_key=derive_id(part.task, self._records.retry, award.number),
            winner=award.winner,
            keeps_account=True,
            held=self._held,
        )
        with in_scope(Scope(journal=self._records.journal)):
            return KeyedCall(auction.connection, part.skill, request, options)

    async def _is_open(self, part: OpenPart, award: KeyedAward) -> bool:
        return await (await self._open_call(part, award)).is_open()

    async def _replace_if_lost(self, part: OpenPart, award: KeyedAward, calling: asyncio.Task[None]) -> None:
        connection = self._auction.connection
        seen_at = time.monotonic()

        while not (await asyncio.wait([calling], timeout=CHECK_SECONDS))[0]:
            # While this agent's node is away, it knows nothing about the winner.
            with suppress(AmpError):
                replicas = await list_agents(connection, [award.winner])
                if any(replica["isOnline"] and "verdict" not in replica for replica in replicas):
                    seen_at = time.monotonic()
                if time.monotonic() - seen_at < LOST_SECONDS:
                    continue

                known = await list_known_replicas(connection, part.skill, False)
                if workers := [replica for replica in known if not replica.is_suspect]:
                    await self._hold_auction(part, workers)
                seen_at = time.monotonic()


def identify_winner(worker: Replica) -> str:
    return str(find_author(worker)["agent"])
