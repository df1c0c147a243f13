"""The steps that use a job's user and listener, and the queues and locks that jobs share, as in `request-steps.ts`."""

import asyncio
from collections import defaultdict
from collections.abc import Awaitable, Callable
from contextlib import nullcontext
from typing import Any

from history import Action, History, Life

from ampmesh import AmpError, Question, Skill

WHO: Skill[str, str] = Skill("who", "Names the user", llm="hide", idempotent=True)
# A job that runs in another request's scope may never end, as when that request is suspended.
STRAY_SECONDS_MAX = 5

Job = Callable[[], Awaitable[str]]


class SharedQueue:
    """A long-lived task, which the first job's handler starts, starts each job in turn. So all inherit that scope."""

    def __init__(self) -> None:
        self._jobs: asyncio.Queue[tuple[Job, asyncio.Future[asyncio.Future[str]]]] = asyncio.Queue()
        self._task: asyncio.Task[None] | None = None

    async def run(self, job: Job, seconds: float | None) -> asyncio.Future[str]:
        """Returns the job's task when that has ended, or has run for `seconds`."""

        async def work() -> None:
            while True:
                job, ended = await self._jobs.get()
                running = asyncio.ensure_future(job())
                running.add_done_callback(lambda one: one.cancelled() or one.exception())
                await asyncio.wait([running], timeout=seconds)
                ended.set_result(running)

        self._task = self._task or asyncio.create_task(work())
        self._jobs.put_nowait((job, ended := asyncio.get_running_loop().create_future()))
        return await asyncio.shield(ended)


class RequestSteps:
    def __init__(self, history: History) -> None:
        self._history = history
        self._queues: dict[tuple[Life, bool], SharedQueue] = defaultdict(SharedQueue)
        self._locks: dict[Life, asyncio.Lock] = defaultdict(asyncio.Lock)

    def options_of(self, action: Action) -> dict[str, Any]:
        """Only a job's own requests name its user and its listener."""
        job, heard = action.frame.id, self._history.heard
        if action.frame.kind != "job" or not self._history.program.get("hasRequests"):
            return {}

        async def on_question(question: Question) -> str:
            heard.append({"job": job, "text": question.text})
            return await asyncio.sleep(int(question.text.split()[2]) / 1000, job)

        def on_event(event: dict[str, Any]) -> None:
            if event["type"] == "TEXT_MESSAGE_CONTENT":
                heard.append({"job": job, "text": event["delta"]})

        return {"user": job, "on_question": on_question, "on_event": on_event}

    async def run(self, action: Action) -> None:
        step, frame = action.step, action.frame
        text = f"{action.chain[-1].frame.id} {action.id} {step.get('ms', 0)} ."

        match step["op"]:
            case "wait":
                await frame.agent.sleep(step["ms"] / 1000)
            case "who":
                action.facts["seen"] = await self._identify(action)
            case "ask" if frame.kind != "job":
                action.facts["seen"] = await frame.agent.ask_user(text) or "none"
            case "show" if frame.task:
                frame.task.partial(text)
                action.facts["shown"] = text

    async def _identify(self, action: Action) -> str:
        try:
            return await action.frame.agent.call(WHO, action.id, **self.options_of(action))
        except AmpError as error:
            if error.code != "AMP-1212":
                raise
            return "none"

    def _is_scoped(self, action: Action) -> bool:
        """Only the handler of a skill has a `task`."""
        return action.frame.task is not None and self._history.drawn_agent_of(action.frame)["isScoped"]

    async def branch(self, action: Action, job: Job) -> str:
        """Runs in a task of its own."""
        task = action.frame.task if self._history.program.get("hasRequests") and self._is_scoped(action) else None
        action.facts["mayLoseRequest"] = task is None and action.frame.kind != "job"
        with task.scope() if task else nullcontext():
            return await job()

    async def share(self, action: Action, job: Job) -> str:
        op, inner, life = action.step["op"], action.step["of"][0]["op"], action.frame.life
        is_scoped = self._is_scoped(action)

        # Without a scope, a queue is known to mix up budgets.
        if op == "lock" or (inner == "llm" and not is_scoped):
            async with self._locks[life]:
                return f"{op}({await job()})"

        seconds = None if is_scoped else STRAY_SECONDS_MAX
        ended = await self._queues[life, is_scoped].run(lambda: self.branch(action, job), seconds)
        return f"queue({ended.result() if is_scoped else inner})"
