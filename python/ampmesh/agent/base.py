"""An agent's settings and state, and the declaration of its skills."""

import asyncio
import math
import time
from collections.abc import AsyncIterable, Awaitable, Callable, Iterable, Mapping, Sequence
from contextlib import AbstractContextManager
from functools import partial
from typing import TYPE_CHECKING, Any, Literal, TypeVar

from ..apps.jobs import Job, Space
from ..apps.querying import post_to_sources
from ..connection.connection import Connection
from ..connection.keys import Key
from ..connection.liveness import holding_deadline, repeat_if_node_lost
from ..connection.node import Node, find_all_nodes, find_nodes
from ..decisions.votes import CastBallots
from ..define.calling import SkillCaller
from ..define.handlers import Handlers
from ..define.journal.steps import Steps
from ..define.llm.llm import Script
from ..define.llm.meter import AgentBudget, Meter, check_budget
from ..define.scope import in_scope
from ..define.serving import SkillHandler, check_shared_state
from ..define.skills import DEFAULT_THRESHOLD, Bidder, Capability
from ..define.sources import PER_MACHINE_TAG, FindRecords, ListChanges, ReadLog, SourceTable, define_source
from ..define.tracing.own_consent import read_consent, withdraw_consent
from ..define.tracing.wait_span import open_wait_span
from ..define.typed import HandlerOptions, In, Out, Skill, check_options, misuse
from ..protocol.wire import AmpError
from ..queue.queues import QueuedTask
from ..request.questions import OnQuestion
from ..work.tasks import Task, Tasks

if TYPE_CHECKING:
    from typing import Unpack


Worker = TypeVar("Worker", bound=Callable[[Task], Any])
Contributor = TypeVar("Contributor", bound=Callable[[Job], Any])
QueueWorker = TypeVar("QueueWorker", bound=Callable[[QueuedTask], Any])
Made = Awaitable[Out] | Iterable[Out] | AsyncIterable[Out]
Implementation = Callable[[In], Out | Made[Out]] | Callable[[In, Task], Out | Made[Out]]


