"""What an agent asks of other agents: calls, coalitions, votes, claims and LLM replies."""

import asyncio
import os
import time
from collections.abc import AsyncIterator, Awaitable, Callable, Iterable, Sequence
from dataclasses import replace
from typing import TYPE_CHECKING, Any, Literal, overload

from ..apps.asking import Budget
from ..apps.board import Board
from ..connection.liveness import Liveness, holding_deadline, watch_liveness
from ..connection.node import Node, home
from ..decisions.hold_vote import VOTE_SECONDS, Vote, hold_vote
from ..decisions.vote_machines import spread_voters
from ..decisions.votes import Decision, Rule, summarize_vote
from ..define.auction.coalition import Parts, form_coalition
from ..define.calling import APPROVAL_SECONDS, SUBMITTED_SECONDS, CallInit, CallOptions
from ..define.chains import describe_next_event
from ..define.directory import AgentRef, Peer, find_by_meaning, resolve
from ..define.framework_tool import to_tool
from ..define.journal.inner_records import open_inner_records
from ..define.journal.recording import recorded
from ..define.lending import freeing_place, lending_to_listeners
from ..define.llm.llm import Llm
from ..define.llm.meter import Bill, Meter, check_budget
from ..define.llm.model_client import ModelClient, open_model_client
from ..define.llm.reply_form import to_reply_form
from ..define.llm.shared_llm import LlmMessage, LlmOptions, to_llm_request
from ..define.llm.usage_log import UsageLog
from ..define.map_skill import CONCURRENCY, map_skill
from ..define.rate_work import Receipt, Verdict, rate_work
from ..define.skills import discover
from ..define.tracing.own_consent import read_consent, read_llm_consent, withdraw_consent
from ..define.tracing.span import NoSpan
from ..define.tracing.wait_span import open_wait_span
from ..define.typed import In, Out, Skill, Topic, dump, misuse
from ..graph.graph import Graph, Traces
from ..graph.memory import Memory
from ..protocol.chain import CHAIN_MARK
from ..protocol.environment import qualify_topic
from ..protocol.wire import AmpError, Content, Message
from ..queue.queues import Queue
from ..request.ask_user import ask_user
from ..request.open_listener import OnEvent, RequestOptions
from ..request.ownership import binding_request
from ..request.questions import OnQuestion
from ..thinking.reports import report_unknown
from ..work.offers import Coalition, FinishedPart, Offer, collect_offers
from .base import AgentBase

if TYPE_CHECKING:
    from typing import Unpack


