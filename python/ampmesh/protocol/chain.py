"""One event and all that follows from it. protocol/calls/terms/chain.ts describes its text."""

import hashlib
import re
from dataclasses import dataclass

FEATURE = "chains"
CHAIN_MARK = "amp/chain"
FORM = re.compile(r"[0-9a-f]{16}/\d{1,9}(/[\w.~-]{1,24}){0,6}", re.ASCII)
CIRCLE_MAX = 6
DEPTH_MAX = 999_999_999


@dataclass(frozen=True)
class Chain:
    id: str
    depth: int = 1
    circle: tuple[str, ...] = ()
    """The agents that have caused the latest events, each once, the latest last."""

    def __str__(self) -> str:
        return "/".join([self.id, str(self.depth), *self.circle])

    def extend(self, agent: str) -> "Chain":
        """The chain of an event that this agent causes. Those before its previous turn are not part of its circle."""
        name = re.sub(r"[^\w.~-]", "_", agent, flags=re.ASCII)[:24]
        since = self.circle[self.circle.index(name) + 1 :] if name in self.circle else self.circle
        return Chain(self.id, min(self.depth + 1, DEPTH_MAX), (*since, name)[-CIRCLE_MAX:])


def begin_chain(event: str) -> Chain:
    """`event` identifies the first event, so all who react to it agree on the chain's id."""
    return Chain(hashlib.sha256(event.encode(errors="replace")).hexdigest()[:16])


def parse_chain(text: object) -> Chain | None:
    if not isinstance(text, str) or not FORM.fullmatch(text):
        return None
    id, depth, *circle = text.split("/")
    return Chain(id, int(depth), tuple(circle))
