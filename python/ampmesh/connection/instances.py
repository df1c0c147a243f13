"""Treats the instances of a deployed or autoscaled agent as one agent. The node has verified each `identity`."""

import hashlib
import math
import random
import time
from collections.abc import Iterable
from weakref import WeakKeyDictionary

from ..protocol.wire import Message
from .connection import Connection

PROOF_CAPABILITY = "amp:instance"
# No event announces a new instance.
LIST_AGE_SECONDS_MAX = 0.5

_other_instances: WeakKeyDictionary[Connection, tuple[float, list[str]]] = WeakKeyDictionary()


def identity_of(agent: Message) -> str:
    return str(agent.get("identity", agent["did"]))


def is_addressed(agent: Message, wanted: object) -> bool:
    """Whether `wanted` is the DID or the name of this agent, or of its identity."""
    return any(agent[field] == wanted for field in ("did", "name", "identity", "identityName") if field in agent)


def list_by_name(agents: list[Message], name: str) -> list[Message]:
    """A lasting identity that is online has a name before a plain agent, and a server's source last."""
    named = [instance for instance in agents if is_addressed(instance, name)]
    lasting = [instance for instance in named if "identity" in instance and instance["isOnline"]]
    return lasting or [instance for instance in named if not instance.get("isServeOnly")] or named


def list_serving(instances: list[Message]) -> list[Message]:
    """The instances that can best take work. An instance that is stopping has withdrawn its capabilities."""

    def rank(instance: Message) -> tuple[bool, bool]:
        return instance["isOnline"], bool(instance["capabilities"])

    best = max(map(rank, instances), default=None)
    return [instance for instance in instances if rank(instance) == best]


def one_per_agent(agents: list[Message]) -> list[Message]:
    """Keeps one instance of each agent. It is drawn at random, which balances their work."""
    groups: dict[str, list[Message]] = {}
    for instance in agents:
        groups.setdefault(identity_of(instance), []).append(instance)
    return [random.SystemRandom().choice(list_serving(same)) for same in groups.values()]


def is_retiring(connection: Connection) -> bool:
    """Whether an instance has withdrawn all but its proof."""
    return {capability["capability"] for capability in connection.capabilities} == {PROOF_CAPABILITY}


async def list_other_instances(connection: Connection) -> list[str]:
    """The DIDs of the other instances that are online. An agent without a lasting identity has none."""
    if all(capability["capability"] != PROOF_CAPABILITY for capability in connection.capabilities):
        return []

    listed_at, dids = _other_instances.get(connection, (-math.inf, []))
    if time.monotonic() - listed_at >= LIST_AGE_SECONDS_MAX:
        own = await _list_named(connection, connection.did)
        listed = await _list_named(connection, own[0]["identity"]) if own and "identity" in own[0] else []
        dids = [instance["did"] for instance in listed if instance["isOnline"] and instance["did"] != connection.did]
        _other_instances[connection] = (time.monotonic(), dids)
    return dids


async def _list_named(connection: Connection, did: str) -> list[Message]:
    found = await connection.request(type="query", what="agents", limit=1000, filter={"agents": [did]})
    return list(found["items"])


async def is_own_turn(connection: Connection, event: str) -> bool:
    """Whether this instance handles an event that all instances see. They agree by rendezvous hashing."""
    dids = [instance["did"] for instance in list_serving(await read_instances(connection))]
    return choose_instance(event, dids) in (connection.did, None)


def choose_instance(event: str, dids: Iterable[str]) -> str | None:
    return min(dids, key=lambda did: hashlib.sha256(f"{event} {did}".encode()).digest(), default=None)


async def read_instances(connection: Connection) -> list[Message]:
    """The agent's instances, also those that are offline. An agent without a lasting identity has none."""
    [own] = await _list_named(connection, connection.did)
    return await _list_named(connection, own["identity"]) if "identity" in own else []


async def is_own_claim(connection: Connection, known: Message) -> bool:
    """Whether this agent, or another of its instances, has made the claim."""
    if known["author"] == connection.did or "identity" not in known:
        return bool(known["author"] == connection.did)
    found = await connection.request(type="query", what="agents", filter={"agents": [connection.did]})
    return any(item.get("identity") == known["identity"] for item in found["items"])
