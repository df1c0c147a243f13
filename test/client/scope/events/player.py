"""Plays the rows of the file `ROWS` with the Python client, under pytest. `player.ts` is its twin."""

import asyncio
import json
import logging
import os
from collections.abc import Awaitable, Callable
from contextlib import suppress
from dataclasses import asdict
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, FinishedPart, Offer, Skill, State, Task, TimedBid, Usage
from ampmesh.testing import Mesh

Step = dict[str, Any]
ROWS_FILE = Path(os.environ["ROWS"])


def skill_of(name: str) -> Skill[str, str]:
    durable: Any = {"state": State(name), "replay": "strict"} if name in ("run", "draft", "file") else {}
    return Skill(name, f"Can {name} an order", llm="allow", idempotent=name == "guess", **durable)


def describe_bill(given: Usage | dict[str, Any] | None) -> str:
    if given is None:
        return ""
    usage = asdict(given) if isinstance(given, Usage) else given
    return f"; billed {usage['calls']}" + (f"; unknown {','.join(usage['unknown'])}" if usage["unknown"] else "")


def describe_checks(facts: dict[str, Any]) -> str:
    results = [one for own in facts.get("refused", {}).values() for one in own]
    listed = "".join(f"; refused {one['result']} of {one['worker']}" for one in results)
    return ("" if facts.get("price") is None else f"; price {facts['price']:g}") + listed


