"""Shared definitions: messages, ids, errors, and how a user's function is called."""

import asyncio
import inspect
import json
import logging
import secrets
import time
import uuid
from typing import Any, Callable

Message = dict[str, Any]
Content = str | dict[str, Any]

log = logging.getLogger("ampmesh")


class AmpError(Exception):
    """Match on `code`, such as "AMP-1202"; docs/protocol.md lists them."""

    def __init__(self, code: str, message: str) -> None:
        message = "".join(char if char.isprintable() else " " for char in message)
        super().__init__(message if message.startswith(code) else f"{code} {message}")
        self.code = code


def now_ms() -> int:
    return time.time_ns() // 1_000_000


def new_id() -> str:
    """A UUID of version 7."""
    return str(uuid.UUID(int=now_ms() << 80 | 7 << 76 | secrets.randbits(12) << 64 | 2 << 62 | secrets.randbits(62)))


def as_text(content: Any) -> str:
    return content if isinstance(content, str) else json.dumps(content, ensure_ascii=False, allow_nan=False)


def reason_of(error: BaseException) -> str:
    return f"{type(error).__name__}: {error}"[:250]


async def call(function: Callable[[Any], Any], argument: Any) -> Any:
    """A plain function runs in a thread, so that it may block."""
    made = function(argument) if inspect.iscoroutinefunction(function) else await asyncio.to_thread(function, argument)
    return await made if inspect.isawaitable(made) else made
