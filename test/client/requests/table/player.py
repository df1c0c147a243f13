"""Plays the rows of the file `ROWS` with the Python client, under pytest. `player.ts` is its twin."""

import asyncio
import json
import logging
import os
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import nullcontext, suppress
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Question, Skill, State, Task, TimedBid, Topic, Usage
from ampmesh.define.keyed import texts
from ampmesh.testing import Mesh
from ampmesh.testing.replicas import Deployment

Step = dict[str, Any]
ROWS_FILE = Path(os.environ["ROWS"])
TABLE = json.loads(ROWS_FILE.read_text())
NEWS = Topic("news")
TRACEPARENT = f"00-{'a' * 32}-{'b' * 16}-01"


@dataclass(frozen=True)
class Context:
    agent: Agent
    input: str = ""
    task: Task | None = None


class SharedQueue:
    """One long-lived task, which the first job's handler starts, runs all jobs in turn."""

    def __init__(self) -> None:
        self._jobs: asyncio.Queue[tuple[Callable[[], Awaitable[str]], asyncio.Future[str]]] = asyncio.Queue()
        self._task: asyncio.Task[None] | None = None

    async def run(self, job: Callable[[], Awaitable[str]]) -> str:
        self._task = self._task or asyncio.create_task(self._work())
        self._jobs.put_nowait((job, result := asyncio.get_running_loop().create_future()))
        return str(await asyncio.shield(result))

    async def _work(self) -> None:
        while True:
            job, result = await self._jobs.get()
            try:
                result.set_result(await job())
            except Exception as error:
                result.set_exception(error)


