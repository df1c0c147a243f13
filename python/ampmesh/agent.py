"""One agent: what it can do, and what it does with each message."""

import asyncio
import logging
import os
import re
import sys
from dataclasses import dataclass
from functools import partial
from typing import Any, Callable, Iterable, TypeVar

from .asking import Answer, ask
from .connection import Connection
from .jobs import Job, Space, take_seat
from .memory import Memory
from .node import find_nodes
from .searching import SearchResult, search
from .tasks import Task, Tasks
from .wire import AmpError, Content, Message, call, log

Worker = TypeVar("Worker", bound=Callable[[Task], Any])
Contributor = TypeVar("Contributor", bound=Callable[[Job], Any])
Listener = TypeVar("Listener", bound=Callable[[Message], Any])
Value = TypeVar("Value")

REMEMBERED_MAX = 4096
# A job whose asker died is never dissolved.
SEAT_SECONDS_MAX = 24 * 3600


@dataclass(frozen=True)
class _Skill:
    id: str
    text: str
    confidence: float
    function: Callable[[Any], Any]
    is_for_teams: bool
    examples: list[str]


class Agent:
    """An agent. The same name keeps its identity, reputation and pending messages across restarts.

    `node` is an address or the name of a node on this machine, `token` a token or the path of its file; a node on
    this machine needs neither. The agent offers for requests at least `threshold` similar to what it can do.
    """

    def __init__(
        self, name: str, *, node: str | None = None, token: str | None = None, threshold: float = 0.25, at_once: int = 4
    ) -> None:
        self.name = name
        self._find = partial(find_nodes, node, token)
        self._threshold, self._at_once = threshold, at_once
        self._skills: list[_Skill] = []
        self._listeners: list[tuple[str, Callable[[Message], Any]]] = []
        self._joined: Connection | None = None
        self._seen: dict[str, None] = {}
        self._offered: dict[str, _Skill] = {}
        self._seats: dict[str, tuple[Space, asyncio.Task[None]]] = {}

    def can(self, text: str, *, confidence: float = 0.6, examples: Iterable[str] = ()) -> Callable[[Worker], Worker]:
        """Register a handler that gets each `Task`, however it was assigned, and returns its result."""
        return self._add_skill(text, confidence, False, list(examples))

    def contributes(self, text: str, *, confidence: float = 0.6) -> Callable[[Contributor], Contributor]:
        """Register a handler that gets a `Job` with the team's work. It is called again if its part needs revision."""
        return self._add_skill(text, confidence, True, [])

    def on(self, type: str) -> Callable[[Listener], Listener]:
        """Register a handler for each message of this type, such as "question" or "receipt"."""

        def add(function: Listener) -> Listener:
            self._listeners.append((type, function))
            return function

        return add

    def run(self) -> None:
        """Run until Ctrl-C, logging activity to stderr."""
        if not log.hasHandlers():
            log.addHandler(logging.StreamHandler())
            log.setLevel(logging.INFO)
        try:
            asyncio.run(self.serve())
        except KeyboardInterrupt:
            sys.exit(130)
        except AmpError as error:
            sys.exit(f"{self.name}: {error}")

    async def serve(self) -> None:
        """Work until cancelled. Raises `AmpError` when the node stays away or refuses the agent."""
        async with self:
            await self._connection.reading

    async def __aenter__(self) -> "Agent":
        capabilities = [
            {"capability": one.id, "text": one.text, **({"examples": one.examples} if one.examples else {})}
            for one in self._skills
        ]
        join = {"type": "join", "name": self.name, "capabilities": capabilities, "threshold": self._threshold}
        connection = Connection(self._find, join, self._hear)
        self._tasks = Tasks(connection, self._work, self._at_once)
        self._seen.clear()
        await connection.open()
        self._joined = connection
        return self

    async def __aexit__(self, *_: object) -> None:
        await self._connection.close()
        self._joined = None

    @property
    def did(self) -> str:
        return self._connection.did

    def memory(self, space: str = "commons") -> Memory:
        return Memory(self._connection, space)

    async def ask(
        self,
        content: Content,
        *,
        to: str | None = None,
        files: Iterable[str | os.PathLike[str]] = (),
        timeout: float = 960,
        fresh: bool = False,
    ) -> Answer:
        """Ask the mesh, or give a task `to` one agent, by name or DID. Raises `AmpError` if there is no answer."""
        node = self._joined.node if self._joined else self._find()[0]
        try:
            return await asyncio.wait_for(ask(node, content, to, files, fresh), timeout)
        except asyncio.TimeoutError:
            raise AmpError("AMP-1505", f"No answer came within {timeout} s.") from None

    async def search(self, text: str, *, limit: int = 10, all_owners: bool = False) -> SearchResult:
        """Find passages in the documents that the mesh shares, the best first. No LLM is involved."""
        return await search(self._joined.node if self._joined else self._find()[0], text, limit, all_owners)

    async def discover(self, skill: str, *, limit: int = 10, similarity: float = 0.2) -> list[Message]:
        """Find matching agents, the best first, each with `agent` (a DID), `score` and `record["text"]`."""
        asked = {"skills": [skill[:500]], "similarityMin": similarity}
        found = await self._connection.request(type="query", what="discover", limit=limit, filter=asked)
        return [hit for item in found["items"] for hit in item["hits"]]

    async def send(self, type: str, **fields: Any) -> str:
        """Send any agent message of docs/protocol.md. Returns its id once the node has it on disk."""
        return await self._connection.send(type=type, **fields)

    @property
    def _connection(self) -> Connection:
        if self._joined is None:
            raise AmpError("AMP-1211", "The agent has not joined: use it inside `async with agent:`.")
        return self._joined

    def _add_skill(self, text: str, confidence: float, is_for_teams: bool, examples: list[str]) -> Callable[[Any], Any]:
        if not isinstance(text, str) or not text.strip() or self._joined:
            raise AmpError("AMP-1502", 'Say what it can do before it joins: @agent.can("Counts the words of a text").')

        def add(function: Callable[[Any], Any]) -> Callable[[Any], Any]:
            self._skills.append(_Skill(f"can-{len(self._skills)}", text, confidence, function, is_for_teams, examples))
            return function

        return add

    def _hear(self, message: Message) -> None:
        connection = self._connection
        if "sig" in message:
            is_new = message["id"] not in self._seen
            if is_new:
                _remember(self._seen, message["id"], None)
                self._act(message)
            if not self._tasks.is_open(message):
                connection.spawn(connection.confirm(message, "delivered"))
            if not is_new:
                return
        for type, function in self._listeners:
            if type == message["type"]:
                connection.spawn(call(function, message))

    def _act(self, message: Message) -> None:
        spawn, space = self._connection.spawn, message.get("space", "")
        match message["type"]:
            # With `terms` it may only tell who else has won.
            case "award" if message.get("terms", {}).get("winner", self.did) == self.did:
                self._tasks.start(message)
            case "cancel":
                self._tasks.cancel(message)
            case "question" if message.get("to") == self.did and "question" not in dict(self._listeners):
                content = "I take tasks, no messages: send an award (in the tool send_message: as_task)."
                spawn(self.send("answer", to=message["from"], parent=message["id"], content=content))
            case "cfp":
                spawn(self._bid(message))
            case "broadcast" if not space and not message.get("delivery", {}).get("history"):
                spawn(self._offer(message))
            case "invite" if space not in self._seats and (skill := self._offered.get(message.get("thread", ""))):
                if not skill.is_for_teams:
                    return
                said = Space()
                seat = take_seat(self._connection, message, said, self.name, skill.function)
                self._seats[space] = (said, spawn(asyncio.wait_for(seat, SEAT_SECONDS_MAX)))
                self._seats[space][1].add_done_callback(lambda _: self._seats.pop(space))
            case "dissolve" if space in self._seats:
                self._seats[space][1].cancel()
            case _ if space in self._seats:
                self._seats[space][0].add(message)

    async def _find_own(self, text: str, among: list[_Skill], similarity: float = 0) -> _Skill | None:
        """The skill that the node's search ranks closest to the text."""
        hits = await self.discover(text, limit=100, similarity=similarity) if text.strip() and among else []
        return next((one for hit in hits for one in among if (hit["agent"], hit["capability"]) == (self.did, one.id)), None)

    async def _choose(self, text: str, among: list[_Skill]) -> _Skill:
        if not among:
            raise LookupError(f"{self.name} takes no tasks")
        return (await self._find_own(text, among) if len(among) > 1 else None) or among[0]

    def _workers(self) -> list[_Skill]:
        return [one for one in self._skills if not one.is_for_teams]

    async def _is_meant(self, asked: Message) -> bool:
        """Whether the question, or a thing that it lists, fits this agent and no other twice as well."""
        whole = asked["query"][:1000]
        wishes = [one for one in re.split(r"(?i)[,;\n]|[.?!]\s|\s(?:and|then|plus)\s", whole) if one.strip()]
        for wish in dict.fromkeys([whole, *wishes[:7]]):
            hits = await self.discover(wish, limit=100, similarity=self._threshold)
            near = [(hit["agent"], hit["factors"]["similarity"]) for hit in hits if hit["agent"] != asked["from"]]
            woken = asked.get("delivery", {}).get("similarity", 0) if wish == whole else 0
            own = max([woken, *(share for did, share in near if did == self.did)])
            if own >= self._threshold and all(share <= 2 * own for _, share in near):
                return True
        return False

    async def _offer(self, asked: Message) -> None:
        if not self._skills or (self._threshold > 0 and not await self._is_meant(asked)):
            return
        skill, thread = await self._choose(asked["query"], self._skills), asked.get("thread", asked["id"])
        offer: Message = {"confidence": skill.confidence, "offer": skill.text}
        if skill.is_for_teams:
            _remember(self._offered, thread, skill)
            offer["provides"] = [{"id": self.name, "text": skill.text[:500]}]
        await self.send("capability_match", to=asked["from"], parent=asked["id"], thread=thread, **offer)

    async def _bid(self, cfp: Message) -> None:
        found = [await self._find_own(one, self._workers(), self._threshold) for one in cfp.get("skills", [])]
        skill = next(iter(found or self._workers()), None)
        if skill is None or not all(found):
            await self.send("refuse", to=cfp["from"], task=cfp["task"], reason="nothing that I announced")
            return
        if found:
            _remember(self._offered, cfp["task"], skill)
        await self.send("bid", to=cfp["from"], task=cfp["task"], confidence=skill.confidence)

    async def _work(self, task: Task) -> Any:
        skill = self._offered.get(task.id) or await self._choose(task.text, self._workers())
        return await call(skill.function, task)


def _remember(known: dict[str, Value], key: str, value: Value) -> None:
    known[key] = value
    if len(known) > REMEMBERED_MAX:
        del known[next(iter(known))]
