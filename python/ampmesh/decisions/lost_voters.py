"""Holds a vote again if an instance is lost. It is the counterpart of client/define/votes/lost-voters.ts."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Collection
from dataclasses import dataclass, field, replace
from typing import Any

from ..connection.connection import Connection
from ..connection.instances import list_serving
from ..connection.liveness import Liveness, watch_after
from ..define.directory import Peer, list_agents
from ..protocol.wire import activity, now_ms
from .vote_machines import take_least_loaded
from .votes import Decision

ROUNDS_MAX = 3
# No event announces a new instance, so a voter that is lost has its substitute sought this often.
POLL_SECONDS = 1


@dataclass(frozen=True)
class Round:
    voters: list[Peer]
    lost: frozenset[str] = frozenset()
    """The instances that were replaced before."""
    cast: set[str] = field(default_factory=set)
    """The voters whose ballots have arrived."""
    counted: set[str] = field(default_factory=set)
    """Those of them that this round can count without their machines."""

    @property
    def has_replicas(self) -> bool:
        return any(one.identity for one in self.voters)

    @property
    def names(self) -> dict[str, str]:
        """The voters' names by DID."""
        are_unique = len({one.name for one in self.voters}) == len(self.voters)
        return {one.did: one.name if are_unique else f"{one.name} {one.did}" for one in self.voters}


async def hold_rounds(
    connection: Connection,
    voters: list[Peer],
    ends_at: Callable[[], int],
    hold: Callable[[Round], Awaitable[Decision]],
    on_lost: Callable[[Peer], None],
) -> Decision:
    current = Round(voters)

    for _ in range(1, ROUNDS_MAX if current.has_replicas else 1):
        holding = asyncio.ensure_future(hold(current))
        replacing = asyncio.ensure_future(_await_lost_voter(connection, current))
        try:
            await asyncio.wait([holding, replacing], return_when=asyncio.FIRST_COMPLETED)
            following = await (_replace_after(connection, current, ends_at(), holding) if holding.done() else replacing)
            if following is None:
                return holding.result()
        finally:
            discard(holding)
            discard(replacing)

        activity(connection.name, "asks another replica for a lost ballot")
        lost = [one for one in current.voters if one not in following]
        for voter in lost:
            on_lost(voter)
        current = Round(following, current.lost | {one.did for one in lost})
    return await hold(current)


def discard(task: asyncio.Future[Any]) -> None:
    """Cancels a task whose end no longer matters. If the agent has left, it may have failed in the same moment."""
    task.cancel()
    task.add_done_callback(lambda _: task.cancelled() or task.exception())


async def _await_lost_voter(connection: Connection, current: Round) -> list[Peer]:
    """Returns the next round's voters, as soon as one of these is lost."""
    is_any_away = asyncio.Event()

    def on_event(event: Liveness) -> None:
        if not event.is_online or event.verdict != "alive":
            is_any_away.set()

    stop = watch_after(connection, [one.did for one in current.voters if one.identity], on_event)
    try:
        await is_any_away.wait()
        while True:
            if following := await replace_voters(connection, current):
                return following
            await asyncio.sleep(POLL_SECONDS)
    finally:
        stop()


async def _replace_after(
    connection: Connection, current: Round, ends_at: int, held: asyncio.Future[Decision]
) -> list[Peer] | None:
    """The voters of another round, if this one has failed for lack of ballots that other instances can cast."""
    if (error := held.exception()) is not None:
        absent = getattr(error, "facts", {}).get("absent")
        return await replace_voters(connection, current, () if current.lost else absent) if absent else None

    result = held.result()
    if result.outcome != "undecided" or not result.missing:
        return None

    # A host may be lost shortly before the deadline, when its instance still counts as online.
    silent = {did for did, name in current.names.items() if name in result.missing}
    counted = current.names.keys() - silent
    ended = replace(current, cast=current.cast | counted, counted=counted)
    return await replace_voters(connection, ended, silent if not current.lost and now_ms() >= ends_at else ())


async def replace_voters(connection: Connection, current: Round, silent: Collection[str] = ()) -> list[Peer] | None:
    """Replaces the instances that are offline, suspect or `silent`, unless that would gain no ballot or lose one."""
    dids = {one.did for one in current.voters}
    listed = await list_agents(connection, [one.identity or one.did for one in current.voters])
    listed = [one for one in listed if "verdict" not in one]
    loads = Counter(one["node"] for one in listed if one["did"] in dids)

    def choose(voter: Peer) -> Peer:
        online = {one["did"]: one for one in listed if one.get("identity") == voter.identity and one["isOnline"]}
        own = online.pop(voter.did, {})
        others = list_serving([one for did, one in online.items() if did not in current.lost])
        if not voter.identity or not others or (own and voter.did not in silent):
            return voter

        elsewhere = [one for one in others if one["node"] != own.get("node")]
        return replace(voter, did=take_least_loaded(elsewhere or others, loads)["did"])

    following = [choose(one) for one in current.voters]
    staying = {one.did for one in following}
    gained = dids - staying - current.counted
    forfeited = (staying & current.cast) - {one["did"] for one in listed if one["isOnline"]}
    return following if gained and not forfeited else None
