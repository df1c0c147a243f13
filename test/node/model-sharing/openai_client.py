"""Prints what the official client gets from the server in OPENAI_BASE_URL, like `openai-client.ts`."""

import json
from typing import Any

from openai import OpenAI

client = OpenAI(max_retries=0)
schema = {"type": "object", "properties": {"city": {"type": "string"}}, "required": ["city"]}


def ask(model: str, content: str, **more: Any) -> Any:
    messages: Any = [{"role": "user", "content": content}]
    return client.chat.completions.create(model=model, messages=messages, temperature=0, max_tokens=40, **more)


pieces = [chunk.choices[0].delta.content or "" for chunk in ask("smollm2", "Name three rivers.", stream=True)]
tools = [{"type": "function", "function": {"name": "get_weather", "parameters": schema}}]
call = ask("smollm2-tools", "What is the weather in Paris?", tools=tools).choices[0].message.tool_calls[0].function
form = {"type": "json_schema", "json_schema": {"name": "capital", "schema": schema}}
formed = ask("smollm2", "What is the capital of France? Answer in JSON.", response_format=form)
vector = client.embeddings.create(model="vectors", input="tea").data[0].embedding
response = client.responses.create(model="smollm2", input="Say hello.", temperature=0, max_output_tokens=16)
result = {
    "pieces": pieces,
    "call": [call.name, json.loads(call.arguments)],
    "formed": json.loads(formed.choices[0].message.content),
    "vector": vector,
    "response": response.output_text,
}
print(json.dumps(result))
