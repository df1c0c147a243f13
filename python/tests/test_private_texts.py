"""No private text reaches a span. test/client/tracing/private-texts.system.test.ts describes the cases."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import suppress
from typing import Any

import pytest
from recorded_spans import CAPTURE_VARIABLE, Spans
from recorded_spans import spans as spans

from ampmesh import Agent, AmpError, Offer, Skill, State, Task
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1)

SECRET = "MARKED-91000"
PAYROLL = "Looks up the salary of an employee"
FRONT, MIDDLE, ECHO = (Skill(name, f"Can {name}", read_only=True) for name in ("front", "middle", "echo"))
READ = Skill("read", PAYROLL, read_only=True)
READ_ALL = Skill("read", PAYROLL, read_only=True, stream=True)
READ_BY_KEY = Skill("read", PAYROLL, state=State("notes"))

Get = Callable[[Agent], Awaitable[object]]


@pytest.fixture(autouse=True)
def scripted_sources(monkeypatch: pytest.MonkeyPatch) -> None:
    """Simulated nodes have no sources."""

    async def answer(*_: object) -> dict[str, Any]:
        return {}

    monkeypatch.setattr("ampmesh.agent.base.post_to_sources", answer)


class Scene:
    def __init__(self, mesh: Mesh, text: str = SECRET, raises: bool = False) -> None:
        self.mesh = mesh
        self.raises = raises
        self.text = text
        self.prompts: list[str] = []
        self.holder, self.reader = Agent("holder"), Agent("reader")
        mesh.llm = self._answer

    def _answer(self, prompt: str) -> str:
        self.prompts.append(prompt)
        return f"I read {prompt}"

    async def quote(self, agent: Agent, text: str) -> str:
        """Quotes what it knows wherever a handler can."""
        await agent.llm(f"Explain {text}", system=f"You know {text}")
        await agent.call(ECHO, text)
        if self.raises:
            raise KeyError(text) from ValueError(text)
        return text

    async def reveal(self, _: object) -> str:
        return await self.quote(self.holder, self.text)

    async def reveal_from_sources(self, _: object) -> str:
        await self.holder._post_to_sources("grep", {})
        return await self.reveal(_)

    async def start_readers(self, get: Get) -> None:
        desk, echo = Agent("desk"), Agent("echo")

        def relay(agent: Agent, fetch: Get) -> Callable[[str], Awaitable[str]]:
            async def handle(_: str) -> str:
                try:
                    text = str(await fetch(agent))
                except AmpError as error:
                    text = str(error)
                return await self.quote(agent, text)

            return handle

        @echo.skill(ECHO)
        async def repeat(text: str) -> str:
            return await echo.llm(text)

        self.reader.skill(MIDDLE)(relay(self.reader, get))
        desk.skill(FRONT)(relay(desk, lambda agent: agent.call(MIDDLE, "open-question")))
        await self.mesh.start_on(0, self.reader, desk)
        await self.mesh.start_on(1, echo)

    async def play(self, hold: Callable[["Scene"], object], get: Get) -> None:
        await self.start_readers(get)
        hold(self)
        await self.mesh.start_on(0, self.holder)
        if hold is with_stored_state:
            await self.mesh.user.call(READ_BY_KEY, "store", key="ida")

        for raises in (False, True):
            self.raises = raises
            self.prompts.clear()
            with suppress(AmpError):
                await self.mesh.user.call(FRONT, "open-input", show_texts=True)
            assert self.text in " ".join(self.prompts)


def with_audience(scene: Scene) -> None:
    scene.holder.skill(READ, audience=[scene.reader.did])(scene.reveal)


def with_stream(scene: Scene) -> None:
    @scene.holder.skill(READ_ALL, audience=[scene.reader.did])
    async def read_all(text: str) -> AsyncIterator[str]:
        yield await scene.reveal(text)
        await asyncio.sleep(5)


def with_state(scene: Scene) -> None:
    scene.holder.skill(READ_BY_KEY, audience=[scene.reader.did])(scene.reveal)


def with_stored_state(scene: Scene) -> None:
    @scene.holder.skill(READ_BY_KEY)
    async def read(text: str, task: Task) -> str:
        if text == "store":
            task.state["text"] = SECRET
            return "stored"
        return await scene.quote(scene.holder, task.state["text"])


def from_sources(scene: Scene) -> None:
    scene.holder.skill(READ)(scene.reveal_from_sources)


def from_sources_in_task(scene: Scene) -> None:
    @scene.holder.skill(READ)
    async def read(text: str) -> str:
        await asyncio.create_task(scene.holder._post_to_sources("grep", {}))
        return await scene.reveal(text)


def in_offer(scene: Scene) -> None:
    @scene.holder.on_broadcast
    async def offer(asked: object) -> Offer:
        with suppress(KeyError):
            await scene.reveal_from_sources(asked)
        return Offer(SECRET, 1)


def in_bid(scene: Scene) -> None:
    scene.holder.skill(READ)(lambda _: "open")

    @scene.holder.on_bid
    async def bid(asked: object) -> float:
        with suppress(KeyError):
            await scene.reveal_from_sources(asked)
        return 1


async def read_first(agent: Agent) -> str:
    return await anext(agent.stream(READ_ALL, "pay"))


def as_part(agent: Agent) -> Awaitable[object]:
    return agent.form_coalition("Read", {"one": READ.with_input("pay")})


PLACES: dict[str, tuple[Callable[[Scene], object], Get]] = {
    "audience": (with_audience, lambda agent: agent.call(READ, "pay")),
    "by name": (with_audience, lambda agent: agent.call(READ, "pay", to="holder")),
    "by description": (with_audience, lambda agent: agent.call(PAYROLL, "pay")),
    "by mail": (with_audience, lambda agent: agent.call(READ, "pay", durable=True)),
    "as a tool": (with_audience, lambda agent: agent.tool(READ)(text="pay")),
    "as a part": (with_audience, as_part),
    "below show_texts": (with_audience, lambda agent: agent.call(READ, "pay", show_texts=True)),
    "stream": (with_stream, read_first),
    "state and audience": (with_state, lambda agent: agent.call(READ_BY_KEY, "pay", key="ida")),
    "state of another request": (with_stored_state, lambda agent: agent.call(READ_BY_KEY, "pay", key="ida")),
    "sources": (from_sources, lambda agent: agent.call(READ, "pay")),
    "sources in another task": (from_sources_in_task, lambda agent: agent.call(READ, "pay")),
    "sources of a part": (from_sources, as_part),
    "sources of an offer": (in_offer, lambda agent: agent.broadcast("Who knows the pay?")),
    "sources of a bid": (in_bid, as_part),
}


@pytest.mark.parametrize("place", PLACES)
async def test_no_span_holds_a_private_text(mesh: Mesh, spans: Spans, place: str) -> None:
    scene = Scene(mesh)
    await scene.play(*PLACES[place])

    assert spans.list_holders("open-input") == 2 * ["invoke_agent desk front"]
    assert spans.list_holders(SECRET) == []


async def test_the_same_handlers_show_a_text_that_is_not_private(mesh: Mesh, spans: Spans) -> None:
    scene = Scene(mesh, "public-text")
    await scene.play(lambda own: own.holder.skill(READ)(own.reveal), lambda agent: agent.call(READ, "pay"))

    handlers = {f"invoke_agent {name}" for name in ("holder read", "reader middle", "desk front", "echo echo")}
    assert {*handlers, "chat default"} <= set(spans.list_holders("public-text"))


async def test_a_private_job_shows_nothing_in_a_task_of_a_request_that_consents(mesh: Mesh, spans: Spans) -> None:
    agent, jobs = Agent("shared"), asyncio.Queue[str]()
    mesh.llm = lambda prompt: prompt

    @agent.skill(READ, audience=[mesh.user.did])
    async def read(text: str) -> str:
        jobs.put_nowait(text)
        return "queued"

    async def work() -> None:
        await agent.llm(await jobs.get())

    @agent.skill(FRONT)
    async def start_worker(_: str) -> str:
        await asyncio.create_task(work())
        return "done"

    await mesh.start_on(0, agent)
    await asyncio.gather(*(mesh.user.call(*one, show_texts=True) for one in [(FRONT, "open"), (READ, SECRET)]))

    assert spans.named("chat default")
    assert spans.list_holders(SECRET) == []


@pytest.mark.parametrize(
    ("variable", "options", "why"),
    [
        ("false", {"show_texts": True}, "no consent of the process"),
        ("true", {}, "no consent of the request"),
        # An agent of 0.11.0 passes on the entry of its own caller.
        ("true", {"tracestate": "ampmesh-show=abcde"}, "no consent of the request"),
    ],
)
async def test_texts_need_both_consents(
    mesh: Mesh, spans: Spans, monkeypatch: pytest.MonkeyPatch, variable: str, options: Any, why: str
) -> None:
    monkeypatch.setenv(CAPTURE_VARIABLE, variable)
    await Scene(mesh, raises=True).start_readers(lambda _: asyncio.sleep(0, SECRET))

    with pytest.raises(AmpError, match=SECRET):
        await mesh.user.call(FRONT, SECRET, traceparent=f"00-{'7' * 32}-{'1' * 16}-01", **options)

    attributes = spans.named("invoke_agent desk front")[0].attributes
    assert (attributes["error.type"], attributes["ampmesh.texts"]) == ("KeyError", why)
    assert spans.list_holders(SECRET) == []
