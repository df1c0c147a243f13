"""Finds the agents for a part that is a description, by the rules of a call by description."""

from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any, TypedDict

from ...connection.connection import Connection
from ...protocol.wire import IDEMPOTENT_TAG, Content
from ..calling import require_open_skill
from ..directory import Peer, Replica, find_by_meaning, list_idempotent
from ..keyed.texts import derive_id
from ..typed import Skill, misuse

# An auction spreads parts over its bidders, so only agents that fit nearly as well as the best may bid.
RIVAL_SHARE = 0.9


class DescribedPart(TypedDict):
    description: str
    input: Content


@dataclass(frozen=True)
class DescribedSkill:
    skill: Skill[Any, Any]
    workers: list[Replica] | None = None
    """Set if the nearest agents have no skills."""


def read_described(part: object) -> DescribedPart:
    """A plain text is both the description and the input."""
    given = {"description": part, "input": part} if isinstance(part, str) else part
    if isinstance(given, Mapping) and "input" in given:
        description = given.get("description")
        if isinstance(description, str) and description.strip():
            return {"description": description, "input": given["input"]}
    raise misuse('Each of `parts` is skill.with_input(input), a description, or {"description": …, "input": …}.')


async def find_described_skill(connection: Connection, description: str, is_checked: bool) -> DescribedSkill:
    peers = await find_by_meaning(connection, description, probe=True)
    best = peers[0]

    if best.skill is not None:
        skill = Skill(best.skill, best.description)
        await require_open_skill(connection, skill, description)
        return DescribedSkill(skill)

    rivals = [peer for peer in peers if peer.skill is None and peer.score >= RIVAL_SHARE * best.score]
    skill = Skill(f"task-{derive_id(description)[:8]}", "Does a task")
    # The text of a task may be longer than the description of a skill.
    skill.description = description
    idempotent = await list_idempotent(connection, description) if is_checked else set()

    def to_replica(peer: Peer) -> Replica:
        record = {"tags": [IDEMPOTENT_TAG]} if (peer.identity or peer.did) in idempotent else {}
        return Replica(peer.did, peer.name, record, takes_only_tasks=True)

    return DescribedSkill(skill, [to_replica(rival) for rival in rivals])
