"""Runs a tool loop, a structured output and a stream with each client library, and prints the replies as JSON.

The argument is a JSON list of pairs of a model and a base URL.
"""

import asyncio
import json
import sys

import agents
import openai
from langchain.agents import create_agent
from langchain_openai import ChatOpenAI
from pydantic import BaseModel

agents.set_tracing_disabled(True)
MESSAGES = [{"role": "system", "content": "Be brief."}, {"role": "user", "content": "Weather?"}]


class Place(BaseModel):
    city: str


def weather(city: str) -> str:
    """Tells the weather."""
    return f"sun in {city}"


def run_openai(model: str, url: str) -> list[str]:
    chat = openai.OpenAI(base_url=url, max_retries=0).chat.completions
    tools = [{"type": "function", "function": {"name": "weather", "parameters": {}}}]
    asked = chat.create(model=model, messages=MESSAGES, tools=tools).choices[0].message
    [call] = asked.tool_calls
    result = {"role": "tool", "tool_call_id": call.id, "content": weather(**json.loads(call.function.arguments))}
    chunks = chat.create(model=model, messages=MESSAGES, stream=True)
    streamed = "".join(chunk.choices[0].delta.content or "" for chunk in chunks)
    return [
        chat.create(model=model, messages=[*MESSAGES, asked, result], tools=tools).choices[0].message.content,
        chat.parse(model=model, messages=MESSAGES, response_format=Place).choices[0].message.parsed.city,
        streamed,
    ]


async def run_agents(api: type[agents.Model], model: str, url: str) -> list[str]:
    async with openai.AsyncOpenAI(base_url=url, max_retries=0) as client:
        plain = agents.Agent(name="forecaster", instructions="Be brief.", model=api(model, client))
        looped = await agents.Runner.run(plain.clone(tools=[agents.function_tool(weather)]), "Weather?")
        structured = await agents.Runner.run(plain.clone(output_type=Place), "Weather?")
        streamed = agents.Runner.run_streamed(plain, "Weather?")
        async for _ in streamed.stream_events():
            pass
        return [looped.final_output, structured.final_output.city, streamed.final_output]


def run_langchain(model: str, url: str) -> list[str]:
    llm = ChatOpenAI(model=model, base_url=url, max_retries=0)
    return [
        create_agent(llm, [weather]).invoke({"messages": MESSAGES})["messages"][-1].content,
        llm.with_structured_output(Place).invoke(MESSAGES).city,
        "".join(chunk.content for chunk in llm.stream(MESSAGES)),
    ]


def run_all(model: str, url: str) -> list[list[str]]:
    return [
        run_openai(model, url),
        asyncio.run(run_agents(agents.OpenAIResponsesModel, model, url)),
        asyncio.run(run_agents(agents.OpenAIChatCompletionsModel, model, url)),
        run_langchain(model, url),
    ]


print(json.dumps([run_all(model, url) for model, url in json.loads(sys.argv[1])]))
