"""What one reply of a model adds to a bill, as in client/define/llm/measure-reply.ts."""

import re
from collections.abc import Mapping
from urllib.parse import unquote

from ...protocol.wire import Message
from ..keyed.texts import without_none
from .reply_reader import ReplyReader

# Loopback and the private ranges of RFC 1918 and RFC 4193. Any other server counts as hosted.
LOCAL_HOST = re.compile(
    r"localhost|(127|10)(\.\d+){3}|(192\.168|172\.(1[6-9]|2\d|3[01]))(\.\d+){2}|::1|f[cd][\da-f]{2}:[\da-f:]+"
)


def find_server(shared: list[Message], asked: str, headers: Mapping[str, str]) -> Message:
    """Each server has its own prices, and the router names the model that it chose."""

    def to_bare(name: str) -> str:
        return name.removeprefix("mesh/").removeprefix("models/").removesuffix(":latest")

    wanted = to_bare(unquote(headers.get("x-ampmesh-model", "")) or asked)
    same = {one.get("machine"): one for one in shared if to_bare(one["name"]) == wanted}
    return same.get(unquote(headers.get("x-ampmesh-machine", "")), next(iter(same.values()), {}))


def measure_reply(reader: ReplyReader, server: Message, header_cost: float | None = None) -> Message:
    """The owner's price comes before the cost that a gateway states, because it may be in another currency."""
    usage, price = reader.usage, server.get("price")
    stated = header_cost if reader.cost is None else reader.cost
    cost = _find_cost(price, usage) if price and usage else stated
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


def _find_cost(price: Mapping[str, float], usage: Mapping[str, int]) -> float:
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
