"""An agent's skills, and its offers and bids. The node's semantic search decides what fits, as for `discover`."""

import hashlib
import math
import re
import time
from collections.abc import Callable
from dataclasses import dataclass, field, replace
from numbers import Real
from pathlib import Path
from typing import Any

from ..calls.limiter import Refusal
from ..calls.outgoing import OutgoingCalls
from ..connection.connection import Connection
from ..protocol.auction.forms import AUCTION_MARK, BUSY, DECLINED, Terms
from ..protocol.payer import payer_of_message
from ..protocol.terms import read_terms
from ..protocol.well_formed import cut_text
from ..protocol.wire import EFFECTS_MARK, AmpError, Content, Message, as_text, log, new_id, remember
from ..request.ownership import binding_request
from ..work.broadcasts import decline
from .directory import discover_all
from .mail import from_content
from .run_handler import Unwanted, while_wanted
from .running import call
from .scope import Scope, read_scope
from .serving import SkillHandler
from .tracing.handler_span import TracedHandler, find_caller_span
from .tracing.span import NO_SPAN
from .typed import misuse, read_input, read_label, suggest

DEFAULT_THRESHOLD = 0.25
# Repeats of a slower bid could miss the bidding. A lookup of a stock is quicker.
SLOW_BID_SECONDS = 0.5
ALIKE_LENGTH_MAX = 128


@dataclass(frozen=True)
class CallForBids:
    skill: str
    sender: str
    goal: str = field(default="", compare=False)
    """The goal of the coalition, or else the content of the task as text."""
    input: Any = field(default=None, compare=False)
    """The part's input, if the skill has `bids_see_input` at this agent and at the requester."""


@dataclass(frozen=True)
class TimedBid:
    """A bid that promises a time. The agent is then judged against that, and not against faster bidders."""

    confidence: float
    seconds: float = 0
    """The longest time that it needs. 0 promises nothing."""
    price: float | None = None
    """The price of one attempt, in any unit that all bidders of the skill share. It counts with `prefer="price"`."""


@dataclass(frozen=True)
class Broadcast:
    id: str
    text: str
    sender: str


@dataclass(frozen=True)
class Capability:
    id: str
    text: str
    confidence: float
    function: Callable[[Any], Any]
    is_for_teams: bool
    is_pure: bool
    examples: list[str]
    typed: SkillHandler | None = None
    is_read_only: bool = False

    @property
    def takes_questions(self) -> bool:
        return self.typed.takes_questions if self.typed else self.is_for_teams or self.is_pure or self.is_read_only

    @property
    def takes_text(self) -> bool:
        return self.typed is None or self.typed.skill.input is str

    @property
    def must_be_named(self) -> bool:
        return self.typed is not None and self.typed.must_be_named

    def accepts(self, content: Content) -> bool:
        if self.typed is None or self.takes_text:
            return self.typed is None or isinstance(content, str)
        try:
            read_input(self.typed.skill, content)
        except AmpError:
            return False
        return True

    def describe(self, needs_mail: bool = False) -> Message:
        """The capability to announce."""
        capability: Message = {
            "capability": self.id,
            "text": self.text,
            **(self.typed.describe(needs_mail) if self.typed else {}),
        }
        if self.typed is None and not self.takes_questions:
            capability["guarantees"] = [EFFECTS_MARK]
        if self.examples:
            capability["examples"] = self.examples
        if self.is_pure:
            capability["version"] = {"name": _version_of(self.function), "trafficShare": 1}
        return capability


def _version_of(function: Callable[[Any], Any]) -> str:
    """An edit of the function's file invalidates cached answers. Without a file, every start does."""
    try:
        source = Path(function.__code__.co_filename).read_bytes()
    except (AttributeError, OSError):
        source = new_id().encode()
    return hashlib.sha256(source).hexdigest()[:12]


async def discover(connection: Connection, texts: list[str], limit: int, similarity: float) -> list[list[Message]]:
    """The hits for each text."""
    asked = {"skills": [text[:500] for text in texts], "similarityMin": similarity}
    found = await connection.request(type="query", what="discover", limit=limit, filter=asked)
    return [item["hits"] for item in found["items"]]


