"""Each request of a real SDK gives the same result with and without `agent.model_client`, also in a replay."""

import asyncio
import hashlib
import json
import re
from collections.abc import AsyncIterable, AsyncIterator, Awaitable, Callable
from contextlib import asynccontextmanager, closing, suppress
from typing import Any

import pytest
from anthropic import AsyncAnthropic
from openai import AsyncOpenAI
from test_reply_reader import TABLE

from ampmesh import Agent, AmpError, Message, Skill, State, Usage
from ampmesh.define.llm import model_exchange
from ampmesh.define.llm.model_call import ModelCall
from ampmesh.testing import Mesh

HELLO: Any = [{"role": "user", "content": "Tea?"}]
SOUND = bytes(at * 37 % 256 for at in range(4096))
run: Skill[Any, Any] = Skill("run", "Runs a case")


async def generate(options: Any, route: str, stream: bool) -> Any:
    if route == "/messages":
        client = AsyncAnthropic(**{**options, "base_url": options["base_url"].removesuffix("/v1")}, max_retries=0)
        reply = await client.messages.create(model="m", messages=HELLO, max_tokens=9, stream=stream)
    elif route == "/responses":
        reply = await AsyncOpenAI(**options, max_retries=0).responses.create(model="m", input="Tea?", stream=stream)
    else:
        create = AsyncOpenAI(**options, max_retries=0).chat.completions.create
        reply = await create(model="m", messages=HELLO, stream=stream, stream_options={"include_usage": True})
    parts = [one async for one in reply] if isinstance(reply, AsyncIterable) else [reply]
    return [one.model_dump(mode="json", warnings=False, exclude_unset=True) for one in parts]


async def settle(asking: Awaitable[Any]) -> str:
    try:
        return json.dumps(await asking)
    except Exception as error:
        return f"{type(error).__name__}: {error}"


