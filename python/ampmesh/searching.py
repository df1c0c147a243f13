"""Federated document search. The node runs it, under the identity of the token."""

import asyncio
import json
from dataclasses import dataclass

from .node import Node


@dataclass(frozen=True)
class Passage:
    agent: str
    """The owner's DID."""
    name: str
    file: str
    text: str
    score: float
    page: int | None
    heading: str | None
    line: int | None
    title: str | None = None
    date: str | None = None
    """The document's date as YYYY-MM-DD."""
    details: list[str] | None = None
    """Sentences on the passage's headings, the links that led to it, its copies, and unread parts of its file."""


@dataclass(frozen=True)
class SearchResult:
    passages: list[Passage]
    asked: int
    """The number of owners that were contacted."""
    unanswered: list[tuple[str, str]]
    """The name of each owner that gave no result, with the reason."""


async def search(node: Node, text: str, limit: int, all_owners: bool, **filters: object) -> SearchResult:
    given = {name: value for name, value in filters.items() if value is not None}
    body = json.dumps({"text": text, "limit": limit, "all": all_owners, **given}).encode()
    found = json.loads(await asyncio.to_thread(node.fetch, "POST", "/page/search", body))
    passages = [Passage(**{name: one.get(name) for name in Passage.__annotations__}) for one in found["passages"]]
    return SearchResult(passages, found["asked"], [(one["name"], one["reason"]) for one in found["unanswered"]])
