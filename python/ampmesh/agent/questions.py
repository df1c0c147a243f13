"""An agent's questions to the mesh, to its documents and to its sources."""

import asyncio
import os
from collections.abc import Callable, Iterable, Sequence
from functools import cached_property
from typing import Literal

from ..apps.asking import Answer, Budget, ask
from ..apps.querying import Sources
from ..apps.runs import Runs
from ..apps.searching import Documents, SearchResult, search
from ..apps.streaming import Listeners
from ..define.journal.recording import recorded
from ..define.tracing.own_consent import withdraw_consent
from ..protocol.environment import read_address
from ..protocol.wire import AmpError, Content, as_text
from ..thinking.reports import report_unknown
from .requests import AgentRequests


class AgentQuestions(AgentRequests):
    def mesh_tool(self, *, budget: Budget | None = None) -> Callable[[str], str]:
        """A plain function that asks the mesh, to pass as a tool to an LLM framework. `budget` applies to each call."""

        def ask_mesh(question: str) -> str:
            """Ask the other agents of the mesh for something that you cannot find out or do yourself."""
            try:
                answer = asyncio.run(self.ask(question, budget=budget))
            except AmpError as error:
                return f"The mesh gave no answer: {error}"
            missing = [] if answer.is_complete else ["This answer is incomplete.", *answer.open]
            return "\n".join([answer.text, *missing])

        return ask_mesh

    @recorded("ask", lambda answer: answer.text)
    async def ask(
        self,
        content: Content,
        *,
        to: str | None = None,
        files: Iterable[str | os.PathLike[str]] = (),
        timeout: float = 960,
        fresh: bool = False,
        budget: Budget | None = None,
        vote: int | Literal["auto"] | None = None,
        options: Sequence[str] | None = None,
        since: str | None = None,
        until: str | None = None,
        on: str | None = None,
        audience: list[str] | None = None,
        on_text: Callable[[str], object] | None = None,
        on_text_reset: Callable[[], object] | None = None,
        on_activity: Callable[[str], object] | None = None,
    ) -> Answer:
        """Ask the mesh, or give a task `to` one agent, by name or DID. Raises `AmpError` if there is no answer.

        `on_text` gets the answer in pieces while it is written. `on_text_reset` withdraws the pieces so far.
        `on_activity` gets a line for each step of the team.
        """
        withdraw_consent()
        listeners = Listeners(on_text, on_text_reset, on_activity)
        node = self._joined.node if self._joined else self._find()[0]
        labels = None if options is None else list(options)
        given = {"budget": budget, "vote": vote, "options": labels, "since": since, "until": until, "on": on}
        settings = {name: value for name, value in {**given, "audience": audience}.items() if value is not None}
        if settings and to is not None:
            raise AmpError(
                "AMP-1502", "`budget`, `vote`, `since`, `on` and `audience` apply only to a team job, not to `to`."
            )
        # The node runs the job, and its reply has no usage.
        if self._joined:
            await report_unknown(self._connection)

        self._asking.append(as_text(content))
        try:
            return await asyncio.wait_for(
                ask(node, content, to and read_address(to), files, {"fresh": fresh, **settings}, listeners), timeout
            )
        except TimeoutError:
            raise AmpError("AMP-1505", f"No answer came within {timeout} s.") from None
        finally:
            self._asking.remove(as_text(content))

    @recorded("search", lambda found: f"{len(found.passages)} passages")
    async def search(
        self,
        text: str,
        *,
        limit: int = 10,
        all_owners: bool = False,
        owners: list[str] | None = None,
        path: str | None = None,
        since: str | None = None,
        until: str | None = None,
        on: str | None = None,
    ) -> SearchResult:
        """Find passages in the documents that the mesh shares, the best first. No LLM is involved."""
        withdraw_consent()
        node = self._joined.node if self._joined else self._find()[0]
        return await search(node, text, limit, all_owners, owners=owners, path=path, since=since, until=until, on=on)

    # Unlike a property, this lets a subclass have an attribute of the same name.
    @cached_property
    def sources(self) -> Sources:
        """Query, grep and follow the logs, databases and history of all machines."""
        return Sources(self._post_to_sources)

    @cached_property
    def runs(self) -> Runs:
        """Start stored batches, and follow, cancel and retry stored work of every kind."""
        return Runs(lambda: self._joined.node if self._joined else self._find()[0])

    @property
    def documents(self) -> Documents:
        """Lists, reads and queries the shared files."""
        return Documents(self._joined.node if self._joined else self._find()[0])