class Bidder:
    def __init__(
        self,
        outgoing: OutgoingCalls,
        name: str,
        skills: list[Capability],
        threshold: float,
        on_bid: Callable[[CallForBids], Any] | None,
    ) -> None:
        connection = outgoing.connection
        self._outgoing = outgoing
        self._on_bid = on_bid
        self._connection = connection
        self._name = name
        self._threshold = threshold

        self.skills = [skill for skill in skills if not skill.is_for_teams]
        # A skill with keyed state needs a key, and a plain task has none. So only stateless skills take tasks.
        self._skills = [skill for skill in skills if skill.typed is None or skill.typed.skill.state is None]
        self.workers = [skill for skill in self._skills if not skill.is_for_teams]

        self.offered: dict[str, Capability] = {}
        """The skill that was offered, by thread or task id."""
        self._first_bids: dict[str, tuple[bool, Terms | None]] = {}
        """For parts with equal inputs that come by mail: whether the first bid was slow or costly, and its terms."""

    async def choose(self, text: str, among: list[Capability]) -> Capability:
        if not among:
            raise LookupError(f"{self._name} takes no tasks")
        nearest = (await self._find_own(text, among) if len(among) > 1 else None) or among[0]
        if not nearest.must_be_named:
            return nearest

        # The nearest skill must be named. Another skill takes the request only if that skill fits too.
        return await self._find_allowed(text, among) or nearest

    async def route(self, label: str | None, content: Content, text: str) -> Capability:
        """A requester without a library may name no skill, so the content decides."""
        if label and (own := await self._find_allowed(label, self.workers)):
            return own
        names = [skill.id for skill in self.workers if skill.typed]
        has = f"It has {', '.join(names) or 'no typed skills'}"
        if name := read_label(label or ""):
            raise LookupError(f"{self._name} has no skill {name}.{suggest(name, names)} {has}")
        fitting = self.workers if len(self.workers) < 2 else [skill for skill in self.workers if skill.accepts(content)]
        # A workflow sends its task with the values so far. A skill that takes text gets both as JSON.
        if not fitting and isinstance(content, dict) and isinstance(content.get("task"), str):
            text = content["task"]
            fitting = [skill for skill in self.workers if skill.takes_text]
        if names and (not fitting or sum(not skill.takes_text for skill in fitting) > 1):
            raise LookupError(f"the task fits {len(fitting)} skills of {self._name}, and names none. {has}")
        chosen = await self.choose(text, [skill for skill in fitting if not skill.takes_text] or fitting)
        if chosen.must_be_named:
            raise LookupError(f"its skill {chosen.id} must be named")
        return chosen

    async def offer(self, asked: Message) -> None:
        if not self._skills or (self._threshold > 0 and not await self._is_meant(asked)):
            return await decline(self._connection, asked)
        skill = await self.choose(asked["query"], self._skills)
        thread = str(asked.get("thread", asked["id"]))
        ext = asked.get("ext", {}) if asked.get("to") == self._connection.did else {}
        is_named = ext.get("chosen") == "by-name" and not ext.get("isUnnamed")
        if asked.get("job") and not is_named and not skill.takes_questions:
            # The nearest skill takes no questions. Another skill takes the question only if that skill fits too.
            allowed = [capability for capability in self._skills if capability.takes_questions]
            if (other := await self._find_own(asked["query"], allowed, self._threshold)) is None:
                return await decline(self._connection, asked)
            skill = other

        if skill.must_be_named or (asked.get("job") and not skill.takes_text):
            if is_named:
                why = "must be named" if skill.must_be_named else "takes typed input"
                trouble = f'its skill {why}, so use "ampmesh call {self._name}/{skill.id}".'
                head = {"to": asked["from"], "parent": asked["id"], "thread": thread, "task": asked["id"], "fencing": 0}
                content = {"judging": {"forMs": 0, "trouble": trouble}}
                await self._connection.send(type="progress", content=content, **head)
            return
        offer: Message = {"confidence": skill.confidence, "offer": skill.text}
        marks = {"pure": skill.is_pure, "taskOnly": not skill.is_for_teams}
        offer["ext"] = {name: True for name, is_set in marks.items() if is_set}
        if not skill.is_for_teams and asked.get("job"):
            offer["ext"]["skill"] = skill.id
        if skill.is_for_teams:
            remember(self.offered, thread, skill)
            offer["provides"] = [{"id": self._name, "text": skill.text[:500]}]
        await self._connection.send(
            type="capability_match", to=asked["from"], parent=asked["id"], thread=thread, **offer
        )

    async def bid(self, cfp: Message) -> None:
        """A call for a coalition allows a bid for some of its skills. Any other call needs all of them."""
        called = cfp.get("skills", [])
        head = {"to": cfp["from"], "task": cfp["task"]}
        found = {text: own for text in called if (own := await self._find_for_bid(text, cfp))}
        if not called and self.workers and self._on_bid is not None:
            # If the call for bids names no `skills`, its content describes the wanted work.
            called = [as_text(cfp.get("content", ""))[:500]]
            nearest = await self.choose(called[0], self.workers)
            found = {} if nearest.must_be_named else {called[0]: nearest}
        try:
            by_skill = {
                id: await self._bid_by_mail(own, cfp)
                for id, own in {capability.id: capability for capability in found.values()}.items()
            }
        except Refusal as refusal:
            await self._connection.send(type="refuse", reason=str(refusal)[:500], **head)
            return
        bids = {text: bid for text, own in found.items() if (bid := by_skill[own.id])}
        found = {text: own for text, own in found.items() if text in bids}
        is_whole = all(text in found for text in called)
        has_offer = self.workers or found
        is_enough = is_whole or (found and cfp.get("ext", {}).get("anySkills"))
        if not has_offer or not is_enough:
            await self._connection.send(
                type="refuse", reason=DECLINED if by_skill and not bids else "nothing that I announced", **head
            )
            return
        skill = next(iter(found.values() or self.workers))
        if found:
            remember(self.offered, cfp["task"], skill)
        confidence = min((bid.confidence for bid in bids.values()), default=skill.confidence)
        head["timeMs"] = max((bid.time_ms or 0 for bid in bids.values()), default=0) or None
        listed = bids if cfp.get("skills") else {}
        ext = {"skills": list(listed), "confidences": [bid.confidence for bid in listed.values()]}
        await self._connection.send(type="bid", confidence=confidence, ext=ext, **head)

    async def _find_for_bid(self, text: str, cfp: Message) -> Capability | None:
        """Only an auction can give its winner a key.

        So a skill with state bids only in an auction that names the skill.
        """
        may_have_key = AUCTION_MARK in cfp.get("context", {}) and read_label(text)
        return await self._find_allowed(text, self.skills if may_have_key else self.workers)

    async def _bid_by_mail(self, skill: Capability, cfp: Message) -> Terms | None:
        """Only an auction asks again, so only an auction is refused while the skill is busy."""
        goal = as_text(cfp.get("content", ""))
        content = cfp.get("context", {}).get(AUCTION_MARK)
        if content is None or skill.typed is None:
            return await self.bid_for(skill, cfp["from"], goal)
        if skill.typed.limiter.is_full:
            raise Refusal("overloaded", BUSY)

        facts, _ = await from_content(self._connection, content, cfp["from"])
        await skill.typed.authorize(self._connection, cfp["from"], facts.get("credential"))
        inputs = facts.get("inputs", [None])
        if not inputs:
            return None

        # Equal inputs share a bid that was slow, or has asked an LLM or a person.
        # Other bids are made again, because they may count a stock.
        key = f"{cfp['from']} {skill.id} {str(facts.get('alike'))[:ALIKE_LENGTH_MAX]}"
        is_shared, terms = self._first_bids.get(key, (False, None))
        if is_shared:
            return terms

        inherited = read_terms(facts, cfp["from"], cfp["from"], payer_of_message(cfp)).for_scope()
        scope = Scope(math.inf, facts.get("traceparent"), inherited, cfp["from"])
        scope = replace(scope, traced=self.describe_span({}, {}))
        started_at = time.monotonic()
        try:
            terms = await while_wanted(self._outgoing, scope, lambda: self.bid_for(skill, cfp["from"], goal, inputs[0]))
        except Unwanted:
            return None

        if facts.get("alike") and key not in self._first_bids:
            remember(self._first_bids, key, (is_costly_bid(scope, started_at), terms))
        return terms

    def describe_span(self, asked: Message, call: Message) -> TracedHandler | None:
        """An agent without `on_bid` runs no code for a bid."""
        return TracedHandler(self._name, "on_bid", asked, parent=find_caller_span(call)) if self._on_bid else None

    @binding_request
    async def bid_for(self, skill: Capability, sender: str, goal: str, value: Any = None) -> Terms | None:
        """Runs `on_bid`, with `value` as the part's input. Raises `Refusal` if that is invalid, or for a budget."""
        if self._on_bid is None:
            return Terms(skill.confidence)
        try:
            input = read_input(skill.typed.skill, value, True) if skill.typed and value is not None else None
        except AmpError as error:
            raise Refusal("invalid", str(error).removeprefix(f"{error.code} ")) from None

        try:
            said = await call(self._on_bid, CallForBids(skill.id if skill.typed else skill.text, sender, goal, input))
            if said is None:
                return None
            bid = said if isinstance(said, TimedBid) else TimedBid(said)
            is_number = isinstance(bid.confidence, Real) and not isinstance(bid.confidence, bool)
            is_valid = is_number and 0 <= bid.confidence <= 1 and 0 <= bid.seconds < math.inf
            if not is_valid:
                raise misuse(f"`on_bid` must return a number from 0 to 1, a TimedBid or None, not {said!r}.")
            if bid.price is not None and not 0 <= bid.price < math.inf:
                raise misuse(f"A `price` is a number of 0 or more, not {bid.price!r}.")
            price = None if bid.price is None else float(bid.price)
            return Terms(float(bid.confidence), math.ceil(1000 * bid.seconds) or None, price)
        except Exception as error:
            if scope := read_scope():
                scope.life.has_failed = True
                (scope.life.span or NO_SPAN).fail(error)
            used_up = error if isinstance(error, AmpError) and error.code == "AMP-2102" else None
            is_coalition_budget = used_up and used_up.facts.get("isOfCoalition")
            if not is_coalition_budget:
                log.exception("does not bid", extra={"agent": self._name})

            if used_up:
                raise Refusal("denied", str(used_up).removeprefix(f"{used_up.code} ")) from None
            # A refusal covers all parts, so a failure for one input only declines that part.
            if isinstance(error, AmpError) and error.code == "AMP-2704" and input is None:
                raise Refusal("denied", str(error).removeprefix(f"{error.code} ")) from None
            return None

    async def _find_allowed(self, text: str, among: list[Capability]) -> Capability | None:
        """The skill that the text names, or else one that fits it and need not be named."""
        allowed = [skill for skill in among if not skill.must_be_named or skill.id == (read_label(text) or text)]
        return await self._find_own(text, allowed, self._threshold)

    async def _find_own(self, text: str, among: list[Capability], similarity: float = 0) -> Capability | None:
        """The skill that the node's search ranks closest to the text, or that the text names."""
        named = next((skill for skill in among if skill.id == (read_label(text) or text)), None)
        if named or read_label(text):
            return named
        if not text.strip() or not among:
            return None
        [hits] = await self._search_own([text], similarity)
        own = [hit["capability"] for hit in hits if hit["agent"] == self._connection.did]
        return next((skill for id in own for skill in among if skill.id == id), None)

    async def _search_own(self, texts: list[str], similarity: float, **terms: Message) -> list[list[Message]]:
        asked = {"skills": [text[:500] for text in texts], "similarityMin": similarity}
        return await discover_all(self._connection, asked, among=[self._connection.did], **terms)

    async def _is_meant(self, asked: Message) -> bool:
        """Whether the request names this agent, or a part of it fits this agent and no other twice as well."""
        did = self._connection.did
        whole = cut_text(asked["query"], 1000)
        chosen = asked.get("ext", {}).get("chosen") if asked.get("to") == did else None
        if chosen == "by-name":
            return True
        # A requester's guess overrules neither a raised threshold nor the fit of an agent with side effects.
        if chosen == "by-guess" and self._threshold <= DEFAULT_THRESHOLD:
            is_pure = all(skill.is_pure for skill in self._skills)
            if is_pure or await self._find_own(whole, self._skills, self._threshold):
                return True
        parts = re.split(r"(?i)[,;\n]|[.?!]\s|\s(?:and|then|plus)\s", whole)
        texts = list(dict.fromkeys(passage[:500] for passage in [whole, *parts] if passage.strip()))[:8]
        rival = {"broadcast": asked["id"], "from": asked["from"]}
        delivered = asked.get("delivery", {}).get("similarity", 0)
        for at, hits in enumerate(await self._search_own(texts, self._threshold, rival=rival) if texts else []):
            near = [(hit["agent"], hit["factors"]["similarity"]) for hit in hits if hit["agent"] != asked["from"]]
            own = max([delivered if at == 0 else 0, *(share for agent, share in near if agent == did)])
            if own >= self._threshold and all(share <= 2 * own for _, share in near):
                return True
        return False


def is_costly_bid(scope: Scope, started_at: float) -> bool:
    """Whether the bid that has just ended was slow, or has asked an LLM or a person."""
    return scope.life.has_had_cost or time.monotonic() - started_at >= SLOW_BID_SECONDS
