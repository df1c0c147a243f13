"""`agent.model_client` and `agent.tool` in Pydantic AI, LangGraph and the OpenAI Agents SDK, without any adapter."""

import asyncio
from collections import Counter
from collections.abc import Awaitable, Callable
from typing import Any

import agents
import pydantic_ai
import pytest
from langchain.agents import create_agent
from langchain_openai import ChatOpenAI
from openai import AsyncOpenAI
from provider import WORDS, providing
from pydantic_ai.models.openai import OpenAIChatModel, OpenAIResponsesModel
from pydantic_ai.providers.openai import OpenAIProvider

from ampmesh import Agent, AmpError, ModelClient, Question, Skill, State, Task, Usage
from ampmesh.testing import Mesh

Tool = Callable[..., Awaitable[str]]
agents.set_tracing_disabled(True)
plan: Skill[str, str] = Skill("plan", "Plans a trip", state=State("plan"), replay="strict")
book: Skill[str, str] = Skill("book", "Books a seat", llm="allow")


async def run_pydantic_ai(client: ModelClient, model: str, tool: Tool, is_chat: bool, streams: bool) -> str:
    kind = OpenAIChatModel if is_chat else OpenAIResponsesModel
    framework = pydantic_ai.Agent(kind(model, provider=OpenAIProvider(**client)), tools=[tool])
    if not streams:
        return (await framework.run("Rome")).output
    async with framework.run_stream("Rome") as result:
        return await result.get_output()


async def run_langgraph(client: ModelClient, model: str, tool: Tool, is_chat: bool, streams: bool) -> str:
    access: Any = {"base_url": client["base_url"], "api_key": client["api_key"]}
    llm = ChatOpenAI(
        model=model, **access, http_async_client=client["http_client"], use_responses_api=not is_chat, streaming=streams
    )
    return str((await create_agent(llm, [tool]).ainvoke({"messages": [("user", "Rome")]}))["messages"][-1].text)


async def run_agents_sdk(client: ModelClient, model: str, tool: Tool, is_chat: bool, streams: bool) -> str:
    kind = agents.OpenAIChatCompletionsModel if is_chat else agents.OpenAIResponsesModel
    framework = agents.Agent("planner", model=kind(model, AsyncOpenAI(**client)), tools=[agents.function_tool(tool)])
    if not streams:
        return str((await agents.Runner.run(framework, "Rome")).final_output)
    result = agents.Runner.run_streamed(framework, "Rome")
    async for _ in result.stream_events():
        continue
    return str(result.final_output)


@pytest.mark.parametrize("run", [run_pydantic_ai, run_langgraph, run_agents_sdk])
async def test_a_framework_is_billed_shown_limited_and_recorded(mesh: Mesh, run: Any) -> None:
    planner, booker = Agent("planner"), Agent("booker")
    counts: Counter[str] = Counter()

    @planner.skill(plan)
    async def make_plan(text: str) -> str:
        counts["attempts"] += 1
        model, api, mode = text.split()
        client = {**planner.model_client(show=True), "base_url": provider.url}
        answer = await run(client, model, planner.tool(book), api == "chat", mode == "stream")
        await planner.approval("Pay?")
        return str(answer)

    @booker.skill(book, users_from=[mesh.user._connection.node_did])
    async def make_booking(_: str, task: Task) -> str:
        return f"{task.user} has {await booker.ask_user('Which seat?')}"

    async def answer(_: Question) -> str:
        counts["questions"] += 1
        return "12A"

    async def play_turn(form: str) -> None:
        events: list[dict[str, Any]] = []
        bills: list[Usage] = []
        suspended = asyncio.Event()
        options: Any = {"key": form, "user": "ada", "on_question": answer, "on_event": events.append}
        options.update(on_usage=bills.append, on_waiting=lambda _: suspended.set())

        calling = asyncio.ensure_future(mesh.user.call(plan, f"m-1 {form}", **options))
        await mesh.until(lambda: suspended.is_set() or calling.done() and calling.result())
        await mesh.answer("approve")
        assert await calling == "".join(WORDS)
        assert (counts, len(provider.requests), bills) == ({"attempts": 2, "questions": 1}, 2, [Usage(2, 200, 0, [])])

        shown = [one.get("delta", one.get("content")) for one in events if "delta" in one or "content" in one]
        assert shown == ['{"text": "Rome"}', "ada has 12A", *shown[2:]]
        assert "".join(shown[2:]) == "".join(WORDS)

    async with providing(mesh, planner, booker) as provider:
        for form in ("chat whole", "chat stream", "responses whole", "responses stream"):
            counts.clear()
            provider.requests.clear()
            await play_turn(form)

            provider.requests.clear()
            with pytest.raises(AmpError, match="AMP-2102"):
                await mesh.user.call(plan, f"m-9 {form}", key=form, user="ada", on_question=answer, budget={"calls": 5})
            assert len(provider.requests) == 5
