"""Reads the token counts of a reply, as protocol/models/apis/ does.

`input` includes the three counts of the cache, and `output` includes `reasoning`.
"""

from collections.abc import Callable

from ...protocol.wire import Message
from .json_fields import list_objects, read, read_count


def read_openai_usage(reply: Message) -> Message | None:
    """Compatible servers mix the names of both APIs."""
    usage = read(reply, "usage", dict)
    tier = read(reply, "service_tier", str)
    if not isinstance(usage.get("prompt_tokens", usage.get("input_tokens")), int):
        return None

    given = read_count(usage, "prompt_tokens") or read_count(usage, "input_tokens")
    written = read_count(usage, "completion_tokens") or read_count(usage, "output_tokens")
    # Gemini counts reasoning only in the total.
    output = max(written, read_count(usage, "total_tokens") - given)
    if given + output == 0:
        return None

    of_input = read(usage, "prompt_tokens_details", dict) or read(usage, "input_tokens_details", dict)
    of_output = read(usage, "completion_tokens_details", dict) or read(usage, "output_tokens_details", dict)
    long = read_count(read(of_input, "cache_write_tokens_details", dict), "ttl_12h_tokens")
    return {
        "input": given,
        "output": output,
        # The second name is DeepSeek's.
        "cacheRead": read_count(of_input, "cached_tokens") or read_count(usage, "prompt_cache_hit_tokens"),
        "cacheWrite": max(0, read_count(of_input, "cache_write_tokens") - long),
        "cacheWriteLong": long,
        "reasoning": read_count(of_output, "reasoning_tokens") or output - written,
        **({} if tier in ("", "default", "standard", "auto") else {"serviceTier": tier}),
    }


def read_anthropic_usage(usage: Message) -> Message | None:
    """`input_tokens` leaves out the cached tokens, and all sums leave out compactions."""
    parts = [
        usage,
        *(iteration for iteration in list_objects(usage.get("iterations")) if iteration.get("type") == "compaction"),
    ]

    def add_up(name: str, find_holder: Callable[[Message], Message] = lambda part: part) -> int:
        return sum(read_count(find_holder(part), name) for part in parts)

    cached = add_up("cache_read_input_tokens")
    written = add_up("cache_creation_input_tokens")
    long = add_up("ephemeral_1h_input_tokens", lambda part: read(part, "cache_creation", dict))
    counts = {
        "input": add_up("input_tokens") + cached + written,
        "output": add_up("output_tokens"),
        "cacheRead": cached,
        "cacheWrite": max(0, written - long),
        "cacheWriteLong": long,
        "reasoning": add_up("thinking_tokens", lambda part: read(part, "output_tokens_details", dict)),
    }
    return counts if counts["input"] + counts["output"] > 0 else None
