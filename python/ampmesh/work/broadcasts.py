"""Lets a broadcast end once every agent has offered or declined, as in client/work/collect-offers.ts."""

import asyncio
import time
from collections import Counter
from collections.abc import Callable

from ..connection.connection import Connection
from ..connection.liveness import Liveness, watch_after
from ..define.scope import Scope
from ..protocol.account import to_account_address
from ..protocol.environment import is_own_environment
from ..protocol.payer import payer_of_message
from ..protocol.request_terms import RequestTerms
from ..protocol.wire import THINKING_MARK, Message

DECLINE_MARK = "amp/decline"
# Among more agents, the declines would cost more than the wait.
DECLINING_MAX = 32


async def list_receivers(connection: Connection) -> dict[str, str]:
    """The other agents that are online, each with its lasting DID. It is empty unless the node knows all."""
    found = await connection.request(type="query", what="agents")
    if not found.get("explain", {}).get("knowsAll"):
        return {}

    online = [agent for agent in found["items"] if agent["isOnline"] and is_own_environment(agent["name"])]
    return {agent["did"]: agent.get("identity", agent["did"]) for agent in online if agent["did"] != connection.did}


async def await_receivers(
    connection: Connection, inbox: asyncio.Queue[Message], receivers: dict[str, str], seconds: Callable[[], float]
) -> None:
    """Waits until all have replied or are lost, or without receivers for the whole time. Replies stay in `inbox`."""
    silent = set(receivers)
    instance_counts = Counter(receivers.values())
    replies: list[Message] = []

    def on_verdict(event: Liveness) -> None:
        # An instance that leaves, as in an upgrade, is not awaited if its agent has another.
        if event.verdict == "lost" or (not event.is_online and instance_counts[receivers[event.agent]] > 1):
            inbox.put_nowait({"type": "lost", "from": event.agent})

    async def read() -> None:
        while silent or not receivers or not inbox.empty():
            replies.append(await inbox.get())
            silent.discard(replies[-1]["from"])

    stop_watching = watch_after(connection, sorted(receivers), on_verdict) if receivers else lambda: None
    started_at = time.monotonic()
    reading = asyncio.ensure_future(read())
    try:
        while not reading.done() and (left := round(started_at + seconds() - time.monotonic(), 3)) > 0:
            await asyncio.wait([reading], timeout=left)
    finally:
        reading.cancel()
        stop_watching()

    for reply in filter(is_offer_or_decline, replies):
        inbox.put_nowait(reply)


def is_offer_or_decline(message: Message) -> bool:
    match message:
        case {"type": "capability_match"} | {"type": "progress", "content": {"judging": {"forMs": 0}}}:
            return True
    return False


async def decline(connection: Connection, asked: Message) -> None:
    """Reports that no offer will come, if the requester wants to know."""
    if asked.get("ext", {}).get(DECLINE_MARK) is True:
        head = {"to": asked["from"], "parent": asked["id"], "thread": asked.get("thread", asked["id"])}
        await connection.send(type="progress", task=asked["id"], fencing=0, content={"judging": {"forMs": 0}}, **head)


def open_scope(asked: Message) -> Scope:
    """A requester on the raw protocol names no account and no deadline."""
    if not isinstance(wait_ms := asked.get("ext", {}).get(THINKING_MARK), int | float):
        return Scope(None, asked.get("trace"), RequestTerms(payer=payer_of_message(asked)), asked["from"])

    terms = RequestTerms(to_account_address(asked["from"], asked["id"]), payer_of_message(asked))
    ends_at = time.monotonic() + wait_ms / 1000
    return Scope(ends_at, asked.get("trace"), terms, asked["from"])