class AgentBase(Handlers, Steps):
    # `Agent` sets these attributes when it joins.
    _typed: list[SkillHandler]
    _caller: SkillCaller
    _tasks: Tasks
    _meter: Meter | None
    _bidder: Bidder

    def __init__(
        self,
        name: str,
        *,
        node: str | None = None,
        token: str | None = None,
        threshold: float = DEFAULT_THRESHOLD,
        at_once: int | None = None,
        description: str | None = None,
        failover: bool = False,
        run_once: Sequence[Literal["on_topic", "on_fact", "on_belief", "on_trace"]] | None = None,
        budget: AgentBudget | None = None,
    ) -> None:
        super().__init__(run_once)
        self._certify: Callable[[Connection], Awaitable[None]] | None = None
        """Set by the host of a replica. It announces the proof that the agent is an instance."""
        self.name = name
        self._description = description
        self._failover = failover
        self._find: Callable[[], list[Node]] = partial(find_all_nodes if failover else find_nodes, node, token)
        self._replica_key: Key | None = None
        """Set for a replica in a test."""
        self._stopping: asyncio.Task[None] | None = None
        self._script: Script | None = None
        self._find_answers: Callable[[], OnQuestion | None] = lambda: None
        """In a test: returns the script for questions that no caller takes."""
        self._budget = {} if budget is None else budget
        check_budget(self._budget, AgentBudget)
        self._threshold = threshold
        self._at_once = at_once
        self._skills: list[Capability] = []
        self._seen: dict[str, None] = {}
        self._queue_workers: list[tuple[str, Callable[[QueuedTask], Any]]] = []
        self._asking: list[str] = []
        self._cast_ballots = CastBallots()
        self._seats: dict[str, tuple[Space, asyncio.Task[None]]] = {}

    def skill(
        self, skill: Skill[In, Out], **options: "Unpack[HandlerOptions]"
    ) -> Callable[[Implementation[In, Out]], Callable[..., Any]]:
        """Register the handler of a typed skill.

        The handler gets the input, and the `Task` if it has a second parameter.
        """
        if self._joined:
            raise misuse(f"Before the agent joins, add its skills. To change one, define and start a new {self.name}.")
        if not isinstance(skill, Skill) or skill.name in [capability.id for capability in self._skills]:
            raise misuse(
                'Before the agent joins, write @agent.skill(Skill("name", "description")) once for each skill.'
            )

        check_options("`skill`", options, HandlerOptions)

        def add(function: Callable[..., Any]) -> Callable[..., Any]:
            typed = SkillHandler(skill, function, dict(options))
            check_shared_state(typed, [capability.typed for capability in self._skills if capability.typed])
            self._skills.append(Capability(skill.name, skill.description, 0.6, function, False, False, [], typed))
            return function

        return add

    def source(
        self,
        name: str,
        *,
        lookup: FindRecords | None = None,
        match: FindRecords | None = None,
        changes: ListChanges | None = None,
        tables: dict[str, SourceTable] | None = None,
        log: ReadLog | None = None,
        mask: bool = False,
        per_machine: bool = False,
    ) -> None:
        """Add a source, which every question then asks without an LLM. Every member of the mesh can read its records.

        `lookup` gets an identifier and a `Window`, `match` the question and a `Window`, and `changes` only a `Window`.
        Each returns a list of texts, or of dicts with `text`. With `mask`, their credentials are masked.
        `tables` and the lines of `log` can be queried with SQL, and are always masked.
        With `per_machine`, each machine has its own data, so a question asks one replica on every machine.
        """
        finders: dict[str, Callable[..., Any] | None] = {"lookup": lookup, "match": match, "changes": changes}
        evaluate = partial(self._post_to_sources, "evaluate")
        skill, answer = define_source(name, finders, tables or {}, log, mask, evaluate)
        skill.tags = [PER_MACHINE_TAG] if per_machine else []
        self.skill(skill)(answer)

    def can(
        self,
        text: str,
        *,
        confidence: float = 0.6,
        examples: Iterable[str] = (),
        read_only: bool = False,
        pure: bool = False,
    ) -> Callable[[Worker], Worker]:
        """Register a handler that gets each `Task`, however it was assigned, and returns its result.

        With `read_only`, it answers each question that fits, and not only those that name its agent.
        With `pure`, the same task also has the same result each time, so its answers may be cached.
        """
        return self._add_skill(text, confidence, False, pure, list(examples), read_only)

    def contributes(self, text: str, *, confidence: float = 0.6) -> Callable[[Contributor], Contributor]:
        """Register a handler that gets a `Job` with the team's work. It is called again if its part needs revision."""
        return self._add_skill(text, confidence, True, False, [])

    def serves(self, queue: str, *, at_once: int = 1) -> Callable[[QueueWorker], QueueWorker]:
        """Register a handler that gets each `QueuedTask` of a queue, and returns its result as a JSON value."""
        if at_once < 1 or self._joined:
            raise AmpError("AMP-1502", "Register a queue handler before the agent joins, with at_once of 1 or more.")

        def add(function: QueueWorker) -> QueueWorker:
            self._queue_workers += [(queue, function)] * at_once
            return function

        return add

    @property
    def did(self) -> str:
        return self._connection.did

    def scope(self) -> AbstractContextManager[None]:
        """Within `with agent.scope():`, a thread or a task does the agent's own work, and belongs to no request."""
        return in_scope(None)

    def _find_caller(self) -> SkillCaller:
        _ = self._connection
        return self._caller

    async def _post_to_sources(self, operation: str, request: Mapping[str, Any]) -> dict[str, Any]:
        withdraw_consent()
        if self._joined is None:
            return await post_to_sources(self._find()[0], operation, request)

        ends_at = time.monotonic() + (request.get("timeoutMs") or math.inf) / 1000
        span = open_wait_span(f"sources {operation}", self._joined.name, read_consent())
        with span, holding_deadline(self._joined, f"The request `{operation}`", ends_at):
            connection = self._joined
            return await repeat_if_node_lost(connection, lambda: post_to_sources(connection.node, operation, request))

    @property
    def _connection(self) -> Connection:
        if self._joined is None:
            raise AmpError("AMP-1211", "The agent has not joined. Use `await agent.start()` or `async with agent:`.")
        return self._joined

    def _add_skill(
        self,
        text: str,
        confidence: float,
        is_for_teams: bool,
        is_pure: bool,
        examples: list[str],
        read_only: bool = False,
    ) -> Callable[[Any], Any]:
        if not isinstance(text, str) or not text.strip() or self._joined:
            raise AmpError("AMP-1502", 'Declare a capability before joining: @agent.can("Counts the words of a text").')

        def add(function: Callable[[Any], Any]) -> Callable[[Any], Any]:
            self._skills.append(
                Capability(
                    f"can-{len(self._skills)}",
                    text,
                    confidence,
                    function,
                    is_for_teams,
                    is_pure,
                    examples,
                    None,
                    read_only,
                )
            )
            return function

        return add
