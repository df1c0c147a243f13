"""A broadcast with its offers, and a coalition."""

import asyncio
import time
from collections import Counter
from collections.abc import Mapping
from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import Any

from .broadcasts import DECLINE_MARK, DECLINING_MAX, await_receivers, is_offer_or_decline, list_receivers
from .connection import Connection
from .directory import Peer, discover_all, find_by_skill, list_agents
from .instances import list_serving
from .limiter import freeing_place
from .mail import request_task
from .recording import recorded
from .replies import SMALL_GROUP_MAX, crowd_delay, identify_sender, read_replies
from .timeline import WorkReporter
from .typed import Part, Skill, dump, misuse, parse
from .wire import AmpError, as_text, log, new_id, now_ms

BID_SECONDS = 2
OFFER_SECONDS = 2


@dataclass(frozen=True)
class Offer:
    offer: str
    confidence: float
    did: str = ""
    """The agent that offers. An `on_broadcast` handler leaves `did` and `name` out."""
    name: str = ""
    instance_of: str | None = field(default=None, repr=False, compare=False)
    """The lasting DID of the agent."""


@dataclass(frozen=True)
class Coalition:
    results: dict[str, Any]
    """The output of each part."""
    workers: dict[str, str]
    """The name of the agent that did each part."""


async def collect_offers(connection: Connection, text: str, seconds: float | None) -> list[Offer]:
    """Returns early once all agents have offered or declined. Without `seconds`, a crowd gets longer."""
    key = new_id()
    expected = await list_receivers(connection)
    terms = {DECLINE_MARK: True} if 0 < len(expected) < DECLINING_MAX else None

    with connection.inbox(lambda one: one.get("parent") == key and is_offer_or_decline(one)) as inbox:
        await connection.send(type="broadcast", id=key, query=text, ext=terms)
        waiting = await_receivers(inbox, expected, OFFER_SECONDS if seconds is None else seconds)
        silent, _ = await asyncio.gather(_find_crowd(connection, text), waiting)
        replies = await read_replies(inbox, silent, OFFER_SECONDS if seconds is None else 0)

    if silent:
        log.warning("%d fitting agents made no offer in time. A larger `wait` may help.", len(silent))
    latest = {identify_sender(one): one for one in replies if one["type"] == "capability_match"}.values()
    offers = [
        Offer(as_text(one.get("offer", "")), one["confidence"], one["from"], one.get("name", ""), identify_sender(one))
        for one in latest
    ]
    return sorted(offers, key=lambda offer: -offer.confidence)


async def _find_crowd(connection: Connection, text: str) -> set[str]:
    """The agents that fit a request, if they are a crowd."""
    try:
        found = await discover_all(connection, {"text": text[:1000], "filter": {"without": [connection.did]}})
    except AmpError as error:
        log.warning("It is unknown whether offers are missing: %s", error)
        return set()

    fitting = {str(hit.get("identity", hit["agent"])) for hits in found for hit in hits if hit.get("isFit")}
    return fitting if len(fitting) > SMALL_GROUP_MAX else set()


async def form_coalition(connection: Connection, goal: str, parts: Mapping[str, Part], seconds: float) -> Coalition:
    """Parses the outputs after they are recorded, because a record holds no models."""
    done = await _record_parts(connection, goal, parts, seconds)
    results = {key: parse("An output", one.skill.output, done.results[key], True) for key, one in parts.items()}
    return Coalition(results, done.workers)


@recorded("formCoalition", lambda done: ", ".join(f"{key}: {name}" for key, name in done.workers.items()))
async def _record_parts(connection: Connection, goal: str, parts: Mapping[str, Part], timeout: float) -> Coalition:
    async with freeing_place():
        return await _run_parts(connection, goal, parts, timeout)


async def _run_parts(connection: Connection, goal: str, parts: Mapping[str, Part], seconds: float) -> Coalition:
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
    able = {key: [*peers, *await _find_stand_ins(connection, peers)] for key, peers in able.items()}
    held: Counter[str] = Counter()
    reporter = WorkReporter(connection)
    reporter.send("goal", goal)

    async def run(key: str, skill: Skill[Any, Any]) -> None:
        label = f"{skill.description} ({key}) [skill:{skill.name}]"
        reasons: list[str] = []
        bids, silent = await _collect_bids(connection, goal, label, able[key])
        reporter.close_bidding(key, bids, silent)
        # As in TypeScript, a bid's quality is its confidence squared.
        ranked = sorted(bids, key=lambda one: -(bids[one] ** 2) / (1 + held[one.identity or one.did]))
        for at, worker in enumerate(ranked):
            reporter.award(key, worker, bids, ranked[:at])
            held[worker.identity or worker.did] += 1
            try:
                output = await request_task(connection, worker, label, contents[key], ends_at - time.monotonic(), True)
                parse(f"The output of {skill.name} from {worker.name}", skill.output, deepcopy(output), True)
                results[key] = output
                workers[key] = worker.name
                reporter.send("result", key, worker=worker.did)
                for reason in reasons:
                    log.warning('A part of "%s" failed, and another bidder did it (%s).', goal, reason)
                return
            except AmpError as error:
                reasons.append(str(error))
        raise AmpError("AMP-1407", f"The coalition did not finish {key} ({'; '.join(reasons) or 'nobody bid'}).")

    for ended in await asyncio.gather(*(run(key, one.skill) for key, one in parts.items()), return_exceptions=True):
        if ended is not None:
            reporter.send("end", cause="nobody-left")
            raise ended
    reporter.send("end", cause="done")
    return Coalition({key: results[key] for key in parts}, {key: workers[key] for key in parts})


async def _find_stand_ins(connection: Connection, bidders: list[Peer]) -> list[Peer]:
    """A replicated agent also bids through an instance on another machine, which gets the work if the first is lost."""
    replicated = {one.identity: one for one in bidders if one.identity is not None}
    listed = await list_agents(connection, list(replicated)) if replicated else []
    stand_ins: list[Peer] = []

    for identity, first in replicated.items():
        instances = [one for one in listed if one.get("identity") == identity]
        home = next((one["node"] for one in instances if one["did"] == first.did), None)
        others = [one["did"] for one in list_serving(instances) if one["node"] != home and "verdict" not in one]
        stand_ins += [replace(first, did=did) for did in others if did != connection.did][:1]
    return stand_ins


async def _collect_bids(
    connection: Connection, goal: str, label: str, called: list[Peer]
) -> tuple[dict[Peer, float], set[str]]:
    """Returns each bid's confidence, and the DIDs of the agents that did not answer."""
    task = new_id()
    silent = {one.did for one in called}
    deadline_at = now_ms() + round(1000 * (BID_SECONDS + crowd_delay(len(called))))

    with connection.inbox(lambda one: one["type"] in ("bid", "refuse") and one["task"] == task) as inbox:
        call = {"task": task, "content": goal, "skills": [label], "deadlineAt": deadline_at}
        await asyncio.gather(*(connection.send(type="cfp", to=one.did, **call) for one in called))
        replies = await read_replies(inbox, silent, BID_SECONDS)
    if silent and len(called) > SMALL_GROUP_MAX:
        log.warning('%d of %d agents did not bid in time for a part of "%s".', len(silent), len(called), goal)

    confidences = {one["from"]: one["confidence"] for one in replies if one["type"] == "bid"}
    bids = {one: confidences[one.did] for one in called if one.did in confidences}
    # The work goes out as a task of its own, which every kind of worker takes.
    await asyncio.gather(*(connection.send(type="cancel", to=one.did, task=task) for one in bids))
    return bids, silent
