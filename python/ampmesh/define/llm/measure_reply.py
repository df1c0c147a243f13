"""What one reply of a model adds to a bill, as in client/define/llm/measure-reply.ts."""

import asyncio
import json
import re
from collections.abc import Mapping
from urllib.parse import unquote

from ...connection.connection import Connection
from ...protocol.wire import Message
from ...thinking.reports import report_unknown
from ..keyed.texts import without_none
from .reply_reader import ReplyReader

# Loopback and the private ranges of RFC 1918 and RFC 4193. Any other server counts as hosted.
LOCAL_HOST = re.compile(
    r"localhost|(127|10)(\.\d+){3}|(192\.168|172\.(1[6-9]|2\d|3[01]))(\.\d+){2}|::1|f[cd][\da-f]{2}:[\da-f:]+"
)


# OpenAI's factors for the service tiers of most of its models.
USUAL_FACTORS = {"flex": 0.5, "priority": 2, "fast": 2}


async def find_server(connection: Connection, asked: str, headers: Mapping[str, str]) -> Message:
    """The server that has answered a call of a shared model. Each server has its own prices."""
    machine = unquote(headers.get("x-ampmesh-machine", ""))
    if "x-ampmesh-server" in headers or not machine:
        return dict(json.loads(unquote(headers.get("x-ampmesh-server", "{}"))))

    def to_bare(name: str) -> str:
        return name.removeprefix("mesh/").removeprefix("models/").removesuffix(":latest")

    # A node of release 0.13.0 names only the machine, and the model that its router chose.
    shared: list[Message] = json.loads(await asyncio.to_thread(connection.node.fetch, "GET", "/shared-models"))
    wanted = to_bare(unquote(headers.get("x-ampmesh-model", "")) or asked)
    same = {model.get("machine"): model for model in shared if to_bare(model["name"]) == wanted}
    return same.get(machine, next(iter(same.values()), {}))


def read_bill(headers: Mapping[str, str]) -> Message:
    """What the ledger has booked for a whole reply of a shared model."""
    return dict(json.loads(headers.get("x-ampmesh-bill", "{}")))


async def report_bill_gap(connection: Connection, headers: Mapping[str, str]) -> None:
    """Lists the agent's spending as unknown, if the node says that its bill lacks a try."""
    if headers.get("x-ampmesh-bill-gap"):
        await report_unknown(connection)


def measure_reply(reader: ReplyReader, server: Message, header_cost: float | None = None) -> Message:
    """The owner's price comes first, as it may be in another currency. Then a gateway's cost, and a listed price."""
    usage = reader.usage
    price = server.get("price")
    stated = header_cost if reader.cost is None else reader.cost
    is_stated_first = stated is not None and price and price.get("isListed")
    cost = _find_cost(price, usage) if price and usage and not is_stated_first else stated
    used = complete_bill(without_none({"tokens": usage and usage["input"] + usage["output"], "cost": cost}), server)

    # A reply that has failed or was cancelled does not show that its server states no usage.
    if reader.is_ended and reader.fault is None and not reader.is_usage_partial:
        return used
    used.pop("unstated", None)
    return {**used, "isPartial": reader.is_usage_partial or "cost" not in used}


def complete_bill(stated: Message, server: Message) -> Message:
    """A local model without a price is free. What a hosted one leaves out is unknown."""
    if server.get("isHosted"):
        return {**stated, "unstated": [kind for kind in ("tokens", "cost") if kind not in stated]}
    return dict(stated) if server.get("price") else {"cost": 0, **stated}


def _find_cost(price: Message, usage: Message) -> float:
    factor = price.get("serviceTiers", USUAL_FACTORS).get(usage.get("serviceTier"), 1)
    tiers = [tier for tier in price.get("tiers", []) if usage["input"] > tier["above"]]
    return float(factor * _apply_rates(tiers[-1] if tiers else price, usage))


def _apply_rates(price: Mapping[str, float], usage: Mapping[str, int]) -> float:
    cached = usage["cacheRead"] + usage["cacheWrite"] + usage["cacheWriteLong"]
    write_price = price.get("cacheWrite", price["in"])
    millionths = (
        max(0, usage["input"] - cached) * price["in"]
        + usage["cacheRead"] * price.get("cacheRead", price["in"])
        + usage["cacheWrite"] * write_price
        + usage["cacheWriteLong"] * price.get("cacheWriteLong", write_price)
        + max(0, usage["output"] - usage["reasoning"]) * price["out"]
        + usage["reasoning"] * price.get("reasoning", price["out"])
    )
    return millionths / 1e6
