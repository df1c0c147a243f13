"""Defines Python agents that run the steps of a drawn program, and notes what they do. `interpreter.ts` is its twin."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from dataclasses import asdict
from typing import Any

from history import Action, Frame, History, Step, now_ms
from request_steps import RequestSteps

from ampmesh import Agent, AmpError, Ballot, Broadcast, CallForBids, CheckedPart, Offer, Skill, State, Task, Topic

SKILLS: dict[str, Skill[Any, Any]] = {
    "act": Skill("act", "Can act", llm="hide"),
    "read": Skill("read", "Can read", llm="hide", idempotent=True),
    "flow": Skill("flow", "Can flow", llm="hide", stream=True),
    "keep": Skill("keep", "Can keep", llm="hide", state=State("ledger", {"ids": []})),
}
NEWS = Topic("news")
NO_USAGE = {"calls": 0, "tokens": 0, "cost": 0, "unknown": []}
AGENT_COUNT = 4
# Work that may be cancelled takes this long, so that an orphan shows.
DOOMED_SECONDS = 9
TOKENS_OF_CALL = 10


class Failed(Exception):
    def __init__(self, message: str, culprit: Action | None = None) -> None:
        super().__init__(message)
        self.culprit = culprit


def name_of(at: int) -> str:
    return f"w{at % AGENT_COUNT}"


def other_than(agent: Agent, at: int) -> str:
    return name_of(at + 1 if name_of(at) == agent.name else at)


def choice_of(step: Step, name: str) -> str:
    return "no" if name == name_of(step["dissenter"]) else "yes"


def only_thinks(step: Step) -> bool:
    return step["op"] in ("llm", "seq", "par", "nop") and all(map(only_thinks, step.get("of", [])))


def budget_of(step: Step) -> dict[str, Any]:
    return {"budget": {"calls": step["budget"]}} if "budget" in step else {}


def evaluate(step: Step) -> str:
    is_race = step["op"] in ("cancel", "fail") or "budget" in step
    return step["op"] if "of" not in step or is_race else f"{step['op']}({','.join(map(evaluate, step['of']))})"


class Interpreter:
    def __init__(self, history: History) -> None:
        self._history = history
        self._requests = RequestSteps(history)
        self._long_seconds = 280 if history.program["profile"] == "slow" else None
        self._busy: list[Action] = []
        # By the id of a part's order: how often its check has returned.
        self._verdict_counts: dict[str, int] = {}

    def define(self, at: int) -> Agent:
        orders, program = self._history.orders, self._history.program
        drawn = program["agents"][at]
        agent = Agent(
            name_of(at),
            at_once=None if drawn.get("hasDefaultLimit") else drawn["concurrency"],
            budget={"calls": drawn["budget"], "per": "ever"} if "budget" in drawn else None,
            failover=isinstance(drawn["nodes"], int),
        )

        @agent.skill(SKILLS["act"])
        async def act(id: str, task: Task) -> str:
            return await (self._handle(id, agent, "act", task) if id else asyncio.sleep(0.5, ""))

        @agent.skill(SKILLS["read"])
        async def read(id: str, task: Task) -> str:
            return await self._handle(id, agent, "read", task)

        @agent.skill(SKILLS["flow"])
        async def flow(id: str, task: Task) -> AsyncIterator[str]:
            yield await self._handle(id, agent, "flow", task)
            for item in range(1, orders[id].action.step["count"]):
                yield str(item)

        async def keep(id: str, task: Task) -> str:
            if not id:
                return ",".join(task.state["ids"])
            task.state["ids"].append(id)
            return await self._handle(id, agent, "keep", task)

        if any(word in json.dumps(program["jobs"]) for word in ('"keyed"', '"keep"')):
            agent.skill(SKILLS["keep"])(keep)
        if drawn["hasOnMessage"]:
            agent.on("cfp")(lambda _: asyncio.sleep(0))
        self._add_replies(agent)
        return agent

    def _add_replies(self, agent: Agent) -> None:
        """An error in the handler of an event would end the test, so these decline instead."""
        orders = self._history.orders

        async def try_to_handle(id: str, kind: str) -> str | None:
            with suppress(Failed):
                return await self._handle(id, agent, kind)
            return None

        @agent.on_bid
        async def bid(call: CallForBids) -> float | None:
            return 0.6 if orders[call.goal].body is None or await try_to_handle(call.goal, "bid") else None

        @agent.on_ballot
        async def vote(ballot: Ballot) -> str | None:
            step = orders[ballot.question].action.step
            if agent.name == name_of(step["by"]):
                if (value := await try_to_handle(ballot.question, "ballot")) is None:
                    return None
                if value != evaluate(step["of"][0]):
                    self._history.breach("wrong value", value)
            return choice_of(step, agent.name)

        @agent.on_broadcast
        async def offer(asked: Broadcast) -> Offer | None:
            action = orders[asked.text].action
            if other_than(action.frame.agent, action.step["by"]) != agent.name:
                return None
            return Offer(value, 0.5) if (value := await try_to_handle(asked.text, "offer")) else None

    async def answer(self, prompt: str) -> dict[str, Any]:
        """The provider. A prompt is the id of an order, and a number."""
        action = self._history.orders[prompt.split()[0]].action
        action.facts["calls"] += 1
        await self._occupy(action)
        action.facts["tokens"] += TOKENS_OF_CALL
        return {"text": "llm", "tokens": TOKENS_OF_CALL}

    async def run_job(self, agent: Agent, body: Step) -> str:
        frame = self._history.open_frame(f"j{len(self._history.frames)}", "job", agent)
        return await self._perform(body, frame, None, f"{frame.id}.")

    async def _handle(self, id: str, agent: Agent, kind: str, task: Task | None = None) -> str:
        history = self._history
        order = history.orders[id]
        frame_id = f"{id}@{agent.name} {task.id}" if task and kind == "keep" else f"f{len(history.frames)}"
        frame = history.open_frame(frame_id, kind, agent, order.action, task)
        order.runs.append(frame)

        try:
            # The ids are inputs of a durable run's steps, so they must not depend on the agent that runs it.
            return await self._perform(order.body or {}, frame, order.action, f"{id if kind == 'keep' else frame_id}.")
        except BaseException as error:
            open = [one for one in history.actions if one.frame is frame and "endedAt" not in one.facts]
            frame.has_unseen_branch = not frame.waits and all(one.step["op"] != "llm" for one in open)
            order.action.culprit = order.action.culprit or getattr(error, "culprit", None)
            raise

    async def _perform(self, step: Step, frame: Frame, parent: Action | None, id: str) -> str:
        action = self._history.open_action(id, step, frame, parent)
        if "of" in step and step["op"] not in ("seq", "par", "queue", "lock") or step["op"] in ("who", "ask"):
            frame.waits.add(action)

        try:
            value = await self._run(action)
            return step["op"] if "budget" in step else value
        except asyncio.CancelledError:
            action.facts["error"] = "cancelled"
            raise
        except (AmpError, Failed) as error:
            action.facts["error"] = str(error)
            # Whatever fails below a budget may have failed for it. The totals are checked instead.
            is_own = isinstance(error, AmpError) and error.code in ("AMP-1407", "AMP-1857")
            if "budget" in step and is_own and action.facts.get("usage", NO_USAGE)["calls"] >= step["budget"]:
                return str(step["op"])
            raise Failed(str(error), getattr(error, "culprit", None) or action.culprit or action) from None
        except Exception as error:
            self._history.breach("a foreign error", f"{action.path}: {error!r}")
            raise
        finally:
            # As in TypeScript, a suspended attempt never ends.
            if not frame.is_suspended:
                action.facts.update(endedAt=now_ms(), wasStopped=frame.life.is_stopped)
            frame.waits.discard(action)

    async def _run(self, action: Action) -> str:
        id, step, agent = action.id, action.step, action.frame.agent

        def child(at: int) -> Awaitable[str]:
            return self._perform(step["of"][at], action.frame, action, f"{id}{at}")

        match step["op"]:
            case "throw":
                await asyncio.sleep(step["ms"] / 1000)
                raise Failed("planned")
            case "work":
                await self._occupy(action)
            case "llm":
                await self._think(action)
            case "claim":
                await agent.graph.claim(f"Claim {id}")
            case "trace":
                await agent.traces.deposit("spot", amount=1, half_life=86_400)
            case "publish":
                await agent.publish(NEWS, id)
            case "who" | "ask" | "show" | "wait":
                await self._requests.run(action)
            case "queue" | "lock":
                return await self._requests.share(action, lambda: child(0))
            case "seq":
                return f"seq({await child(0)},{await child(1)})"
            case "par":
                branches = [self._requests.branch(action, lambda at=at: child(at)) for at in (0, 1)]
                return f"par({','.join(await asyncio.gather(*branches))})"
            case "stream":
                return await self._stream(action, lambda: child(1))
            case "team":
                return await self._hire(action)
            case "vote" | "bft":
                return await self._decide(action)
            case "cast":
                return await self._broadcast(action)
            case "cancel" | "fail":
                await self._abandon(action)
            case "call" | "mail" | "keyed":
                return await self._call(action)
        return str(step["op"])

    async def _think(self, action: Action) -> None:
        """An agent whose own budget is used up does without its LLM."""
        id = self._history.order(action, None)
        try:
            for at in range(action.step["count"]):
                await action.frame.agent.llm(f"{id} {at}")
        except AmpError as error:
            if error.code != "AMP-2102" or error.facts.get("isOfCoalition"):
                raise

    async def _occupy(self, action: Action) -> None:
        """Uses the agent's scarce resource."""
        frame, step = action.frame, action.step
        is_doomed = step.get("count") != 12 and any(one.step["op"] in ("cancel", "fail") for one in action.chain)

        def holds_place(one: Action) -> bool:
            """A handler that awaits a call in another branch holds none, and nor do the branches of a failed one."""
            is_alive = one.frame.life is frame.life and one.frame.has_unseen_branch is None
            return is_alive and one.frame.task is not None and one.frame.waits <= {*one.chain}

        self._busy.append(action)
        drawn = self._history.drawn_agent_of(frame)
        if drawn and not drawn.get("hasDefaultLimit"):
            if len({one.frame for one in self._busy if holds_place(one)}) > drawn["concurrency"]:
                self._history.breach("concurrency", action.path)

        try:
            await asyncio.sleep(DOOMED_SECONDS if is_doomed else step["ms"] / 1000)
        finally:
            self._busy.remove(action)
            action.facts["idleAt"] = now_ms()

    def _route(self, action: Action) -> dict[str, Any]:
        to = other_than(action.frame.agent, action.step["to"]) if "to" in action.step else None
        return {"to": to, "timeout": self._long_seconds, **self._requests.options_of(action)}

    async def _call(self, action: Action) -> str:
        step, agent = action.step, action.frame.agent
        options = {**self._route(action), **budget_of(step)}
        if "budget" in step:
            options["on_usage"] = lambda usage: action.facts.update(usage=asdict(usage))
        id = self._history.order(action, step["of"][0])
        action.facts["limitMs"] = 1000 * (self._long_seconds or 60)

        if step["op"] != "keyed":
            skill = SKILLS["read" if step["skill"] == "read" else "act"]
            return f"{step['op']}({await agent.call(skill, id, durable=step['op'] == 'mail', **options)})"
        key = action.facts["key"] = str(step.get("key", id))
        return f"keyed({await agent.call(SKILLS['keep'], id, key=key, **options)})"

    async def _stream(self, action: Action, loop_body: Callable[[], Awaitable[str]]) -> str:
        id = self._history.order(action, action.step["of"][0])
        items: list[str] = []
        looped = None

        async for item in action.frame.agent.stream(SKILLS["flow"], id, **self._route(action)):
            items.append(item)
            looped = looped or await loop_body()
        if items[1:] != [str(at) for at in range(1, action.step["count"])]:
            self._history.breach("stream items", items)
        return f"stream({items[0]},{looped})"

    async def _hire(self, action: Action) -> str:
        step, history = action.step, self._history
        goal = history.order(action, {"op": "llm", "count": 1, "ms": step["bidMs"]} if "bidMs" in step else None)
        ids = {f"p{at}": history.order(action, body, f"p{at}") for at, body in enumerate(step["of"])}
        skill = SKILLS[step["skill"]]
        parts = {key: skill.with_input(id, key=id if skill.state else None) for key, id in ids.items()}
        action.facts["limitMs"] = 305_000

        async def check(_: str, part: CheckedPart) -> bool:
            return await self._check(action, ids[part.key])

        options = {**budget_of(step), **self._requests.options_of(action), "check": check if "check" in step else None}
        try:
            team = await action.frame.agent.form_coalition(goal, parts, **options)
        except AmpError as error:
            if "missing" in error.facts:
                action.facts["usage"] = error.facts.get("usage", NO_USAGE)
            raise

        action.facts["usage"] = asdict(team.usage) if team.usage else NO_USAGE
        if "check" in step and any(
            self._verdict_counts.get(id, 0) <= step["check"]["refusalCount"] for id in ids.values()
        ):
            history.breach("a result has not passed its check", action.path)
        return f"team({','.join(team.results.values())})"

    async def _check(self, action: Action, part_id: str) -> bool:
        check, history = action.step["check"], self._history
        if "ms" in check:
            id = history.order(action, {"op": "llm", "count": 1, "ms": check["ms"]}, "c")
            await self._handle(id, action.frame.agent, "check")

        count = self._verdict_counts[part_id] = self._verdict_counts.get(part_id, 0) + 1
        if count > len(history.orders[part_id].runs) and not history.program["faults"]:
            history.breach("a result is checked twice", action.path)
        return bool(count > check["refusalCount"])

    async def _decide(self, action: Action) -> str:
        step = action.step
        action.facts["limitMs"] = 315_000
        action.facts["ballotsMs"] = 10_000
        vote = await action.frame.agent.decide(
            self._history.order(action, step["of"][0]),
            ["yes", "no"],
            voters=[name_of(at) for at in step["voters"]],
            rule="byzantine" if step["op"] == "bft" else "majority",
            tie_break=False,
            **budget_of(step),
        )
        action.facts["usage"] = asdict(vote.usage) if vote.usage else NO_USAGE

        if any(choice and choice[0] != choice_of(step, name) for name, choice in vote.ballots.items()):
            self._history.breach("mixed ballots", action.path)
        if vote.outcome == "undecided":
            raise AmpError("AMP-1857", f"undecided: {vote.reason}, missing {vote.missing}")
        if vote.outcome != "yes":
            self._history.breach("wrong outcome", action.path)
        return evaluate(step)

    async def _broadcast(self, action: Action) -> str:
        [body] = action.step["of"]
        seconds = None if only_thinks(body) else self._long_seconds or 40
        action.facts["limitMs"] = 1000 * (seconds or 300)

        offers = await action.frame.agent.broadcast(self._history.order(action, body), wait=seconds)
        if not offers:
            raise Failed("no offer")
        return f"cast({offers[0].offer})"

    async def _abandon(self, action: Action) -> None:
        """`cancel` leaves a call. `fail` calls a handler with two branches, of which one throws."""
        step, options = action.step, self._route(action)
        [body], seconds = step["of"], None
        if step["op"] == "fail":
            body = {"op": "par", "of": [body, {"op": "throw", "ms": step["ms"]}]}
        else:
            action.facts["limitMs"] = step["ms"]
            if step["isTimeout"]:
                options["timeout"] = step["ms"] / 1000
            else:
                seconds = step["ms"] / 1000

        calling = action.frame.agent.call(SKILLS["act"], self._history.order(action, body), **options)
        with suppress(AmpError, asyncio.TimeoutError):
            await asyncio.wait_for(calling, seconds)
