"""Spreads voters over machines, and says what a vote tolerates. See client/define/votes/vote-machines.ts."""

from collections import Counter
from collections.abc import Sequence
from dataclasses import replace
from itertools import accumulate

from ..connection.connection import Connection
from ..connection.instances import identity_of, list_serving
from ..define.directory import AgentRef, Peer, list_agents
from ..protocol.wire import Message


def take_least_loaded(instances: list[Message], loads: Counter[str]) -> Message:
    least = min(instances, key=lambda instance: loads[instance["node"]])
    loads[least["node"]] += 1
    return least


async def spread_voters(connection: Connection, voters: list[Peer], refs: Sequence[AgentRef]) -> list[Peer]:
    """Chooses an instance of each replicated voter, unless the caller has named one."""
    if not any(voter.identity for voter in voters):
        return voters

    listed = await list_agents(connection, [voter.identity or voter.did for voter in voters])
    named = {ref if isinstance(ref, str) else getattr(ref, "identity", None) or ref.did for ref in refs}

    def list_choices(voter: Peer) -> list[Message]:
        instances = [agent for agent in listed if identity_of(agent) == (voter.identity or voter.did)]
        own = [instance for instance in instances if instance["did"] == voter.did]
        if any(named & ({voter.did, instance["name"]} - {instance.get("identityName")}) for instance in own):
            return own
        return own + [
            instance
            for instance in list_serving(instances)
            if instance["did"] != voter.did and "verdict" not in instance
        ]

    loads: Counter[str] = Counter()
    spread = [*voters]
    choices = dict(sorted(enumerate(map(list_choices, voters)), key=lambda entry: len(entry[1])))
    holders = match_machines({position: [instance["node"] for instance in own] for position, own in choices.items()})
    matched = {at: [instance for instance in choices[at] if instance["node"] == node] for node, at in holders.items()}
    others = {position: own for position, own in choices.items() if own and position not in matched}

    for position, instances in {**matched, **others}.items():
        chosen = take_least_loaded(instances, loads)
        spread[position] = replace(voters[position], did=chosen["did"], name=chosen["name"])
    return spread


def match_machines(nodes_by_voter: dict[int, list[str]]) -> dict[str, int]:
    """Gives as many voters as possible a machine of their own: a maximum bipartite matching, by augmenting paths."""
    holders: dict[str, int] = {}

    def place(voter: int, tried: set[str]) -> bool:
        for node in sorted(nodes_by_voter[voter], key=lambda node: node in holders):
            if node in tried:
                continue
            tried.add(node)
            if node not in holders or place(holders[node], tried):
                holders[node] = voter
                return True
        return False

    for voter in nodes_by_voter:
        place(voter, set())
    return holders


async def judge_machines(
    connection: Connection, cast: list[str], voter_count: int, rule: str
) -> tuple[int, int, str | None]:
    """The number of machines that cast these ballots, how many of them together cannot decide, and a warning."""
    listed = await list_agents(connection, cast) if cast else []
    counts = sorted(Counter(agent["node"] for agent in listed).values(), reverse=True)

    # Half of the ballots cause a tie, which one of their voters may break.
    # A threshold is a share of all listed voters.
    thresholds = {"unanimity": voter_count, "two-thirds": 2 * voter_count / 3, "majority": voter_count / 2}
    decisive = thresholds.get(rule, len(cast) / 2)
    harmless = sum(held + len(cast) - len(listed) < decisive for held in accumulate(counts))
    if harmless or not counts:
        return len(counts), harmless, None
    return len(counts), 0, f"One machine cast {counts[0]} of the {len(cast)} ballots, so it could decide this vote."
