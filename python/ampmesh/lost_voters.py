"""Holds a vote again if an instance is lost. It is the counterpart of client/define/lost-voters.ts."""

import asyncio
from collections.abc import Awaitable, Callable, Collection
from dataclasses import replace

from .connection import Connection
from .directory import Peer, list_agents
from .instances import list_serving
from .votes import Decision
from .wire import activity

ROUNDS_MAX = 3
# Nodes send no event when another node's agent goes offline.
POLL_SECONDS = 1


async def hold_rounds(
    connection: Connection, voters: list[Peer], hold: Callable[[list[Peer]], Awaitable[Decision]]
) -> Decision:
    lost: set[str] = set()

    for count in range(1, ROUNDS_MAX if any(one.identity for one in voters) else 1):
        holding = asyncio.ensure_future(hold(voters))
        following = voters
        try:
            while following == voters and not (await asyncio.wait([holding], timeout=POLL_SECONDS))[0]:
                following = await _replace_voters(connection, voters, lost)
            # A host may be lost shortly before the deadline, when its instance still counts as online.
            if following == voters and (silent := _list_silent(holding, voters)):
                following = await _replace_voters(connection, voters, lost, silent if count == 1 else ())
            if following == voters:
                return holding.result()
        finally:
            holding.cancel()

        activity(connection.name, "asks another replica for a lost ballot")
        voters = following
    return await hold(voters)


def _list_silent(held: asyncio.Future[Decision], voters: list[Peer]) -> list[str]:
    if (error := held.exception()) is not None:
        return list(getattr(error, "facts", {}).get("absent", []))

    missing = held.result().missing if held.result().outcome == "undecided" else []
    return [one.did for one in voters if one.name in missing or f"{one.name} {one.did}" in missing]


async def _replace_voters(
    connection: Connection, voters: list[Peer], lost: set[str], silent: Collection[str] = ()
) -> list[Peer]:
    """Replaces the instances that are offline or `silent`, and adds them to `lost`."""
    listed = await list_agents(connection, [one.identity for one in voters if one.identity])

    def choose(voter: Peer) -> Peer:
        online = {one["did"]: one for one in listed if one.get("identity") == voter.identity and one["isOnline"]}
        own = online.pop(voter.did, {})
        others = list_serving([one for did, one in online.items() if did not in lost])
        if not others or (own and voter.did not in silent):
            return voter

        lost.add(voter.did)
        return replace(voter, did=max(others, key=lambda one: one["node"] != own.get("node"))["did"])

    return [choose(one) for one in voters]
