"""The decorators through which an agent reacts to the mesh."""

import asyncio
import inspect
import re
from collections.abc import Awaitable, Callable, Sequence
from typing import Any, TypeVar

from ..connection.connection import Connection
from ..connection.topic_gaps import TopicGap, TopicSubscription, warn_of_gap
from ..decisions.votes import Ballot
from ..graph.beliefs import BeliefChange, BeliefWatch
from ..graph.claims import Claim, chain_of_claim
from ..graph.graph import Graph, Trace, check_location, check_predicate, watch_claims, watch_traces
from ..protocol.chain import CHAIN_MARK, Chain
from ..protocol.environment import qualify_topic
from ..protocol.request_terms import RequestTerms
from ..protocol.wire import Message
from ..work.offers import Offer
from .chains import chain_of_event
from .followers import Follower, RecordBatch
from .run_handler import handling
from .running import call
from .scope import Scope
from .shared_events import SharedEvent, SharedEvents
from .skills import Broadcast, CallForBids, TimedBid
from .tracing.handler_span import TracedHandler
from .typed import In, Topic, misuse, parse, suggest

Function = TypeVar("Function", bound=Callable[..., Any])
Hook = TypeVar("Hook", bound=Callable[[], Any])
Voter = TypeVar("Voter", bound=Callable[[Ballot], Any])
Bid = TypeVar("Bid", bound=Callable[[CallForBids], float | TimedBid | None | Awaitable[float | TimedBid | None]])
Offerer = TypeVar("Offerer", bound=Callable[[Broadcast], Offer | None | Awaitable[Offer | None]])
ClaimListener = TypeVar("ClaimListener", bound=Callable[[Claim], Any])
BeliefListener = TypeVar("BeliefListener", bound=Callable[[BeliefChange], Any])
RecordListener = TypeVar("RecordListener", bound=Callable[[RecordBatch], Any])
TraceListener = TypeVar("TraceListener", bound=Callable[[Trace], Any])
GapListener = TypeVar("GapListener", bound=Callable[[TopicGap], Any])
Listener = TypeVar("Listener", bound=Callable[[Message], Any])

MESSAGE_TYPES = """
accept answer approve award ballot bid broadcast build_on cancel capability_match cfp channel_close channel_data
channel_open concern decided decline dissolve escalate event failure handoff handoff_response invite leave partial pong
progress proposal question receipt refuse result review revise sync
""".split()


