"""Plays the cases of cases.json with the Python client, as play-api-cases.ts does. Their ends go to ends-N.json."""

import asyncio
import itertools
import json
import time
from collections.abc import Awaitable, Callable
from pathlib import Path
from typing import Any

import pytest
from ampmesh import Agent, AmpError, Offer, Skill, Topic
from ampmesh.testing import Mesh
from ampmesh.protocol.well_formed import mend_text

BATCHES: list[list[dict[str, str]]] = json.loads(Path("cases.json").read_text())
VOTERS = ["w0", "w1", "w2", "w3"]

echo: Skill[str, str] = Skill("echo", "Reviews a change")
failing: Skill[str, str] = Skill("failing", "Runs the tests")
news: Topic[str] = Topic("news")


def is_same(got: object, text: str) -> bool:
    return mend_text(str(got)) == mend_text(text)


class Player:
    """Each method that has the name of a place returns whether its text has arrived."""

    def __init__(self, mesh: Mesh) -> None:
        self.mesh, self.user = mesh, mesh.user
        self.seen: list[object] = []
        self.reply: dict[str, str] = {}
        self.serials = itertools.count()

    def define_worker(self, at: int) -> Agent:
        agent = Agent(VOTERS[at])

        def see(text: object, answer: Any = None) -> Any:
            self.seen.append(text)
            return answer

        def fail(_: str) -> str:
            raise RuntimeError(self.reply["result"])

        agent.skill(echo)(lambda text: self.reply.get("result", text))
        agent.on_topic(news)(see)
        agent.on_ballot(lambda ballot: see(ballot.question, ballot.options[0]))
        agent.on_bid(lambda call: see(call.goal, 0.6))
        agent.on_broadcast(lambda asked: see(asked.text, Offer(self.reply.get("offer", "me"), 0.9 if at == 1 else 0.5)))
        if at == 1:
            agent.skill(failing)(fail)
            agent.on_claim(lambda claim: see(claim.text))
            for first in {case["text"][0] for batch in BATCHES for case in batch}:
                agent.on_trace(first)(lambda trace: see(trace.location))
        return agent

    async def arrives(self, text: str, after: Awaitable[object] | None = None) -> bool:
        if after is not None:
            await after
        for _ in range(50):
            if any(is_same(one, text) for one in self.seen):
                return True
            await asyncio.sleep(0.1)
        return False

    async def vote(self, question: str, option: str, rule: Any = "majority") -> bool:
        result = await self.user.decide(question, [option, "no"], voters=VOTERS, rule=rule)
        return result.outcome == option and not result.missing and await self.arrives(question)

    async def fails_with(self, text: str, work: Awaitable[object]) -> bool:
        self.reply["result"] = text
        try:
            await work
        except AmpError as error:
            return text[:1] in str(error) and "in time" not in str(error)
        return False

    async def returns(self, text: str, given: str, **options: Any) -> bool:
        return is_same(await self.user.call(echo, given, to="w1", **options), text)

    async def echoes(self, text: str, **options: Any) -> bool:
        self.reply["result"] = text
        return await self.returns(text, "x", **options)

    async def team(self, goal: str, given: str) -> bool:
        done = await self.user.form_coalition(goal, {"a": echo.with_input(given), "b": echo.with_input("y")})
        return is_same(done.results["a"], given) and await self.arrives(goal)

    async def part_key(self, key: str) -> bool:
        done = await self.user.form_coalition("Review", {key: echo.with_input("x"), "other": echo.with_input("y")})
        return done.results == {key: "x", "other": "y"}

    async def claim(self, **about: Any) -> bool:
        text = f"Claim {next(self.serials)}"
        fields = {"subject": text, "predicate": "is", "value": text, **about}
        return await self.arrives(text, self.user.graph.claim(text, **fields))

    async def offer(self, text: str) -> bool:
        self.reply["offer"] = text
        offers = await self.user.broadcast("Reviews a change")
        return bool(offers) and is_same(offers[0].offer, text)

    async def ends(self, work: Awaitable[object]) -> bool:
        try:
            await work
        except AmpError as error:
            if error.code != "AMP-1406":
                raise
        return True

    async def describe(self, description: str) -> bool:
        name = f"d{next(self.serials)}"
        skill: Skill[str, str] = Skill(name, description)
        agent = Agent(name)
        agent.skill(skill)(lambda _: "x")
        await self.mesh.start_on(1, agent)
        try:
            return await self.user.call(skill, "x") == "x"
        finally:
            await agent.stop()

    def list_places(self) -> dict[str, Callable[[str], Awaitable[bool]]]:
        user, failing_parts = self.user, {"a": failing.with_input("x")}
        return {
            "question": lambda text: self.vote(text, "yes"),
            "bftQuestion": lambda text: self.vote(text, "yes", "byzantine"),
            "option": lambda text: self.vote("Go?", text),
            "goal": lambda text: self.team(text, "x"),
            "partKey": self.part_key,
            "partInput": lambda text: self.team("Review", text),
            "partError": lambda text: self.fails_with(text, user.form_coalition("Test", failing_parts)),
            "input": lambda text: self.returns(text, text),
            "result": self.echoes,
            "error": lambda text: self.fails_with(text, user.call(failing, "x")),
            "mailResult": lambda text: self.echoes(text, durable=True),
            "mailError": lambda text: self.fails_with(text, user.call(failing, "x", durable=True)),
            "broadcast": lambda text: self.arrives(text, user.broadcast(text, wait=0.3)),
            "offer": self.offer,
            "topic": lambda text: self.arrives(text, user.publish(news, text)),
            "contentKey": lambda text: self.ends(user.send("question", to=user.did, content={text: 1})),
            "claim": lambda text: self.arrives(text, user.graph.claim(text)),
            "subject": lambda text: self.claim(subject=text),
            "predicate": lambda text: self.claim(predicate=text),
            "value": lambda text: self.claim(value=text),
            "search": lambda text: self.ends(user.graph.query(text=text)),
            "find": lambda text: self.ends(user.find(text)),
            "trace": lambda text: self.arrives(text, user.traces.deposit(text)),
            "description": self.describe,
        }


@pytest.mark.mesh(nodes=4, seed=1, timeout=100_000, index="auto")
@pytest.mark.parametrize("number", range(len(BATCHES)))
async def test_play(mesh: Mesh, number: int) -> None:
    player = Player(mesh)
    await mesh.start(*map(player.define_worker, range(len(VOTERS))))
    places = player.list_places()

    ends = []
    for case in BATCHES[number]:
        player.seen, player.reply = [], {}
        started_at = time.time()
        try:
            end, message = "works" if await places[case["place"]](case["text"]) else "wrong", ""
        except Exception as error:
            end, message = "refused", str(error)
        ends.append({"end": end, "message": message, "ms": round(1000 * (time.time() - started_at))})
        await asyncio.sleep(0.5)
    Path(f"ends-{number}.json").write_text(json.dumps(ends))
