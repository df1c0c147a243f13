"""The pass of a request's payer, which an agent passes on unread. protocol/calls/terms/payer.ts describes it."""

import re
from collections.abc import Mapping
from dataclasses import dataclass
from typing import Any

PAYER_MARK = "amp/payer"
PAID_TYPES = ("award", "ballot", "broadcast", "cfp", "handoff", "invite")


@dataclass(eq=False)
class Payer:
    text: str
    """That of a stored task changes, because each renewal of its lease brings a new one."""


def to_payer(text: object) -> Payer | None:
    return Payer(text) if isinstance(text, str) and re.fullmatch(r"[!-~]{1,2048}", text) else None


def payer_of_message(message: Mapping[str, Any]) -> Payer | None:
    return to_payer(message.get("ext", {}).get(PAYER_MARK))


def show_pass(payer: Payer | None) -> str | None:
    """The pass for a field of a message to a node."""
    return payer.text if payer is not None else None
