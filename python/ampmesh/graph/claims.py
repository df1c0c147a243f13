"""A claim of the knowledge graph, as an agent's handlers see it."""

from dataclasses import dataclass
from typing import Any, Literal

from ..connection.connection import Connection
from ..protocol.chain import Chain, begin_chain, parse_chain
from ..protocol.wire import Message

Status = Literal["hypothesis", "fact", "disputed", "contested", "retracted"]


@dataclass(frozen=True)
class Claim:
    id: str
    text: str
    author: str
    status: Status
    subject: str | None
    predicate: str | None
    value: Any
    support: float
    """The number of independent supporters."""
    dispute: float
    lacks: str | None
    """What the claim still needs to become a fact."""
    similarity: float | None
    """In a query by `text`: how near the claim is in meaning, up to 1."""
    score: float | None = None
    """In a query by `text`: the match by words and meaning, from 0 to 1."""


def to_claim(known: Message) -> Claim:
    body = known["body"]
    details = {name: body.get(name) for name in ("subject", "predicate", "value")}
    head = {name: known[name] for name in ("id", "author", "status", "support", "dispute")}
    optional: Message = {name: known.get(name) for name in ("lacks", "similarity", "score")}
    claim = Claim(text=body["text"], **head, **details, **optional)
    if "chain" in body:
        # `_chain` is not a dataclass field, so programs do not see it.
        object.__setattr__(claim, "_chain", body["chain"])
    return claim


def chain_of_claim(claim: Claim) -> Chain:
    return parse_chain(getattr(claim, "_chain", None)) or begin_chain(claim.id)


def note_if_expiring(connection: Connection, known: Message) -> None:
    """A handler may take longer than the claim that it judges."""
    if "expiresAt" in known:
        connection.own_entries.remember(f"expiring {known['id']}", "")
