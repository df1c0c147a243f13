"""Holds a vote again if an instance is lost. It is the counterpart of client/define/lost-voters.ts."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable, Collection
from dataclasses import replace

from .connection import Connection
from .directory import Peer, list_agents
from .instances import list_serving
from .liveness import Liveness, watch_after
from .vote_machines import take_least_loaded
from .votes import Decision
from .wire import activity

ROUNDS_MAX = 3
# No event announces a new instance, so a voter that is lost has its substitute sought this often.
POLL_SECONDS = 1


async def hold_rounds(
    connection: Connection, voters: list[Peer], hold: Callable[[list[Peer]], Awaitable[Decision]]
) -> Decision:
    lost: set[str] = set()

    for count in range(1, ROUNDS_MAX if any(one.identity for one in voters) else 1):
        holding = asyncio.ensure_future(hold(voters))
        replacing = asyncio.ensure_future(_await_lost_voter(connection, voters, lost))
        try:
            await asyncio.wait([holding, replacing], return_when=asyncio.FIRST_COMPLETED)
            following = replacing.result() if replacing.done() else voters
            # A host may be lost shortly before the deadline, when its instance still counts as online.
            if following == voters and (silent := _list_silent(holding, voters)):
                following = await _replace_voters(connection, voters, lost, silent if count == 1 else ())
            if following == voters:
                return holding.result()
        finally:
            holding.cancel()
            replacing.cancel()

        activity(connection.name, "asks another replica for a lost ballot")
        voters = following
    return await hold(voters)


async def _await_lost_voter(connection: Connection, voters: list[Peer], lost: set[str]) -> list[Peer]:
    """Returns the next round's voters, as soon as one of these is lost."""
    is_any_away = asyncio.Event()

    def on_event(event: Liveness) -> None:
        if not event.is_online or event.verdict != "alive":
            is_any_away.set()

    stop = watch_after(connection, [one.did for one in voters if one.identity], on_event)
    try:
        await is_any_away.wait()
        while True:
            if (following := await _replace_voters(connection, voters, lost)) != voters:
                return following
            await asyncio.sleep(POLL_SECONDS)
    finally:
        stop()


def _list_silent(held: asyncio.Future[Decision], voters: list[Peer]) -> list[str]:
    if (error := held.exception()) is not None:
        return list(getattr(error, "facts", {}).get("absent", []))

    missing = held.result().missing if held.result().outcome == "undecided" else []
    return [one.did for one in voters if one.name in missing or f"{one.name} {one.did}" in missing]


async def _replace_voters(
    connection: Connection, voters: list[Peer], lost: set[str], silent: Collection[str] = ()
) -> list[Peer]:
    """Replaces the instances that are offline, suspect or `silent`, and adds them to `lost`."""
    listed = await list_agents(connection, [one.identity for one in voters if one.identity])
    listed = [one for one in listed if "verdict" not in one]
    current = {one.did for one in voters}
    loads = Counter(one["node"] for one in listed if one["did"] in current)

    def choose(voter: Peer) -> Peer:
        online = {one["did"]: one for one in listed if one.get("identity") == voter.identity and one["isOnline"]}
        own = online.pop(voter.did, {})
        others = list_serving([one for did, one in online.items() if did not in lost])
        if not others or (own and voter.did not in silent):
            return voter

        lost.add(voter.did)
        elsewhere = [one for one in others if one["node"] != own.get("node")]
        return replace(voter, did=take_least_loaded(elsewhere or others, loads)["did"])

    return [choose(one) for one in voters]
