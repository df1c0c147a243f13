"""Waits for the replies of many agents, by the same rule as `client/connection/await-replies.ts`."""

import asyncio
import time

from ..protocol.wire import Message

SMALL_GROUP_MAX = 16


def crowd_delay(count: int) -> float:
    """The seconds to add to a wait for this many replies."""
    return 0.02 * max(0, count - SMALL_GROUP_MAX)


def identify_sender(message: Message) -> str:
    """The sender, or the agent whose replica it is."""
    return str(message.get("delivery", {}).get("identity", message["from"]))


async def read_replies(inbox: asyncio.Queue[Message], silent: set[str], seconds: float) -> list[Message]:
    """Removes each sender from `silent`, until that is empty or the time is over. With 0, it does not wait.

    A crowd gets longer, and is waited for as long as its replies keep arriving.
    """
    delay = crowd_delay(len(silent)) if seconds > 0 else 0
    ends_at = time.monotonic() + seconds + delay
    replies: list[Message] = []

    while silent or not inbox.empty():
        try:
            left = ends_at - time.monotonic()
            reply = await asyncio.wait_for(inbox.get(), left) if inbox.empty() else inbox.get_nowait()
        except TimeoutError:
            break

        senders = {reply["from"], identify_sender(reply)} & silent
        if senders and delay > 0:
            ends_at = max(ends_at, time.monotonic() + seconds)
        silent -= senders
        replies.append(reply)
    return replies
