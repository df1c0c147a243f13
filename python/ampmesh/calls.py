"""A broadcast with its offers, and a coalition."""

import asyncio
import time
from collections import Counter
from collections.abc import Mapping
from contextlib import suppress
from dataclasses import dataclass
from typing import Any

from .connection import Connection
from .directory import Peer, find_by_skill
from .mail import request_task
from .typed import Part, Skill, dump, misuse, parse
from .wire import AmpError, Message, as_text, log, new_id, now_ms

BID_SECONDS = 2


@dataclass(frozen=True)
class Offer:
    offer: str
    confidence: float
    did: str = ""
    """The agent that offers. An `on_broadcast` handler leaves `did` and `name` out."""
    name: str = ""


@dataclass(frozen=True)
class Coalition:
    results: dict[str, Any]
    """The output of each part."""
    workers: dict[str, str]
    """The name of the agent that did each part."""


async def collect_offers(connection: Connection, text: str, seconds: float) -> list[Offer]:
    key, offers = new_id(), {}
    with connection.inbox(lambda one: one["type"] == "capability_match" and one.get("parent") == key) as inbox:
        await connection.send(type="broadcast", id=key, query=text)
        await asyncio.sleep(seconds)
    while not inbox.empty():
        one = inbox.get_nowait()
        agent = one.get("delivery", {}).get("identity", one["from"])
        offers[agent] = Offer(as_text(one.get("offer", "")), one["confidence"], one["from"], one.get("name", ""))
    return sorted(offers.values(), key=lambda offer: -offer.confidence)


async def form_coalition(connection: Connection, goal: str, parts: Mapping[str, Part], seconds: float) -> Coalition:
    """The caller coordinates: comparable bidders share the parts, and a failed part goes to the next bidder."""
    if not isinstance(parts, Mapping) or not parts or not all(isinstance(one, Part) for one in parts.values()):
        raise misuse('`parts` must be a dict such as {"key": skill.with_input(input)}.')
    contents = {key: dump(f"The input of {one.skill.name}", one.skill.input, one.input) for key, one in parts.items()}
    ends_at = time.monotonic() + seconds
    results: dict[str, Any] = {}
    workers: dict[str, str] = {}
    able = {key: await find_by_skill(connection, one.skill) for key, one in parts.items()}
    for key, peers in able.items():
        if len(peers) > 1 and key in (one.name for one in peers):
            todo = "Rename it, or use `call` with `to`."
            raise misuse(f'The part "{key}" has the name of an agent, but any bidder may get it. {todo}')
    held: Counter[str] = Counter()

    async def run(key: str, skill: Skill[Any, Any]) -> None:
        label = f"{skill.description} ({key}) [skill:{skill.name}]"
        reasons: list[str] = []
        bids = await _collect_bids(connection, goal, label, able[key])
        # As in TypeScript, a bid's quality is its confidence squared.
        for worker in sorted(bids, key=lambda one: -(bids[one] ** 2) / (1 + held[one.did])):
            held[worker.did] += 1
            try:
                output = await request_task(connection, worker, label, contents[key], ends_at - time.monotonic(), True)
                results[key] = parse(f"The output of {skill.name} from {worker.name}", skill.output, output, True)
                workers[key] = worker.name
                for reason in reasons:
                    log.warning('A part of "%s" failed, and another bidder did it (%s).', goal, reason)
                return
            except AmpError as error:
                reasons.append(str(error))
        raise AmpError("AMP-1407", f"The coalition did not finish {key} ({'; '.join(reasons) or 'nobody bid'}).")

    for ended in await asyncio.gather(*(run(key, one.skill) for key, one in parts.items()), return_exceptions=True):
        if ended is not None:
            raise ended
    return Coalition({key: results[key] for key in parts}, {key: workers[key] for key in parts})


async def _collect_bids(connection: Connection, goal: str, label: str, called: list[Peer]) -> dict[Peer, float]:
    task, silent, bids = new_id(), {one.did: one for one in called}, {}

    async def collect(inbox: asyncio.Queue[Message]) -> None:
        while silent:
            reply = await inbox.get()
            if (bidder := silent.pop(reply["from"], None)) and reply["type"] == "bid":
                bids[bidder] = reply["confidence"]

    with connection.inbox(lambda one: one["type"] in ("bid", "refuse") and one["task"] == task) as inbox:
        call = {"task": task, "content": goal, "skills": [label], "deadlineAt": now_ms() + 1000 * BID_SECONDS}
        await asyncio.gather(*(connection.send(type="cfp", to=one.did, **call) for one in called))
        with suppress(asyncio.TimeoutError):
            await asyncio.wait_for(collect(inbox), BID_SECONDS)
    # The work goes out as a task of its own, which every kind of worker takes.
    await asyncio.gather(*(connection.send(type="cancel", to=one.did, task=task) for one in bids))
    return {one: bids[one] for one in called if one in bids}
