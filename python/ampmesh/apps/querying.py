"""`agent.sources`. The agent's node asks all sources, with the permissions of the agent's token."""

import asyncio
import json
from collections.abc import Awaitable, Callable, Mapping, Sequence
from typing import TYPE_CHECKING, Any, TypedDict

from ..connection.node import Node
from ..define.journal.recording import recorded
from ..protocol.environment import read_environment

if TYPE_CHECKING:
    from typing import Unpack

Result = dict[str, Any]
# Longer than the longest query with its merge.
TIMEOUT_SECONDS = 300


class Scope(TypedDict, total=False):
    """Which machines, sources, files and times are read. `timeout` is in seconds."""

    on: str
    owner: str
    path: str
    since: str
    until: str
    timeout: float
    silence: float
    """The seconds to wait for a machine that answers no probe. By default, the whole timeout."""


class LineFilter(Scope, total=False):
    """`pattern` has the syntax of RE2."""

    pattern: str
    ignore_case: bool


async def post_to_sources(node: Node, operation: str, request: Mapping[str, Any]) -> Result:
    """Call `/sources/OPERATION`."""
    path = f"/sources/{operation}" + (f"?environment={read_environment()}" if read_environment() else "")
    body = json.dumps({name: value for name, value in request.items() if value is not None}).encode()

    def post() -> Result:
        with node.open("POST", path, body, timeout=TIMEOUT_SECONDS) as response:
            return dict(json.load(response))

    return await asyncio.to_thread(post)


class Sources:
    """Each result has the fields of docs/reference/sources.md#queries.

    A missing source raises nothing, so check `result["coverage"]["isComplete"]`.
    """

    def __init__(self, post: Callable[[str, Mapping[str, Any]], Awaitable[Result]]) -> None:
        self._post = post

    @recorded("sources.catalogue")
    async def catalogue(self, **scope: "Unpack[Scope]") -> Result:
        """List the tables, columns and logs that `query` can read."""
        return await self._send("catalogue", **scope)

    @recorded("sources.query")
    async def query(
        self,
        sql: str | dict[str, str],
        *,
        whole: bool | None = None,
        explain: bool | None = None,
        merge: str | None = None,
        contains: str | None = None,
        **scope: "Unpack[Scope]",
    ) -> Result:
        """Run read-only SQL. With `whole`, it is one statement over the rows of all sources.

        Otherwise it runs at each source that has its tables, and then `merge` runs over the table `parts`.
        """
        return await self._send("query", sql=sql, whole=whole, explain=explain, merge=merge, contains=contains, **scope)

    @recorded("sources.grep")
    async def grep(
        self, text: str | None = None, *, context: int = 0, limit: int | None = None, **scope: "Unpack[LineFilter]"
    ) -> Result:
        """Find the newest lines that have this exact text or a pattern, and count all of them."""
        return await self._send("grep", text=text, context=context, limit=limit, **scope)

    @recorded("sources.follow")
    async def follow(
        self, text: str | None = None, *, cursor: str | None = None, wait: float = 0, **scope: "Unpack[LineFilter]"
    ) -> Result:
        """Return the log lines since the `cursor` of the last result, waiting up to `wait` seconds for one."""
        return await self._send("follow", text=text, cursor=cursor, waitMs=round(wait * 1_000), **scope)

    @recorded("sources.open")
    async def open(self, record: Mapping[str, Any], *, context: int | None = None) -> Result:
        """Return a found record with the lines around it."""
        return await self._post("open", {**record, "context": context})

    @recorded("sources.lookup")
    async def lookup(self, identifiers: str | Sequence[str], **scope: "Unpack[Scope]") -> Result:
        """Find the records that have an identifier as a whole token."""
        wanted = [identifiers] if isinstance(identifiers, str) else list(identifiers)
        return await self._send("lookup", identifiers=wanted, **scope)

    @recorded("sources.match")
    async def match(self, text: str, **scope: "Unpack[Scope]") -> Result:
        """Find the records that have the most words of a text."""
        return await self._send("match", text=text, **scope)

    @recorded("sources.changes")
    async def changes(self, **scope: "Unpack[Scope]") -> Result:
        """List what is different from the time before `since`."""
        return await self._send("changes", **scope)

    async def _send(
        self,
        operation: str,
        *,
        timeout: float | None = None,
        silence: float | None = None,
        ignore_case: bool | None = None,
        **fields: object,
    ) -> Result:
        if silence is not None:
            fields["silenceMs"] = round(silence * 1_000)
        timeout_ms = None if timeout is None else round(timeout * 1_000)
        return await self._post(operation, {**fields, "timeoutMs": timeout_ms, "ignoreCase": ignore_case})
