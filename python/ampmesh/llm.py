"""Calls an LLM that the mesh shares, through the node's OpenAI endpoint."""

import asyncio
import json

from .connection import Connection
from .wire import AmpError


async def call_llm(connection: Connection, prompt: str, system: str | None, model: str | None) -> str:
    """Without a name, it takes the first shared model that writes text."""
    node = connection.node
    if model is None:
        shared = json.loads(await asyncio.to_thread(node.fetch, "GET", "/shared-models"))
        model = next((one["name"] for one in shared if one.get("kind") != "embeddings"), None)
    if model is None:
        raise AmpError("AMP-2704", "The mesh shares no LLM. Share one with `ampmesh add ollama`.")
    messages = [{"role": role, "content": text} for role, text in (("system", system), ("user", prompt)) if text]
    body = json.dumps({"model": model, "messages": messages}).encode()
    reply = json.loads(await asyncio.to_thread(node.fetch, "POST", "/v1/chat/completions", body))
    tokens = (reply.get("usage") or {}).get("total_tokens")
    connection.workload.count_llm_call(tokens if isinstance(tokens, int) else 0)

    [choice] = reply["choices"]
    if choice.get("finish_reason") == "length":
        raise AmpError("AMP-2704", f"The reply of {model} was cut off. Ask for a shorter reply.")
    return str(choice["message"]["content"] or "")


async def call_llm_until_answered(connection: Connection, prompt: str, system: str | None, model: str | None) -> str:
    """Repeats a call that has failed because the agent's node was lost."""
    while True:
        node = connection.node
        try:
            return await call_llm(connection, prompt, system, model)
        except AmpError as error:
            if error.code != "AMP-1503":
                raise

            # Time for the socket to close too.
            await asyncio.sleep(0.5)
            if connection.is_up and connection.node == node:
                raise