class Handlers:
    """Each handler may be a regular or an `async` function. Only an `async` one can use the agent's methods."""

    def __init__(self, run_once: Sequence[str] | None = None) -> None:
        if not set(run_once or ()) <= {"on_topic", "on_fact", "on_belief", "on_trace"}:
            raise misuse('`run_once` takes a list of "on_topic", "on_fact", "on_belief" and "on_trace".')
        self._run_once = run_once or ()
        self._has_run_once = run_once is not None
        self._shared_events: SharedEvents | None = None
        self._joined: Connection | None = None
        self._starting: asyncio.Task[None] | None = None
        self._handlers: dict[str, Callable[..., Any]] = {}
        self._listeners: list[tuple[str, Callable[[Message], Any]]] = []
        self._topics: list[tuple[Topic[Any], Callable[[Any], Any]]] = []
        self._log_followers: dict[str, Follower] = {}
        self._trace_listeners: list[tuple[str, Callable[[Trace], Any]]] = []
        self._belief_listeners: list[tuple[str, Callable[[BeliefChange], Any]]] = []

    def __setattr__(self, name: str, value: object) -> None:
        if name.startswith("on_") and callable(value) and type(self).__module__.split(".")[0] == "ampmesh":
            raise misuse(f"Register a handler with a decorator, such as @agent.on_claim, instead of assigning {name}.")
        super().__setattr__(name, value)

    def on_start(self, function: Hook) -> Hook:
        """Runs once the agent has joined. It may run for as long as the agent does."""
        return self._register("on_start", function)

    def on_stop(self, function: Hook) -> Hook:
        return self._register("on_stop", function)

    def on_bid(self, function: Bid) -> Bid:
        """Gets each `CallForBids` for one of its skills. Returns a confidence from 0 to 1, or None to stay out."""
        return self._register("on_bid", function)

    def on_ballot(self, function: Voter) -> Voter:
        """Gets each `Ballot`. Returns an option, a list for the rules "approval" and "ranked", or None to abstain."""
        return self._register("on_ballot", function)

    def votes(self, function: Voter) -> Voter:
        """The earlier name of `on_ballot`. It also replaces a handler."""
        self._handlers["on_ballot"] = function
        return function

    def on_broadcast(self, function: Offerer) -> Offerer:
        """Gets every `Broadcast`, and returns an `Offer` or None. Without it, the agent offers a matching skill."""
        return self._register("on_broadcast", function)

    def on_claim(self, function: ClaimListener) -> ClaimListener:
        """Gets each new `Claim` of another agent, once. It may return "support" or "dispute" to attest the claim."""
        return self._register("on_claim", function)

    def on_fact(self, function: ClaimListener) -> ClaimListener:
        """Gets each `Claim` that becomes a fact, once."""
        return self._register("on_fact", function)

    def on_belief(self, predicate: str) -> Callable[[BeliefListener], BeliefListener]:
        """Gets a `BeliefChange` for each belief that exists at the start, changes or ends. At most once a second."""
        if not isinstance(predicate, str) or self._joined:
            raise misuse('Before the agent joins, write @agent.on_belief("predicate").')
        check_predicate(predicate)

        def add(function: BeliefListener) -> BeliefListener:
            self._belief_listeners.append((predicate, function))
            return function

        return add

    def on_trace(self, prefix: str) -> Callable[[TraceListener], TraceListener]:
        """Gets each `Trace` under `prefix` that exists at the start, appears or grows. It is checked once a second."""
        if not isinstance(prefix, str) or not prefix or self._joined:
            raise misuse('Before the agent joins, write @agent.on_trace("prefix/").')
        check_location("prefix", prefix)

        def add(function: TraceListener) -> TraceListener:
            self._trace_listeners.append((prefix, function))
            return function

        return add

    def on_record(
        self,
        name: str,
        *,
        text: str | None = None,
        pattern: str | None = None,
        ignore_case: bool = False,
        on: str | None = None,
        owner: str | None = None,
        path: str | None = None,
    ) -> Callable[[RecordListener], RecordListener]:
        """Gets each new log line that matches in a `RecordBatch`, at least once and on one replica.

        The cursor is stored under `name`. If the handler raises an error, it gets those records again.
        """
        is_name = isinstance(name, str) and re.fullmatch(r"[\w-]{1,48}", name, re.ASCII)
        if not is_name or name in self._log_followers or self._joined:
            raise misuse('Before the agent joins, write @agent.on_record("name", text="ERROR") once for each name.')

        texts = {"text": text, "pattern": pattern, "on": on, "owner": owner, "path": path}
        for option, value in texts.items():
            if value is not None and not (isinstance(value, str) and value):
                raise misuse(f"`on_record` takes a text as `{option}`, not {value!r}.")

        def add(function: RecordListener) -> RecordListener:
            self._log_followers[name] = Follower({**texts, "ignore_case": ignore_case}, function)
            return function

        return add

    def on_topic(self, topic: Topic[In]) -> Callable[[Callable[[In], Any]], Callable[[In], Any]]:
        """Gets each message that another agent publishes."""
        if not isinstance(topic, Topic) or self._joined:
            raise misuse('Before the agent joins, write @agent.on_topic(Topic("name")).')

        def add(function: Callable[[In], Any]) -> Callable[[In], Any]:
            self._topics.append((topic, function))
            return function

        return add

    def on_gap(self, function: GapListener) -> GapListener:
        """Gets a `TopicGap` when messages of a topic were lost. Without it, the agent logs a warning."""
        return self._register("on_gap", function)

    def on(self, type: str) -> Callable[[Listener], Listener]:
        """Gets each protocol message of this type, such as "question" or "receipt"."""
        if type not in MESSAGE_TYPES:
            hint = suggest(f"on_{type}", filter(lambda name: name.startswith("on_"), dir(Handlers)))
            raise misuse(
                f'An agent receives no message of the type "{type}".{suggest(str(type), MESSAGE_TYPES) or hint}'
            )

        def add(function: Listener) -> Listener:
            self._listeners.append((type, function))
            return function

        return add

    def _describe_undecided(self, name: str) -> str | None:
        """Says why the agent cannot have several replicas, if that is so."""
        handlers = {
            "on_topic": self._topics,
            "on_fact": "on_fact" in self._handlers,
            "on_belief": self._belief_listeners,
            "on_trace": self._trace_listeners,
        }
        kinds = [kind for kind, is_used in handlers.items() if is_used]
        if self._has_run_once or not kinds:
            return None
        return (
            f"Every replica of {name} would handle each event. For one replica, give it `run_once={kinds}`. "
            "For all, as a cache needs, give it `run_once=[]`."
        )

    def _register(self, name: str, function: Function) -> Function:
        if not callable(function) or self._joined or name in self._handlers:
            raise misuse(f"Write @agent.{name} above one function, without arguments, before the agent joins.")
        self._handlers[name] = function
        return function

    async def _subscribe(self, connection: Connection) -> None:
        async def judge(claim: Claim) -> None:
            stance = await call(self._handlers["on_claim"], claim)
            if stance in ("support", "dispute"):
                await Graph(connection).attest(claim.id, stance)
            # A lambda may return anything by accident, so only what looks like a verdict is refused.
            elif isinstance(stance, bool) or (isinstance(stance, str) and stance.isalpha()):
                raise misuse(f'`on_claim` must return "support", "dispute" or None, not {stance!r}.')

        def on_claim(kind: str, claim: Claim) -> None:
            if function := self._handlers.get(f"on_{kind}"):
                handler = judge if kind == "claim" else function
                self._react(connection, f"on_{kind}", claim.id, handler, lambda: claim, chain_of_claim(claim))

        def deliver(topic: Topic[Any], function: Callable[[Any], Any], of: str) -> Callable[[Message], object]:
            def read(event: Message) -> Any:
                return parse(f"A message of the topic {topic.name}", topic.schema, event["message"]["content"])

            def react(event: Message) -> object:
                id = event["message"]["id"]
                ext = event["message"].get("ext", {})
                chain = chain_of_event(ext.get(CHAIN_MARK), id)
                return self._react(
                    connection,
                    "on_topic",
                    id,
                    function,
                    lambda: read(event),
                    chain,
                    of,
                    sent_at=event["message"].get("at"),
                )

            return react

        def on_gap(gap: TopicGap) -> None:
            self._react(connection, "on_gap", gap.topic, self._handlers.get("on_gap", warn_of_gap), lambda: gap)

        if {"on_claim", "on_fact"} & self._handlers.keys():
            await watch_claims(connection, on_claim)
        for index, (topic, function) in enumerate(self._topics):
            nth = sum(pattern.name == topic.name for pattern, _ in self._topics[:index])
            listener = deliver(topic, function, f"{topic.name} {nth}")
            await TopicSubscription(connection, listener, on_gap).start(qualify_topic(topic.name))

    def _start(self, connection: Connection) -> None:
        def deliver(prefix: str, function: Callable[[Trace], Any]) -> Callable[[Trace, Chain | None, float], object]:
            return lambda trace, chain, at: self._react(
                connection, "on_trace", trace.location, function, lambda: trace, chain, f"{prefix} {trace.kind}", at
            )

        for prefix, function in self._trace_listeners:
            connection.spawn(watch_traces(connection, prefix, deliver(prefix, function), "on_trace" in self._run_once))
        for predicate, listener in self._belief_listeners:
            connection.spawn(self._follow_beliefs(connection, predicate, listener))
        self._starting = connection.spawn(self._run_hook("on_start"))

    async def _follow_beliefs(
        self, connection: Connection, predicate: str, function: Callable[[BeliefChange], Any]
    ) -> None:
        async def handle(change: BeliefChange) -> None:
            async with connection.workload.hold():
                chain = chain_of_claim(change.belief.claim) if change.belief else None
                await run_reaction(connection.name, "on_belief", function, change, chain)

        async def deliver(change: BeliefChange) -> None:
            await asyncio.wait([connection.spawn(handle(change))])

        await BeliefWatch(connection, predicate, deliver, "on_belief" in self._run_once).start()

    async def _run_hook(self, name: str) -> None:
        if function := self._handlers.get(name):
            await (function() if inspect.iscoroutinefunction(function) else call(lambda _: function(), None))

    def _react(
        self,
        connection: Connection,
        kind: str,
        event: str,
        function: Callable[[Any], Any],
        read: Callable[[], Any],
        chain: Chain | None = None,
        of: str = "",
        at: float = 0,
        sent_at: int | None = None,
    ) -> asyncio.Task[None]:
        """Runs a handler for an event that every replica sees. `of` tells the handlers of one kind apart."""

        async def run() -> None:
            await run_reaction(connection.name, kind, function, read(), chain)

        async def handle() -> None:
            async with connection.workload.hold():
                shared = self._shared_events if kind in self._run_once else None
                await (shared.take(event, SharedEvent(f"{kind} {of} {event}", at, run), sent_at) if shared else run())

        return connection.spawn(handle())


async def run_reaction(
    agent: str,
    name: str,
    function: Callable[[Any], Any],
    event: Any,
    chain: Chain | None = None,
    trace: str | None = None,
) -> None:
    """Nobody waits for a reaction, so it has no deadline."""
    cause: Message = {"ampmesh.chain.id": chain.id, "ampmesh.chain.depth": chain.depth} if chain else {}
    traced = TracedHandler(agent, name, attributes=cause)
    with handling(Scope(traceparent=trace, terms=RequestTerms(chain=chain), is_reaction=True, traced=traced)):
        await call(function, event)
