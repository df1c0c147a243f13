"""Reads and writes a key's state with its version."""

import json
from typing import Any

from ...calls.limiter import Refusal
from ...calls.values import encode, unpack
from ...connection.connection import Connection
from ...protocol.wire import Message
from ..running import call
from ..typed import State
from .texts import from_text, to_text, write_text

# The first entry of `types` in a stored state with a version. Release 0.13.0 expects it there.
VERSION_GUARD = [["a state with a version needs ampmesh 0.7.0"], "date"]


class NewerState(Refusal):
    """Later code has stored the state."""


async def read_state(connection: Connection, declared: State, text: str | None) -> Message:
    defaults: Message = (await from_text(connection, to_text(f"The state {declared.name}", declared.initial)))["value"]
    if text is None:
        return defaults

    stored = json.loads(text)
    version = stored.get("version", 1)
    mismatch = f"the state {declared.name} of this key has version {version}, and its code has {declared.version}"
    if version > declared.version:
        raise NewerState("invalid", mismatch)

    types = stored.get("types", [])[1 if version > 1 else 0 :]
    value = await unpack(connection.node, {"value": stored["value"], "types": types}, connection.did)
    if version < declared.version:
        if declared.migrate is None:
            raise Refusal("invalid", f"{mismatch} without `migrate`")
        if not isinstance(value := await call(declared.migrate, value, None, version), dict):
            raise TypeError("`migrate` must return the state as a dict")

    # Stored fields that this code does not know stay in the state, so a rollback loses nothing.
    return {**defaults, **value}


def write_state(declared: State, state: Any) -> str | None:
    """Returns `None` for a state that was deleted."""
    if state is None:
        return None
    if not isinstance(state, dict):
        raise TypeError("the state must be a dict, or None to delete it")

    what = f"The state {declared.name}"
    payload = encode(what, state)
    if declared.version > 1:
        payload = {"version": declared.version, **payload, "types": [VERSION_GUARD, *payload.get("types", [])]}
    return write_text(what, payload)
