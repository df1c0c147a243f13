"""Federated document search. The node runs it, under the identity of the token."""

import asyncio
import json
from collections.abc import Sequence
from dataclasses import dataclass
from typing import Any

from ..connection.node import Node
from ..define.journal.recording import recorded
from ..define.tracing.own_consent import withdraw_consent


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


@dataclass(frozen=True)
class Document:
    agent: str
    """The owner's DID."""
    name: str
    file: str
    title: str | None
    date: str | None
    bytes: int


@dataclass(frozen=True)
class DocumentList:
    files: list[Document]
    match_count: int
    """The number of files that match. An owner lists at most 2,000."""
    unanswered: list[tuple[str, str]]


@dataclass(frozen=True)
class Table:
    columns: list[str]
    rows: list[list[str | None]]
    """Values are text, so that decimals stay exact."""
    is_cut: bool
    """The query had more rows than these."""
    notices: tuple[str, ...] = ()
    """What may have changed the result, such as rows that were left out."""


@dataclass(frozen=True)
class Documents:
    """The files that the mesh shares. They stay with their owners."""

    _node: Node

    @recorded("documents.list")
    async def list(
        self,
        *,
        owners: Sequence[str] | None = None,
        path: str | None = None,
        since: str | None = None,
        until: str | None = None,
    ) -> DocumentList:
        found = await self._send("list", owners=owners and [*owners], path=path, since=since, until=until)
        files = [Document(**{name: file.get(name) for name in Document.__annotations__}) for file in found["files"]]
        return DocumentList(
            files, found["matchCount"], [(source["name"], source["reason"]) for source in found["unanswered"]]
        )

    @recorded("documents.read")
    async def read(
        self,
        file: str,
        *,
        owner: str | None = None,
        page: int | None = None,
        section: str | None = None,
        lines: tuple[int, int] | None = None,
    ) -> Sequence[Passage]:
        """Read all passages of a file, or those of one page, section or range of lines."""
        first, last = lines or (None, None)
        wanted = {"file": file, "owner": owner, "page": page, "section": section, "line": first, "lastLine": last}
        passages: tuple[Passage, ...] = ()
        while True:
            found = await self._send("read", **wanted, offset=len(passages))
            passages += tuple(map(_to_passage, found["passages"]))
            if len(passages) >= found["matchCount"]:
                return passages

    @recorded("documents.query")
    async def query(self, file: str, sql: str, *, owner: str | None = None, sheet: str | None = None) -> Table:
        """Run one SELECT at the owner of a CSV file or spreadsheet. The table is named `t`."""
        found = await self._send("query", file=file, sql=sql, owner=owner, sheet=sheet)
        return Table(found["columns"], found["rows"], found["isCut"], tuple(found.get("notices", ())))

    async def _send(self, kind: str, **fields: object) -> Any:
        withdraw_consent()
        body = json.dumps({kind: {name: value for name, value in fields.items() if value is not None}}).encode()
        return json.loads(await asyncio.to_thread(self._node.fetch, "POST", "/page/files", body))


def _to_passage(fields: dict[str, Any]) -> Passage:
    values: dict[str, Any] = {name: fields.get(name) for name in Passage.__annotations__}
    return Passage(**values)


async def search(node: Node, text: str, limit: int, all_owners: bool, **filters: object) -> SearchResult:
    given = {name: value for name, value in filters.items() if value is not None}
    body = json.dumps({"text": text, "limit": limit, "all": all_owners, **given}).encode()
    found = json.loads(await asyncio.to_thread(node.fetch, "POST", "/page/search", body))
    passages = [_to_passage(passage) for passage in found["passages"]]
    return SearchResult(
        passages, found["asked"], [(source["name"], source["reason"]) for source in found["unanswered"]]
    )