class Player:
    def __init__(self, mesh: Mesh, row: dict[str, Any]) -> None:
        self.logs: list[str] = []
        self.person = {"asked": 0, "openMax": 0, "withdrawn": 0}
        self.events: dict[str, list[dict[str, Any]]] = {}
        self.llm_calls = 0
        self._mesh = mesh
        self._row = row
        self._agents: dict[str, Agent] = {}
        self._deployments: dict[str, Deployment] = {}
        # The agents in the order in which they have begun a skill.
        self._begun: list[dict[str, Any]] = []
        self._queue = SharedQueue()
        self._background: list[asyncio.Task[str]] = []
        self._open_count = 0
        self._answered_count = 0
        self._signer = mesh.user._connection.node_did
        mesh.llm = self._think

    async def start(self) -> None:
        async def start(row: dict[str, Any]) -> None:
            if isinstance(on := row.get("on", 1), int):
                self._agents[row["name"]] = self._define(row)
                await self._mesh.start_on(on, self._agents[row["name"]])
            else:
                self._deployments[row["name"]] = await self._mesh.deploy(lambda: self._define(row), replicas=on)

        # An agent with `start` calls the others at once.
        for is_caller in (False, True):
            await asyncio.gather(*(start(one) for one in self._row["agents"] if ("start" in one) == is_caller))

    def _think(self, _: str) -> dict[str, Any]:
        self.llm_calls += 1
        return {"text": "ok", "tokens": 10}

    def _skill_of(self, name: str) -> Skill[Any, Any]:
        traits = TABLE["skills"][name]
        options: Any = {
            "idempotent": traits.get("idempotent"),
            "concurrency": traits.get("concurrency"),
            "stream": traits.get("isStream"),
            "state": traits.get("hasState") and State(name),
            "users_from": traits.get("hasUsers") and [self._signer],
        }
        return Skill(name, f"Can {name} a trip", llm="allow", **{key: one for key, one in options.items() if one})

    def _define(self, row: dict[str, Any]) -> Agent:
        agent = Agent(row["name"], at_once=row.get("concurrency"))
        for name, step in row.get("skills", {}).items():
            self._add_skill(agent, row, name, step)

        def reacting(kind: str, result: object = None) -> Callable[..., Awaitable[Any]]:
            async def react(*_: object) -> object:
                if kind in row:
                    await self.run(row[kind], Context(agent))
                return result

            return react

        confidence = row.get("confidence", 0.6)
        agent.on_bid(reacting("bid", confidence and TimedBid(confidence, row.get("promisedSeconds", 0))))
        if "ballot" in row:
            agent.on_ballot(reacting("ballot", "yes"))
        if "offer" in row:
            agent.on_broadcast(reacting("offer"))
        if "topic" in row:
            agent.on_topic(NEWS)(reacting("topic"))
        if "start" in row:
            agent.on_start(reacting("start"))
        return agent

    def _add_skill(self, agent: Agent, row: dict[str, Any], name: str, step: Step) -> None:
        async def handle(input: str, task: Task) -> str:
            self._begun.append(row)
            return await self.run(step, Context(agent, input, task))

        async def stream(input: str, task: Task) -> AsyncIterator[str]:
            yield await handle(input, task)

        skill = self._skill_of(name)
        agent.skill(skill)(stream if skill.is_stream else handle)

    async def _run_all(self, steps: list[Step], context: Context) -> str:
        return " ".join(filter(None, [await self.run(step, context) for step in steps]))

    async def _run_in_scope(self, steps: list[Step], context: Context, is_scoped: bool = True) -> str:
        with context.task.scope() if context.task and is_scoped else nullcontext():
            return await self._run_all(steps, context)

    async def run(self, step: Step, context: Context) -> str:
        agent, task = context.agent, context.task

        match step["op"]:
            case "ask":
                schema = int if step.get("isNumber") else str
                answer = await agent.ask_user(step["text"], schema=schema, timeout=step.get("seconds"))
                return "none" if answer is None else str(answer)
            case "call":
                return await self._call(step, context)
            case "hire":
                return await self._hire(step, context)
            case "user":
                return task and task.user or "none"
            case "input":
                return context.input
            case "tracestate":
                return task and task.tracestate or ""
            case "say":
                return str(step["text"])
            case "append" if task:
                task.state["text"] = task.state.get("text", "") + context.input
                return str(task.state["text"])
            case "spendDaily" if task:
                return await self._spend_daily(context, task.state)
            case "throw":
                raise ValueError("sold out")
            case "inTurn":
                return await self._run_all(step["of"], context)
            case "all":
                results = await asyncio.gather(*(self._run_in_scope([one], context) for one in step["of"]))
                return ",".join(filter(None, results))
            case "catch":
                try:
                    return await self._run_all(step["of"], context)
                except AmpError as error:
                    return f"failed: {str(error).removeprefix(f'{error.code} ')}"
            case "queue":
                return await self._queue.run(lambda: self._run_in_scope(step["of"], context, step["isScoped"]))
            case "as":
                return await self._run_all(step["of"], Context(self._agents[step["name"]], context.input))
            case "log":
                text = await self._run_all(step["of"], context)
                self.logs.append(f"{step['name']}: {text}")
                return text
            case "stop":
                with suppress(asyncio.TimeoutError):
                    return await asyncio.wait_for(self._run_all(step["of"], context), step["seconds"])
                return "stopped"
        await self._act(step, context)
        return ""

    async def _act(self, step: Step, context: Context) -> None:
        """The steps that give no text."""
        agent, mesh = context.agent, self._mesh

        match step["op"]:
            case "partial" if context.task:
                context.task.partial(step["text"])
            case "sleep":
                await agent.sleep(step["seconds"])
            case "think":
                for at in range(step["count"]):
                    await agent.llm(f"Think {at}")
            case "background":
                self._background.append(asyncio.create_task(self._run_all(step["of"], context)))
            case "undo":
                await agent.step(step["name"], lambda: 1, undo=lambda: self._run_all(step["of"], context))
            case "broadcast":
                await agent.broadcast("Who can plan a trip?")
            case "vote":
                await agent.decide("Go?", ["yes", "no"], voters=["voter"])
            case "publish":
                await agent.publish(NEWS, "hello")
            case "heal":
                await mesh.heal()
            case "cut":
                await mesh.cut([step["machine"]], [one for one in range(3) if one != step["machine"]])
            case "crash" | "restart":
                await getattr(mesh, step["op"])(step["machine"])
            case "crashFirst":
                await mesh.crash(next(one["on"] for one in self._begun if one["name"].startswith(step["name"])))
            case "upgrade":
                [row] = [one for one in self._row["agents"] if one["name"] == step["name"]]
                await self._deployments[step["name"]].upgrade(lambda: self._define(row))
            case "crashReplicas":
                deployment = self._deployments[step["name"]]
                for replica in deployment.replicas:
                    await deployment.crash(replica)
            case unknown:
                raise LookupError(f"There is no step {unknown}.")

    def _to_options(self, step: Step, agent: Agent) -> dict[str, Any]:
        async def answer_as_lead(question: Question) -> object:
            return await (agent.llm if question.text == "Which city?" else agent.ask_user)(question.text)

        options = {
            "user": step.get("user"),
            "timeout": step.get("seconds"),
            "budget": step.get("budget"),
            "on_question": {"person": self._answer, "lead": answer_as_lead}.get(step.get("listener", "")),
            "on_event": self.events.setdefault(step["events"], []).append if "events" in step else None,
        }
        return {name: one for name, one in options.items() if one is not None}

    async def _call(self, step: Step, context: Context) -> str:
        agent, skill, input = context.agent, self._skill_of(step["skill"]), step.get("input", context.input)
        options = {**self._to_options(step, agent), "key": step.get("key")}
        options["idempotency_key"] = step.get("idempotencyKey")

        match step.get("via"):
            case "tool":
                # A framework runs each tool in a task of its own.
                return await asyncio.ensure_future(agent.tool(skill, **options)(text=input))
            case "submit":
                await agent.submit(skill, input, **options)
                return ""
            case "stream":
                return ",".join([one async for one in agent.stream(skill, input, **options)])
            case "span":
                options.update(traceparent=TRACEPARENT, tracestate=step.get("tracestate", ""))
            case "mail":
                options.update(durable=True)
        return str(await agent.call(skill, input, **options))

    async def _hire(self, step: Step, context: Context) -> str:
        async def check(result: str) -> bool:
            return (await self.run(step["check"], replace(context, input=result))).endswith("z")

        skills = enumerate(map(self._skill_of, step["parts"]))
        parts = {f"p{at}": skill.with_input(context.input, key=step.get("key")) for at, skill in skills}
        options = {**self._to_options(step, context.agent), "check": check if "check" in step else None}
        return ",".join((await context.agent.form_coalition("Plan the trip", parts, **options)).results.values())

    async def _spend_daily(self, context: Context, state: dict[str, int]) -> str:
        spent = state.get("calls", 0)

        def note(usage: Usage) -> None:
            state["calls"] = spent + usage.calls

        if spent < 10:
            with suppress(AmpError):
                await context.agent.call(self._skill_of("plan"), "", budget={"calls": 10 - spent}, on_usage=note)
        return str(state["calls"])

    async def _answer(self, question: Question) -> object:
        person = {"seconds": 300, "answers": ["12A"], **self._row.get("person", {})}
        if question.refusal:
            self.logs.append(f"refusal: {question.refusal}")
        self._open_count += 1
        self.person["asked"] += 1
        self.person["openMax"] = max(self.person["openMax"], self._open_count)

        try:
            await asyncio.sleep(person["seconds"])
        except asyncio.CancelledError:
            self.person["withdrawn"] += 1
            raise
        finally:
            self._open_count -= 1

        self._answered_count += 1
        return person["answers"][min(self._answered_count, len(person["answers"])) - 1]


@pytest.mark.mesh(nodes=3, seed=1, timeout=20_000)
@pytest.mark.parametrize("row", TABLE["rows"], ids=lambda row: str(row["index"]))
async def test_row(mesh: Mesh, caplog: pytest.LogCaptureFixture, row: dict[str, Any]) -> None:
    texts._warned.clear()
    player = Player(mesh, row)
    await player.start()

    started_at = time.monotonic()
    result = await player.run(row["script"], Context(mesh.user, "Rome"))
    seconds = round(time.monotonic() - started_at)
    await asyncio.sleep(2)

    warnings = [one.getMessage() for one in caplog.records if one.levelno == logging.WARNING]
    played = {"result": result, "seconds": seconds, "logs": player.logs, "warnings": warnings}
    played.update(llmCalls=player.llm_calls, person=player.person, events=player.events)
    ROWS_FILE.with_name(f"{row['index']}.json").write_text(json.dumps(played))
