"""The texts in which state queues store inputs, outputs, steps and states, and the ids that are derived from them."""

import hashlib
import json
from typing import Any

from ...calls.values import PAYLOAD_BYTES_MAX, encode, to_json, unpack
from ...connection.connection import Connection
from ...protocol.environment import qualify
from ...protocol.wire import AmpError, Message, log, remember

QUEUE_PREFIX = "@state."

_warned: dict[str, None] = {}


def queue_of_state(state: str) -> str:
    return QUEUE_PREFIX + qualify("state", state)


def without_none(fields: Message) -> Message:
    return {name: value for name, value in fields.items() if value is not None}


def to_text(what: str, value: Any, **head: Any) -> str:
    """The payload of a call as JSON text, which a queue stores unchanged."""
    return write_text(what, {**without_none(head), **encode(what, value)})


def write_text(what: str, payload: Message) -> str:
    text = to_json(payload)
    if len(text) > PAYLOAD_BYTES_MAX:
        raise AmpError("AMP-1002", f"{what} has more than {PAYLOAD_BYTES_MAX} characters as JSON.")
    return text


async def from_text(connection: Connection, text: str) -> Message:
    payload = json.loads(text)
    own = {"value": payload.get("value"), "types": payload.get("types", [])}
    return {**payload, "value": await unpack(connection.node, own, connection.did)}


def derive_id(*parts: str | int) -> str:
    """A hash of the parts, in the form of the other ids of tasks. client/define/keyed/texts.ts derives the same."""
    digits = hashlib.sha256(to_json(parts).encode()).hexdigest()
    return f"{digits[:8]}-{digits[8:12]}-7{digits[12:15]}-8{digits[15:18]}-{digits[18:30]}"


def warn_once(line: str) -> None:
    if line not in _warned:
        remember(_warned, line, None)
        log.warning("%s", line)
