"""Three agents that the developer already has. They know nothing of the mesh.

`client` holds the options of an OpenAI client.
"""

import os
from collections.abc import AsyncIterable, Callable, Mapping, Sequence
from typing import Any

import agents
import pydantic_ai
from langchain.agents import create_agent
from langchain_openai import ChatOpenAI
from openai import AsyncOpenAI
from pydantic_ai.models.openai import OpenAIChatModel
from pydantic_ai.providers.openai import OpenAIProvider

Tools = Sequence[Callable[..., Any]]

MODEL = os.environ.get("MODEL", "ampmesh:auto")
agents.set_tracing_disabled(True)


async def plan(wish: str, tools: Tools, client: Mapping[str, Any]) -> str:
    """LangGraph."""
    prompt = "You are the planner. Call check with the trip, and then book with the trip. Report what book returns."
    access = {"base_url": client["base_url"], "api_key": client["api_key"], "http_async_client": client["http_client"]}
    model = ChatOpenAI(model=MODEL, streaming=True, use_responses_api=False, **access)

    state = await create_agent(model, tools, system_prompt=prompt).ainvoke({"messages": [("user", wish)]})
    return str(state["messages"][-1].content)


async def check(trip: str, tools: Tools, client: Mapping[str, Any]) -> str:
    """The OpenAI Agents SDK."""
    prompt = "You are the checker. Call list_trips. Allow the trip unless the traveller has made three. Be brief."
    model = agents.OpenAIChatCompletionsModel(MODEL, AsyncOpenAI(**client))
    checker = agents.Agent("checker", instructions=prompt, model=model, tools=[*map(agents.function_tool, tools)])

    run = agents.Runner.run_streamed(checker, trip)
    async for _ in run.stream_events():
        pass
    return str(run.final_output)


async def book(trip: str, tools: Tools, client: Mapping[str, Any]) -> str:
    """Pydantic AI."""
    prompt = "You are the booker. Call ask_traveller once, to ask for a seat. Then confirm the trip and that seat."
    model = OpenAIChatModel(MODEL, provider=OpenAIProvider(openai_client=AsyncOpenAI(**client)))

    async def read_events(_: object, events: AsyncIterable[object]) -> None:
        """With a handler of events, Pydantic AI streams its model calls."""
        async for _event in events:
            pass

    run = await pydantic_ai.Agent(model, instructions=prompt, tools=tools).run(trip, event_stream_handler=read_events)
    return run.output