class Desk:
    """A provider that sends `case`, and an agent that runs `work` against it."""

    def __init__(self) -> None:
        self.case: Message = {}
        self.request_count = 0
        self.own: Message = {}
        self.work: Callable[[Any], Awaitable[Any]] = asyncio.sleep
        self.agent = Agent("desk")
        self.agent.skill(run)(self.handle)

    async def handle(self, _: str) -> str:
        return await settle(self.work({**self.agent.model_client(), **self.own}))

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
            sent = await reader.readexactly(int(head.split("content-length: ")[1].split()[0]))
            self.request_count += 1

            body = json.dumps({"text": hashlib.sha256(SOUND).hexdigest()}) if SOUND in sent else self.case["body"]
            kind = "text/event-stream" if self.case.get("isStream") else "application/json"
            status = self.case.get("status", 200)
            writer.write(f"HTTP/1.1 {status} X\r\ncontent-type: {kind}\r\nconnection: close\r\n\r\n{body}".encode())

    @asynccontextmanager
    async def serving(self, mesh: Mesh) -> AsyncIterator[None]:
        await mesh.start(self.agent)
        self.agent._script = None
        async with await asyncio.start_server(self.serve, "127.0.0.1", 0) as server:
            self.own = {"base_url": f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/v1", "api_key": "own"}
            yield


async def test_each_reply_gives_the_same_result_and_its_bill(mesh: Mesh) -> None:
    desk = Desk()
    refusals = [
        {"route": route, "isStream": True, "status": 400, "body": '{"error": {"message": "Too long"}}'}
        for route in ("/chat/completions", "/responses", "/messages")
    ]

    async with desk.serving(mesh):
        for desk.case in [*TABLE["replies"], *refusals]:
            case, bills = desk.case, list[Usage]()
            desk.work = lambda options: generate(options, desk.case["route"], desk.case["isStream"])
            alone = await settle(desk.work(desk.own))

            desk.request_count = 0
            result = await mesh.user.call(run, "", on_usage=bills.append)
            assert "broke off" in result if case.get("read", {}).get("isBroken") else result == alone, case
            assert (desk.request_count, bills[0].tokens) == (1, case.get("bill", {}).get("tokens", 0)), case

        desk.case = {}
        desk.work = lambda options: transcribe(AsyncOpenAI(**options))
        assert await mesh.user.call(run, "") == json.dumps(hashlib.sha256(SOUND).hexdigest())


async def transcribe(client: AsyncOpenAI) -> str:
    return (await client.audio.transcriptions.create(model="m", file=("a.wav", SOUND))).text


async def test_a_hosted_reply_of_unknown_cost_ends_only_a_budget_of_cost(
    mesh: Mesh, monkeypatch: pytest.MonkeyPatch
) -> None:
    desk = Desk()
    desk.case = next(one for one in TABLE["replies"] if one["name"] == "a hosted model without a price")

    async def ask_five_times(options: Any) -> None:
        for _ in range(5):
            await generate(options, "/chat/completions", False)

    async def count_calls(budget: Any) -> tuple[int, list[str]]:
        bills: list[Usage] = []
        with suppress(AmpError):
            await mesh.user.call(run, "", budget=budget, on_usage=bills.append)
        return bills[0].calls, bills[0].unknown

    desk.work = ask_five_times
    async with desk.serving(mesh):
        assert await count_calls({"cost": 1}) == (5, [])

        monkeypatch.setattr(model_exchange, "LOCAL_HOST", re.compile("no host"))
        assert [await count_calls({"cost": 1}), await count_calls({"tokens": 25})] == [(1, ["desk"]), (3, ["desk"])]

        desk.agent = Agent("thrifty", budget={"cost": 1, "per": "job"})
        desk.agent.skill(own := Skill("own", "Runs a case within its own budget"))(desk.handle)
        await mesh.start(desk.agent)
        desk.agent._script = None
        desk.request_count = 0
        with pytest.raises(AmpError, match="states no cost"):
            await mesh.user.call(own, "")
        assert desk.request_count == 1


@pytest.mark.mesh(nodes=1, seed=1)
@pytest.mark.parametrize("route", ["/chat/completions", "/responses", "/messages"])
@pytest.mark.parametrize(
    ("stream", "write_seconds", "has_false_mark"),
    [(False, 0.15, False), (True, 0, False), (True, 0.15, False), (True, 0.15, True)],
)
async def test_a_durable_run_replays_its_reply(
    mesh: Mesh, monkeypatch: pytest.MonkeyPatch, route: str, stream: bool, write_seconds: float, has_false_mark: bool
) -> None:
    plan: Skill[Any, Any] = Skill("plan", "Plans a day", state=State("days"), replay="strict")
    prompts: list[str] = []
    replies: list[Any] = []

    def make_planner() -> Agent:
        planner = Agent("planner")

        @planner.skill(plan)
        async def serve(_: str) -> str:
            reply = await generate(planner.model_client(), route, stream)
            await planner.step("print", lambda: None)
            replies.append(reply)
            if len(replies) == 1:
                await asyncio.Event().wait()
            return "planned"

        return planner

    def answer(prompt: str) -> Message:
        prompts.append(prompt)
        return {"text": "I look.", "tool_calls": [{"name": "look", "input": {"city": "Rome"}}]}

    mesh.llm = answer
    deployment = await mesh.deploy(make_planner, replicas=1)
    await mesh.slow_disk(0, write_seconds)
    with monkeypatch.context() as patch:
        # The first attempt then stores what release 0.12.0 did.
        if has_false_mark:
            patch.setattr(ModelCall, "_has_whole_stream", False)
        calling = asyncio.ensure_future(mesh.user.call(plan, "friday", key="friday", timeout=120))
        await mesh.until(lambda: replies)

    await deployment.crash(deployment.replicas[0])
    assert (await calling, prompts, replies[1]) == ("planned", ["Tea?"], replies[0])
    assert "Rome" in json.dumps(replies[0])
