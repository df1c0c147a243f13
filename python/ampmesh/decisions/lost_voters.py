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
        return any(voter.identity for voter in self.voters)

    @property
    def names(self) -> dict[str, str]:
        """The voters' names by DID."""
        are_unique = len({voter.name for voter in self.voters}) == len(self.voters)
        return {voter.did: voter.name if are_unique else f"{voter.name} {voter.did}" for voter in self.voters}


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
        lost = [member for member in current.voters if member not in following]
        for voter in lost:
            on_lost(voter)
        current = Round(following, current.lost | {member.did for member in lost})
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

    stop = watch_after(connection, [voter.did for voter in current.voters if voter.identity], on_event)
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
    dids = {voter.did for voter in current.voters}
    listed = await list_agents(connection, [voter.identity or voter.did for voter in current.voters])
    listed = [agent for agent in listed if "verdict" not in agent]
    loads = Counter(agent["node"] for agent in listed if agent["did"] in dids)

    def choose(voter: Peer) -> Peer:
        online = {
            agent["did"]: agent for agent in listed if agent.get("identity") == voter.identity and agent["isOnline"]
        }
        own = online.pop(voter.did, {})
        others = list_serving([agent for did, agent in online.items() if did not in current.lost])
        if not voter.identity or not others or (own and voter.did not in silent):
            return voter

        elsewhere = [instance for instance in others if instance["node"] != own.get("node")]
        return replace(voter, did=take_least_loaded(elsewhere or others, loads)["did"])

    following = [choose(voter) for voter in current.voters]
    staying = {instance.did for instance in following}
    gained = dids - staying - current.counted
    forfeited = (staying & current.cast) - {agent["did"] for agent in listed if agent["isOnline"]}
    return following if gained and not forfeited else None