class AgentRequests(AgentBase):
    def memory(self, space: str = "commons") -> Memory:
        return Memory(self._connection, space)

    async def board(self, folder: str | os.PathLike[str] = ".") -> Board:
        """The task board of the git repository that contains `folder`."""
        return await asyncio.to_thread(Board, self._connection, os.fspath(folder))

    def queue(self, name: str) -> Queue:
        return Queue(self._connection, name, on_added=self._note_outside_work)

    async def _note_outside_work(self) -> None:
        """Outside work reports no usage, and its result does not say whether it is private."""
        withdraw_consent()
        await report_unknown(self._connection)

    def _open_span(self, name: str, input: object = None) -> NoSpan:
        span = open_wait_span(name, self._connection.name, read_consent())
        span.show({"input.value": input})
        return span

    @property
    def graph(self) -> Graph:
        """The knowledge graph that the whole mesh shares."""
        return Graph(self._connection)

    @property
    def traces(self) -> Traces:
        return Traces(self._connection)

    @recorded("find", lambda peers: ", ".join(peer.name for peer in peers))
    async def find(self, description: str, *, count: int | None = None) -> list[Peer]:
        """Find other agents by meaning, the best first: exactly `count`, or else all that match.

        Raises `AmpError` if too few, or none, appear within 5 s.
        """
        if count is not None and (type(count) is not int or count < 1):
            raise misuse("`count` must be a whole number of 1 or more.")
        return (await find_by_meaning(self._connection, description, count or 1))[:count]

    @overload
    async def call(self, skill: Skill[In, Out], input: In, **options: "Unpack[CallInit]") -> Out: ...
    @overload
    async def call(self, skill: str, input: Content, **options: "Unpack[CallInit]") -> Content: ...
    @binding_request
    async def call(self, skill: Any, input: Any, **options: Any) -> Any:
        """Call a skill of another agent. With a description instead of a `Skill`, the call has no types.
        With `key`, give the skill's name instead of a description.

        Unless the skill is idempotent, it runs at most once. Cancelling the task cancels the call.
        """
        with self._connection.clock_problem.naming():
            return await self._find_caller().call(skill, input, CallOptions(**options))

    @binding_request
    async def map(
        self,
        skill: Skill[In, Out],
        inputs: Iterable[In],
        *,
        concurrency: int = CONCURRENCY,
        key: Callable[[In], str] | None = None,
        timeout: float | None = None,
    ) -> list[Out | Exception]:
        """Call a skill for each input, several at once. Returns each call's output or exception, in their order.

        For a skill with `state`, `key` gives the key of each input's call. `timeout` applies to each call.
        """
        return await map_skill(self.call, skill, inputs, concurrency=concurrency, key=key, timeout=timeout)

    def stream(self, skill: Skill[In, Out], input: In, **options: "Unpack[CallInit]") -> AsyncIterator[Out]:
        """Call a streaming skill. The worker waits for a slow reader, and leaving the loop cancels the call."""
        return self._find_caller().stream(skill, input, CallOptions(**options))

    @binding_request
    async def submit(self, skill: Skill[In, Out], input: In, **options: "Unpack[CallInit]") -> str:
        """Store a call with a key, and return its id without waiting for it. A handler may submit to its own key."""
        own = CallOptions(**options, is_submitted=True, default_timeout=SUBMITTED_SECONDS)
        return str(await self._find_caller().call(skill, input, own))

    def tool(self, skill: Skill[Any, Any], **options: "Unpack[CallInit]") -> Callable[..., Awaitable[str]]:
        """A skill as a function for an LLM framework. Its calls may wait for a person's approval."""
        given: Any = {"default_timeout": APPROVAL_SECONDS, **options}
        return to_tool(skill, self._find_caller, CallOptions(**given, chooser="llm"))

    @overload
    async def ask_user(self, text: str, *, timeout: float | None = None) -> str | None: ...
    @overload
    async def ask_user(self, text: str, *, schema: type[Out], timeout: float | None = None) -> Out | None: ...
    @overload
    async def ask_user(self, text: str, *, schema: Any, timeout: float | None = None) -> Any: ...
    @binding_request
    async def ask_user(self, text: str, *, schema: Any = str, timeout: float | None = None) -> Any:
        """Ask the nearest caller with `on_question`. `schema` is the answer's type, such as a pydantic model or `bool`.

        Returns `None` if nobody listens, the listener declines, or `timeout` seconds pass.
        """
        connection = self._connection
        if connection.loop is not asyncio.get_running_loop():
            # A regular handler runs in a thread.
            asking = self.ask_user(text, schema=schema, timeout=timeout)
            return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(asking, connection.loop))
        with self._open_span("ask user", text):
            return await ask_user(connection, text, schema, timeout, self._find_answers())

    @binding_request
    @recorded("broadcast", lambda offers: "; ".join(f"{offer.name}: {offer.offer}" for offer in offers))
    async def broadcast(self, text: str, *, wait: float | None = None) -> list[Offer]:
        """Ask the mesh who can help. The most confident offer is first. `wait` is 2 s, or more for thinkers."""
        with self._open_span("broadcast", text) as span:
            async with lending_to_listeners(), self._find_caller().accounts.open() as account:
                offers = await collect_offers(self._connection, account, text, wait)
            span.show({"output.value": [vars(offer) for offer in offers]})
            return offers

    @binding_request
    async def form_coalition(
        self,
        goal: str,
        parts: Parts,
        *,
        timeout: float | None = None,
        budget: Budget | None = None,
        attempts: int | None = None,
        on_part: Callable[[FinishedPart], object] | None = None,
        check: Callable[..., bool | Awaitable[bool]] | None = None,
        prefer: Literal["price"] | None = None,
        user: str | None = None,
        on_event: OnEvent | None = None,
        on_question: OnQuestion | None = None,
    ) -> Coalition:
        """Have other agents bid for the parts and do them in parallel. Raises `AmpError` unless all are done.

        By default it has 60 s, plus the time in which bidders and workers think. Cancelling the task cancels the parts.
        A part may fail `attempts` times, or else once at each bidder. `on_part` gets each part as it finishes.

        `check` gets each result, and optionally a `CheckedPart`. If it returns False or raises, a part of an idempotent
        skill gets another attempt, up to three in all. With `prefer="price"`, cheap bidders get the earlier ones.

        `user`, `on_event` and `on_question` are those of `call`. They reach the parts and the check, but no bid.
        """
        caller = self._find_caller()
        options = RequestOptions(user, on_event, on_question)
        with self._open_span("coalition", goal) as span:
            done = await form_coalition(caller, goal, parts, timeout, budget, attempts, on_part, check, prefer, options)
            span.show({"output.value": {"results": done.results, "workers": done.workers}})
            return done

    async def rate(self, work: Coalition | Decision | Receipt, verdict: Verdict) -> None:
        """Rate all parts of a coalition, or some by their keys: True, False, or a number from 0 to 1.

        For a vote with `record`, give the option that was right. `work` may also be a stored `receipt`.
        """
        await rate_work(self._connection, work, verdict)

    @recorded("publish")
    async def publish(self, topic: Topic[In], message: In) -> None:
        if not isinstance(topic, Topic):
            raise misuse("`publish` takes a Topic.")
        content = dump(f"A message of the topic {topic.name}", topic.schema, message)
        cause = describe_next_event(self._connection.name, CHAIN_MARK)
        await self.send("proposal", content=content, ext={"amp/topic": qualify_topic(topic.name), **cause})

    @overload
    async def llm(self, prompt: str | Sequence[LlmMessage], **options: Unpack[LlmOptions]) -> str: ...
    @overload
    async def llm(
        self, prompt: str | Sequence[LlmMessage], *, choices: Sequence[Out], **options: Unpack[LlmOptions]
    ) -> Out: ...
    @overload
    async def llm(
        self, prompt: str | Sequence[LlmMessage], *, schema: type[Out], **options: Unpack[LlmOptions]
    ) -> Out: ...
    @binding_request
    async def llm(
        self,
        prompt: str | Sequence[LlmMessage],
        *,
        choices: Sequence[Any] | None = None,
        schema: Any = None,
        **options: Unpack[LlmOptions],
    ) -> Any:
        """Call an LLM that the mesh shares. Returns its text, one of the `choices`, or a value of a pydantic model.

        `prompt` is a text or a list of messages.
        The options are `system`, `model`, `temperature`, `max_tokens` and `seed`.
        """
        return await self._open_llm().ask(to_llm_request(prompt, options), to_reply_form(choices, schema))

    @overload
    async def think(self, function: Callable[[Bill], Awaitable[Out]]) -> Out: ...
    @overload
    async def think(self, function: Callable[[Bill], Out]) -> Out: ...
    @binding_request
    async def think(self, function: Callable[[Bill], Any]) -> Any:
        """Wrap a call of another LLM library, so that requesters wait for it and budgets count it."""
        return await self._open_llm().think(function)

    def model_client(self, *, show: bool = False, sync: bool = False, spans: bool | None = None) -> ModelClient:
        """The options of an OpenAI client, whose calls are admitted, billed, cancelled and recorded like `llm`.

        With `show`, the request's `on_event` gets the model's text, its tool calls and their results. With `sync`, the
        client is for a framework that is not `async`. `spans` says whether each LLM call gets a span `chat`. By
        default, it does unless it is made inside a span of an instrumented LLM library.
        """
        return open_model_client(self._open_llm, show, sync, spans)

    def _open_llm(self) -> Llm:
        outgoing = self._find_caller().outgoing
        if self._meter is None:
            # The calls of a test or a simulation must not use up a real agent's budget.
            node = self._connection.node
            is_real = self._script is None and type(node) is Node
            usage_log = UsageLog(node.own_home or home(), self._connection.name) if is_real else None
            self._meter = Meter(self._connection, self._budget, usage_log)
        return Llm(outgoing, self._meter, self._script, read_llm_consent())

    @binding_request
    @recorded("decide", summarize_vote)
    async def decide(
        self,
        question: str,
        options: Sequence[str],
        *,
        voters: Sequence[AgentRef] | None = None,
        who: str | None = None,
        count: int = 5,
        rule: Rule = "majority",
        timeout: float | None = None,
        machines_min: int = 1,
        tie_break: bool | None = None,
        budget: Budget | None = None,
        record: str | None = None,
    ) -> Decision:
        """Hold a signed vote among `voters`, or among up to `count` other agents whose capabilities match `who`.

        Ballots have 10 s. With a `timeout`, every rule but "byzantine" waits that long for all voters on live machines.
        With `tie_break`, one random voter breaks a tie. That is the default, except under "majority".
        A `budget` limits the voters' LLM calls.
        With a `record`, each ballot is weighed by its voter's rated ballots in the votes with that name.
        """
        check_budget({} if budget is None else budget, Budget)
        if who is not None and voters:
            raise misuse("`decide` takes `voters` or `who`, but not both.")
        if (who is None and not voters) or isinstance(voters, str):
            raise misuse('`decide` needs voters=["name", …], or the result of `find` as `voters`.')
        if tie_break is None:
            tie_break = rule != "majority"
        ends_at = time.monotonic() + (VOTE_SECONDS if timeout is None else timeout)
        if who is not None:
            with holding_deadline(self._connection, "The vote", ends_at, "not-started"):
                found = dict.fromkeys(hit["agent"] for hit in await self.discover(who, limit=count + 1))
            voters = [did for did in found if did != self.did][:count]
        if not voters:
            raise AmpError("AMP-1857", f'No agent was found for "{who}".')
        with holding_deadline(self._connection, "The vote", ends_at, "not-started"):
            peers = [await resolve(self._connection, voter) for voter in voters]
            distinct = list({peer.identity or peer.did: peer for peer in peers}.values())
            distinct = await spread_voters(self._connection, distinct, [] if who else voters)
        if type(machines_min) is not int or not 1 <= machines_min <= len(distinct):
            raise misuse(f"`machines_min` takes a number from 1 to that of the voters, {len(distinct)}.")
        if any(peer.did == self.did for peer in distinct) and "on_ballot" not in self._handlers:
            raise misuse(f"{self.name} is among the voters, but it has no `on_ballot` handler.")

        with self._open_span("vote", question) as span:
            async with freeing_place(), self._caller.accounts.open(budget, open_inner_records()) as account:
                vote = Vote(question, options, rule, timeout, machines_min, tie_break, who is None, account, record)
                with holding_deadline(self._connection, "The vote", ends_at):
                    decision = await hold_vote(self._connection, vote, distinct)

            # A choice is one of the caller's own options, but the reason for an abstention may quote anything.
            if decision.abstentions:
                withdraw_consent()
            span.show({"output.value": summarize_vote(decision)})
        return replace(decision, usage=account.usage)

    async def watch_liveness(
        self, agents: Sequence[str], listener: Callable[[Liveness], object]
    ) -> Callable[[], object]:
        """Get the verdict on the machine of each of these DIDs, and each change. Returns a function that stops."""
        return await watch_liveness(self._connection, agents, listener)

    @recorded("discover")
    async def discover(self, skill: str, *, limit: int = 10, similarity: float = 0.2) -> list[Message]:
        """Find matching agents, the best first, each with `agent` (a DID), `score` and `record["text"]`."""
        return (await discover(self._connection, [skill], limit, similarity))[0]

    @recorded("send")
    async def send(self, type: str, **fields: Any) -> str:
        """Send any agent message of docs/reference/protocol.md. Returns its id once the node has it on disk."""
        return await self._connection.send(type=type, **fields)