class Player:
    def __init__(self, mesh: Mesh, row: dict[str, Any]) -> None:
        self.played: dict[str, Any] = {"logs": [], "ids": [], "asked": 0, "answered": 0}
        self.background: set[asyncio.Task[None]] = set()
        self._mesh = mesh
        self._row = row
        self._deployments: dict[str, Any] = {}
        self._holders: dict[str, Agent] = {}
        """By agent: the replica that has last begun a skill."""
        mesh.llm = self._answer
        self._unrated: list[str] = []

    async def play(self) -> None:
        async def start(agent: dict[str, Any]) -> None:
            if isinstance(on := agent.get("on", 1), int):
                await self._mesh.start_on(on, self._define(agent))
            else:
                self._deployments[agent["name"]] = await self._mesh.deploy(lambda: self._define(agent), replicas=on)

        await asyncio.gather(*map(start, self._row["agents"]))
        await self._run(self._row["script"], self._mesh.user)

    async def _answer(self, prompt: str) -> dict[str, Any]:
        self.played["asked"] += 1
        await asyncio.sleep(float(prompt.split()[0]))
        self.played["answered"] += 1
        return {"text": "yes", "tokens": 10}

    def _define(self, row: dict[str, Any]) -> Agent:
        agent = Agent(row["name"], at_once=row.get("concurrency"))
        answers = list(row.get("answers", ["ok"]))
        confidence = row.get("confidence", 0.6)

        def serve(skill: str) -> Callable[[str, Task], Awaitable[str]]:
            async def handler(_: str, task: Task) -> str:
                self._holders[row["name"]] = agent
                if task.key is None:
                    self.played["ids"].append(task.id)
                if task.refusal:
                    self._log(agent, f"is told: {task.refusal}")
                await self._handle(skill, row["skills"][skill], agent)
                return answers.pop(0) if len(answers) > 1 else answers[0]

            return handler

        def reply(kind: str, result: Any) -> Callable[[Any], Awaitable[Any]]:
            async def handler(_: object) -> Any:
                if kind in row:
                    await self._handle(kind, row[kind], agent)
                return result

            return handler

        async def start() -> None:
            await self._run(row["start"], agent)

        for skill in row.get("skills", {}):
            agent.skill(skill_of(skill))(serve(skill))
        agent.on_bid(reply("bid", confidence and TimedBid(confidence, price=row.get("price"))))
        if "ballot" in row:
            agent.on_ballot(reply("ballot", row.get("choice", "yes")))
        if "offer" in row:
            agent.on_broadcast(reply("offer", Offer("I can", 1)))
        if "start" in row:
            agent.on_start(start)
        return agent

    async def _handle(self, kind: str, step: Step, agent: Agent) -> None:
        self._log(agent, f"{kind} begins")
        try:
            await self._run(step, agent)
        except asyncio.CancelledError:
            self._log(agent, f"{kind} is cancelled")
            raise
        except Exception:
            self._log(agent, f"{kind} fails")
            raise
        self._log(agent, f"{kind} ends")

    def _log(self, agent: Agent, text: str) -> None:
        self.played["logs"].append(f"{'user' if agent is self._mesh.user else agent.name}: {text}")

    async def _run(self, step: Step, agent: Agent) -> None:
        match step["op"]:
            case "sleep":
                await agent.sleep(step["seconds"])
            case "throw":
                await asyncio.sleep(step["seconds"])
                raise RuntimeError("out of stock")
            case "think":
                for at in range(step["count"]):
                    await agent.llm(f"{step['seconds']} {at}")
            case "log":
                self._log(agent, step["text"])
            case "all":
                await asyncio.gather(*(self._run(one, agent) for one in step["of"]))
            case "inTurn":
                for one in step["of"]:
                    await self._run(one, agent)
            case "repeat":
                while True:
                    await self._run({**step, "op": "inTurn"}, agent)
            case "background":
                steps = [*step["of"], {"op": "log", "text": "background ends"}]
                self.background.add(asyncio.create_task(self._run({"op": "catch", "of": steps}, agent)))
            case "catch":
                try:
                    await self._run({**step, "op": "inTurn"}, agent)
                except AmpError as error:
                    self._log(
                        agent, error.code + describe_bill(error.facts.get("usage")) + describe_checks(error.facts)
                    )
            case "cancel":
                with suppress(asyncio.TimeoutError):
                    await asyncio.wait_for(self._run(step["of"][0], agent), step["seconds"])
            case "broadcast":
                await agent.broadcast("Who can take an order?", wait=step["seconds"])
            case "call" | "submit" | "hire" | "vote":
                await self._request(step, agent)
            case "upgrade":
                row = next(one for one in self._row["agents"] if one["name"] == step["agent"])
                await self._deployments[step["agent"]].upgrade(lambda: self._define(row))
            case "rateLate":
                while self._unrated:
                    await agent.rate(*json.loads(self._unrated.pop(0)))
            case "crashReplica":
                await self._deployments[step["agent"]].crash(self._holders[step["agent"]])
            case fault:
                await getattr(self._mesh, fault)(step["machine"])

    async def _request(self, step: Step, agent: Agent) -> None:
        names = {"budget": "budget", "seconds": "timeout", "attempts": "attempts", "prefer": "prefer"}
        terms = {own: step[name] for name, own in names.items() if name in step}

        async def on_part(part: FinishedPart) -> None:
            self._log(agent, f"part {part.key} is heard")
            await agent.step(f"note {part.key}", lambda _: self._log(agent, f"part {part.key} is done"))

        async def check(result: str) -> bool:
            await self._handle("check", step["check"], agent)
            if result == "short":
                raise ValueError("too short")
            return result == "ok"

        if "check" in step:
            terms["check"] = check

        if step["op"] == "vote":
            vote = await agent.decide("Ship?", ["yes", "no"], voters=step["voters"], record=step.get("record"), **terms)
            if not vote.weights:
                return self._log(agent, vote.outcome + describe_bill(vote.usage))

            await agent.rate(vote, "yes")
            self._log(agent, f"{vote.outcome} by {json.dumps(vote.weights)}")
        elif step["op"] == "hire":
            parts = {
                f"p{at}": skill_of(one).with_input("", key=step.get("key")) for at, one in enumerate(step["parts"])
            }
            listener = on_part if step.get("logsParts") else None
            team = await agent.form_coalition("Fill the order", parts, on_part=listener, **terms)
            self._log(agent, f"hired {team.workers['p0']}{describe_bill(team.usage)}{describe_checks(vars(team))}")

            scores = {key: one == "ok" for key, one in team.results.items()}
            if step.get("rates") == "now":
                await agent.rate(team, scores)
            if step.get("rates") == "late":
                self._unrated.append(json.dumps([team.receipt, scores]))
        else:
            if "key" in step:
                terms["key"] = step["key"]
            if "budget" in step:
                terms["on_usage"] = lambda usage: self._log(agent, f"called{describe_bill(usage)}")
            await getattr(agent, step["op"])(skill_of(step["skill"]), "", **terms)


@pytest.mark.mesh(nodes=3, seed=1, timeout=2000)
@pytest.mark.parametrize("row", json.loads(ROWS_FILE.read_text()), ids=lambda row: str(row["index"]))
async def test_row(mesh: Mesh, caplog: pytest.LogCaptureFixture, row: dict[str, Any]) -> None:
    player = Player(mesh, row)
    await player.play()

    warnings = [one.getMessage() for one in caplog.records if one.levelno == logging.WARNING]
    ROWS_FILE.with_name(f"{row['index']}.json").write_text(json.dumps({**player.played, "warnings": warnings}))
    for task in player.background:
        task.cancel()
