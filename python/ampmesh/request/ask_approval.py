"""Asks the person behind a request whether an LLM may make a call, as `client/request/ask-approval.ts` does."""

import asyncio
from collections.abc import Coroutine
from typing import Any

from ..connection.connection import Connection
from ..protocol.origin import ListenerAddress
from ..protocol.wire import Message, new_id
from .questions import ask_up

QUESTION_CHARS_MAX = 8000


async def ask_approval(
    connection: Connection, listener: ListenerAddress, text: str, asking_at_node: Coroutine[Any, Any, Message]
) -> Message:
    """Returns the first answer, and withdraws the other question. Only `asking_at_node` can make it fail."""
    # The person must see all of the input.
    if len(text) > QUESTION_CHARS_MAX:
        return await asking_at_node

    question = {"id": new_id(), "from": connection.name, "text": text, "schema": {"type": "boolean"}}
    at_node = asyncio.ensure_future(asking_at_node)
    at_listener = asyncio.ensure_future(ask_up(connection.request_listeners, listener, question))
    try:
        await asyncio.wait([at_node, at_listener], return_when=asyncio.FIRST_COMPLETED)
        if at_node.done() or at_listener.exception() is not None:
            return await at_node
        return {"verdict": "approve" if at_listener.result() is True else "deny"}
    finally:
        at_node.cancel()
        at_listener.cancel()
