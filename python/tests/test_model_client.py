"""`agent.model_client` with the official `openai` client, on a real node. One test has several cases, to share that."""

import asyncio
from contextlib import suppress
from typing import Any

from fakes import raises_code
from openai import APIStatusError, AsyncOpenAI, OpenAI
from provider import WORDS, Provider, providing

from ampmesh import Agent, Skill, State, Usage
from ampmesh.testing import Mesh

TEXT = "".join(WORDS)
HELLO: Any = [{"role": "user", "content": "Book a trip"}]
front: Skill[Any, Any] = Skill("front", "Serves a customer")
blocking: Skill[Any, Any] = Skill("blocking", "Serves a customer in a thread")
turn: Skill[Any, Any] = Skill("turn", "Holds a conversation", state=State("turn"))


async def generate(client: AsyncOpenAI, how: str) -> str:
    match how:
        case "chat":
            return str((await client.chat.completions.create(model="m", messages=HELLO)).choices[0].message.content)
        case "chat stream":
            chunks = await client.chat.completions.create(model="m", messages=HELLO, stream=True)
            return "".join([one.choices[0].delta.content or "" async for one in chunks])
        case "responses":
            return (await client.responses.create(model="m", input="Book a trip")).output_text
    events = await client.responses.create(model="m", input="Book a trip", stream=True)
    return "".join([one.delta async for one in events if one.type == "response.output_text.delta"])


class Desk:
    def __init__(self) -> None:
        self.agent = Agent("desk")
        self.provider = Provider()
        self.run_count = 0
        self.agent.skill(front)(self.serve)
        self.agent.skill(turn)(self.serve_durably)
        self.agent.skill(blocking)(self.serve_in_thread)

    def open_client(self) -> AsyncOpenAI:
        return AsyncOpenAI(**{**self.agent.model_client(show=True), "base_url": self.provider.url})

    async def serve(self, steps: str) -> str:
        """Like some frameworks, it hides a refusal."""
        client, texts = self.open_client(), []
        with suppress(APIStatusError):
            for how in steps.split(","):
                texts.append(await asyncio.create_task(generate(client, how)))
        return ",".join(texts)

    async def serve_durably(self, steps: str) -> str:
        self.run_count += 1
        text = await self.serve(steps)
        await self.agent.approval("Pay?")
        return text

    def serve_in_thread(self, _: str) -> str:
        client = OpenAI(**{**self.agent.model_client(show=True, sync=True), "base_url": self.provider.url})
        chunks = client.chat.completions.create(model="m", messages=HELLO, stream=True)
        whole = asyncio.run(generate(self.open_client(), "responses stream"))
        return "".join(one.choices[0].delta.content or "" for one in chunks) + whole


def join_deltas(events: list[dict[str, Any]]) -> str:
    return "".join(one["delta"] for one in events if one["type"] == "TEXT_MESSAGE_CONTENT")


async def test_each_kind_of_call_is_billed_shown_limited_and_recorded(mesh: Mesh) -> None:
    desk = Desk()
    every_kind = "chat,chat stream,responses,responses stream"
    bills: list[Usage] = []
    events: list[dict[str, Any]] = []

    async with providing(mesh, desk.agent) as desk.provider:
        desk.provider.failures = [503]
        assert await mesh.user.call(front, every_kind, on_usage=bills.append, on_event=events.append) == ",".join(
            [TEXT] * 4
        )
        assert await mesh.user.call(blocking, "", on_usage=bills.append, on_event=events.append) == TEXT * 2
        assert (bills, join_deltas(events).count("booked.")) == ([Usage(4, 400, 0, []), Usage(2, 200, 0, [])], 6)

        desk.provider.requests.clear()
        with raises_code("AMP-1407") as raised:
            await mesh.user.call(front, every_kind, budget={"calls": 3})
        assert ("AMP-2102" in str(raised.value), len(desk.provider.requests)) == (True, 3)

        desk.provider.breaks_off = True
        with raises_code("AMP-1407") as raised:
            await mesh.user.call(front, "chat stream")
        assert "broke off" in str(raised.value)
        desk.provider.breaks_off = False

        desk.provider.requests.clear()
        suspended = asyncio.Event()
        calling = asyncio.ensure_future(mesh.user.call(turn, every_kind, key="a", on_waiting=lambda _: suspended.set()))
        await suspended.wait()
        await mesh.answer("approve")
        assert (await calling, desk.run_count, len(desk.provider.requests)) == (",".join([TEXT] * 4), 2, 4)


async def test_a_stream_is_not_buffered_and_ends_with_its_request(mesh: Mesh) -> None:
    desk = Desk()
    first_words: list[str] = []
    events: list[dict[str, Any]] = []

    @desk.agent.skill(peek := Skill("peek", "Reads a reply in a thread"))
    def read(_: str) -> str:
        client = OpenAI(**{**desk.agent.model_client(sync=True), "base_url": desk.provider.url})
        for chunk in client.chat.completions.create(model="m", messages=HELLO, stream=True):
            first_words.append(str(chunk.choices[0].delta.content))
        return ""

    async with providing(mesh, desk.agent) as desk.provider:
        desk.provider.may_finish.clear()
        for skill, has_begun in ((front, lambda: join_deltas(events)), (peek, lambda: "".join(first_words))):
            calling = asyncio.ensure_future(mesh.user.call(skill, "chat stream", on_event=events.append))
            assert await mesh.until(has_begun) == WORDS[0]

            calling.cancel()
            await mesh.until(desk.provider.has_lost_client.is_set)
            desk.provider.has_lost_client.clear()
        assert len(desk.provider.requests) == 2


async def test_an_outage_is_the_fault_of_the_provider_but_a_bad_request_is_not(mesh: Mesh) -> None:
    desk = Desk()

    @desk.agent.skill(once := Skill("once", "Asks an LLM once"))
    async def ask(_: str) -> str:
        return await generate(desk.open_client().with_options(max_retries=0), "chat")

    async with providing(mesh, desk.agent) as desk.provider:
        for status, origin in ((503, "llm"), (400, None)):
            desk.provider.failures = [status]
            with raises_code("AMP-1407") as raised:
                await mesh.user.call(once, "")
            assert raised.value.facts.get("origin") == origin


async def test_the_scripted_llm_of_a_test_answers(mesh: Mesh) -> None:
    mesh.llm = lambda prompt: prompt.upper()
    client = AsyncOpenAI(**mesh.user.model_client())
    assert [await generate(client, how) for how in ("chat", "chat stream")] == ["BOOK A TRIP"] * 2
