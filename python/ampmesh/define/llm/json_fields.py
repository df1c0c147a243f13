"""Reads the JSON of a caller or a model server. Servers differ, so a field that does not fit counts as absent."""

import json

from ...protocol.wire import Message


def parse_object(data: bytes | str) -> Message:
    """Returns an empty dict for data that is not a JSON object."""
    try:
        value = json.loads(data)
    except (ValueError, RecursionError):
        return {}
    return value if isinstance(value, dict) else {}


def read[Field](fields: Message, name: str, kind: type[Field]) -> Field:
    """The field, or else the empty value of its type."""
    value = fields.get(name)
    return value if isinstance(value, kind) else kind()


def read_count(fields: Message, name: str) -> int:
    return max(0, read(fields, name, int))


def list_objects(value: object) -> list[Message]:
    return [item for item in value if isinstance(item, dict)] if isinstance(value, list) else []


def read_text(content: object) -> str:
    """The text of a message's `content`, which is a string or a list of parts."""
    return content if isinstance(content, str) else "".join(read(block, "text", str) for block in list_objects(content))


def to_arguments(given: object) -> str:
    if given is None or isinstance(given, str):
        return given or ""
    return json.dumps(given, ensure_ascii=False, separators=(",", ":"))
