"""Cuts and mends texts, as protocol/text/cut-text.ts and mend-texts.ts do. Half a surrogate pair cannot be signed."""

import json
from collections.abc import Sequence
from typing import Any

from .wire import AmpError, Message

# A vote takes no files. protocol/errors.ts has the same advice.
ADVICE_ON_LONG_VOTE = (
    "Keep the question and its options short, and let the voters get long material by calling a skill."
)


def mend_text(text: str) -> str:
    """Replaces each half of a surrogate pair with U+FFFD. Python makes those from file names that are not UTF-8."""
    return text if text.isascii() else text.encode("utf-16-le", "surrogatepass").decode("utf-16-le", "replace")


def cut_text(text: str, length_max: int) -> str:
    """The start of a text, in whole code points. A node's limits count UTF-16 code units, and an emoji has two."""
    units = mend_text(text[: length_max + 1]).encode("utf-16-le")
    return units[: 2 * length_max].decode("utf-16-le", "ignore")


def count_units(text: str) -> int:
    """The length of a text as a node counts it."""
    return len(text.encode("utf-16-le", "surrogatepass")) // 2


def check_question(question: str, length_max: int = 65_536) -> None:
    """Names the caller's own field, which has another name in the message that a node would refuse."""
    if (length := count_units(question)) > length_max:
        what = f"`question`: The text has {length} characters; the limit is {length_max}."
        raise AmpError("AMP-1002", f"{what} {ADVICE_ON_LONG_VOTE}", {"path": "question"})


def check_options(options: Sequence[object]) -> None:
    """Signing would mend half a character, and the outcome would then equal none of the options."""
    for at, option in enumerate(options):
        if isinstance(option, str) and mend_text(option) != option:
            what = f"`options[{at}]` holds half a character: a surrogate code point."
            todo = 'Mend it with `.encode(errors="replace").decode()`.'
            raise AmpError("AMP-1001", f"{what} {todo}", {"path": f"options[{at}]"})


def find_largest(fields: Message) -> str:
    """The path of the largest field, such as `claim.value`."""
    name = max(fields, key=lambda name: len(json.dumps(fields[name])))
    inner = fields[name]
    return cut_text(f"{name}.{find_largest(inner)}", 100) if isinstance(inner, dict) and inner else str(name)


def write_frame(fields: Message) -> str:
    """The JSON of a message that a node reads, with every text and key well-formed."""
    text = json.dumps(fields, ensure_ascii=False, allow_nan=False)
    mended = mend_text(text)
    if mended != text:
        json.loads(mended, object_pairs_hook=_refuse_equal_keys)
    return mended


def _refuse_equal_keys(pairs: list[tuple[str, Any]]) -> None:
    if len({key for key, _ in pairs}) < len(pairs):
        raise AmpError("AMP-1001", "Two keys differ only in half a surrogate pair.")
