"""A broadcast with its offers, and the result of a coalition."""

import asyncio
from dataclasses import dataclass, field
from typing import Any

from ..calls.text_consent import withdraw
from ..connection.connection import Connection
from ..connection.replies import SMALL_GROUP_MAX, identify_sender, read_replies
from ..define.directory import discover_all
from ..protocol.consent import SHOW_MARK
from ..protocol.well_formed import cut_text
from ..protocol.wire import THINKING_MARK, AmpError, as_text, log
from ..thinking.account import Account, Usage
from ..thinking.reports import TOTAL_MS
from .broadcasts import DECLINE_MARK, DECLINING_MAX, await_receivers, is_offer_or_decline, list_receivers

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
    usage: Usage | None = field(default=None, repr=False)
    """The LLM calls of all bids and parts, and of the work that they requested. `None` if there were no LLM calls."""
    price: float | None = field(default=None, repr=False)
    """The sum of the prices that the winners of all attempts have bid. `None` if no winner has named a price."""
    receipt: dict[str, Any] = field(default_factory=dict, repr=False, compare=False)
    """For `rate`, also later or in another process."""


@dataclass(frozen=True)
class FinishedPart:
    key: str
    result: Any
    worker: str
    """The name of the agent that did it."""


async def collect_offers(connection: Connection, account: Account, text: str, seconds: float | None) -> list[Offer]:
    """Returns early once all agents have offered or declined. Without `seconds`, thinkers and crowds get longer."""
    key = account.id
    expected = await list_receivers(connection)
    terms = {THINKING_MARK: TOTAL_MS if seconds is None else round(1000 * seconds)}
    if 0 < len(expected) < DECLINING_MAX:
        terms[DECLINE_MARK] = True
    if account.consent is not None and account.consent.is_given:
        terms[SHOW_MARK] = True

    with connection.inbox(lambda message: message.get("parent") == key and is_offer_or_decline(message)) as inbox:
        await connection.send(type="broadcast", id=key, query=text, ext=terms, trace=account.traceparent)
        waiting = await_receivers(
            connection, inbox, expected, lambda: account.extend(OFFER_SECONDS) if seconds is None else seconds
        )
        silent, _ = await asyncio.gather(_find_crowd(connection, text), waiting)
        replies = await read_replies(inbox, silent, OFFER_SECONDS if seconds is None else 0)

    if silent:
        log.warning("%d fitting agents made no offer in time. A larger `wait` may help.", len(silent))
    latest = {identify_sender(reply): reply for reply in replies if reply["type"] == "capability_match"}.values()
    if any(reply.get("ext", {}).get(SHOW_MARK) is not True for reply in latest):
        withdraw(account.consent)
    offers = [
        Offer(
            as_text(reply.get("offer", "")),
            reply["confidence"],
            reply["from"],
            reply.get("name", ""),
            identify_sender(reply),
        )
        for reply in latest
    ]
    return sorted(offers, key=lambda offer: -offer.confidence)


async def _find_crowd(connection: Connection, text: str) -> set[str]:
    """The agents that fit a request, if they are a crowd."""
    try:
        found = await discover_all(connection, {"text": cut_text(text, 1000), "filter": {"without": [connection.did]}})
    except AmpError as error:
        log.warning("It is unknown whether offers are missing: %s", error)
        return set()

    fitting = {str(hit.get("identity", hit["agent"])) for hits in found for hit in hits if hit.get("isFit")}
    return fitting if len(fitting) > SMALL_GROUP_MAX else set()
