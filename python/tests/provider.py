"""A provider of OpenAI's Chat Completions and Responses APIs on loopback. Each reply has 100 tokens.

A model that has tools calls the first one, until it has as many results as its name ends with. Then it answers.
"""

import asyncio
import json
from collections.abc import AsyncIterator, Iterator
from contextlib import asynccontextmanager, closing
from typing import Any

from ampmesh import Agent, Message
from ampmesh.testing import Mesh

WORDS = ["Your ", "trip ", "is ", "booked."]
ARGUMENTS = json.dumps({"text": "Rome"})


class Provider:
    def __init__(self) -> None:
        self.url = ""
        self.requests: list[Message] = []
        self.failures: list[int] = []
        """The statuses of the next replies."""
        self.may_finish = asyncio.Event()
        """A stream waits for it after its first word."""
        self.may_finish.set()
        self.has_lost_client = asyncio.Event()
        self.breaks_off = False
        """A stream ends after its first word, as if that were all."""

    async def serve(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        with closing(writer):
            head = (await reader.readuntil(b"\r\n\r\n")).decode().lower()
            asked = json.loads(await reader.readexactly(int(head.split("content-length: ")[1].split()[0])))
            status = self.failures.pop(0) if self.failures else 200
            kind = "text/event-stream" if asked.get("stream") and status == 200 else "application/json"
            writer.write(f"HTTP/1.1 {status} X\r\ncontent-type: {kind}\r\nconnection: close\r\n\r\n".encode())
            if status != 200:
                return writer.write(b'{"error": {"message": "Try again."}}')

            self.requests.append(asked)
            replies = _respond(asked, len(self.requests)) if "input" in asked else _chat(asked, len(self.requests))
            if not asked.get("stream"):
                return writer.write(json.dumps([*replies][-1]).encode())
            await self._stream(replies, reader, writer)

    async def _stream(self, events: Iterator[Any], reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        for event in events:
            data = event if isinstance(event, str) else json.dumps(event)
            writer.write(f"data: {data}\n\n".encode())
            if WORDS[0] in data and self.breaks_off:
                return
            if WORDS[0] not in data or self.may_finish.is_set():
                continue

            leaving, finishing = asyncio.ensure_future(reader.read()), asyncio.ensure_future(self.may_finish.wait())
            await asyncio.wait([leaving, finishing], return_when=asyncio.FIRST_COMPLETED)
            finishing.cancel()
            if not leaving.cancel():
                return self.has_lost_client.set()


def _choose_tool(asked: Message, result_count: int) -> str | None:
    if not asked.get("tools") or result_count >= int(asked["model"].rpartition("-")[2]):
        return None
    return str(asked["tools"][0].get("function", asked["tools"][0])["name"])


def _chat(asked: Message, number: int) -> Iterator[Any]:
    tool = _choose_tool(asked, sum(one["role"] == "tool" for one in asked["messages"]))
    call = {"index": 0, "id": f"call_{number}", "type": "function", "function": {"name": tool, "arguments": ARGUMENTS}}
    head = {"id": f"chat_{number}", "created": 1, "model": asked["model"]}
    usage = {"prompt_tokens": 60, "completion_tokens": 40, "total_tokens": 100}
    end = {"index": 0, "finish_reason": "tool_calls" if tool else "stop"}

    if not asked.get("stream"):
        message = {"role": "assistant", **({"tool_calls": [call]} if tool else {"content": "".join(WORDS)})}
        yield {**head, "object": "chat.completion", "choices": [{**end, "message": message}], "usage": usage}
        return

    head["object"] = "chat.completion.chunk"
    for delta in [{"tool_calls": [call]}] if tool else [{"content": word} for word in WORDS]:
        yield {**head, "choices": [{"index": 0, "delta": {"role": "assistant", **delta}}]}
    yield {**head, "choices": [{**end, "delta": {}}]}
    if asked.get("stream_options", {}).get("include_usage"):
        yield {**head, "choices": [], "usage": usage}
    yield "[DONE]"


def _respond(asked: Message, number: int) -> Iterator[Any]:
    turns = asked["input"] if isinstance(asked["input"], list) else []
    tool = _choose_tool(asked, sum(one.get("type") == "function_call_output" for one in turns))
    text = {"type": "output_text", "text": "".join(WORDS), "annotations": []}
    item: Message = {"id": f"item_{number}", "type": "message", "role": "assistant", "content": [text]}
    if tool:
        item = {"id": item["id"], "type": "function_call", "call_id": f"call_{number}", "name": tool}
        item["arguments"] = ARGUMENTS

    details = {"input_tokens_details": {"cached_tokens": 0}, "output_tokens_details": {"reasoning_tokens": 0}}
    usage = {"input_tokens": 60, "output_tokens": 40, "total_tokens": 100, **details}
    begun = {"id": f"resp_{number}", "object": "response", "created_at": 1, "model": asked["model"], "output": []}
    whole = {**begun, "status": "completed", "output": [{**item, "status": "completed"}], "usage": usage}
    if not asked.get("stream"):
        yield whole
        return

    place = {"item_id": item["id"], "output_index": 0, "content_index": 0}
    yield {"type": "response.created", "response": begun}
    yield {"type": "response.output_item.added", **place, "item": item if tool else {**item, "content": []}}
    for word in [] if tool else WORDS:
        yield {"type": "response.output_text.delta", **place, "delta": word, "logprobs": []}
    yield {"type": "response.output_item.done", **place, "item": item}
    yield {"type": "response.completed", "response": whole}


@asynccontextmanager
async def providing(mesh: Mesh, *agents: Agent) -> AsyncIterator[Provider]:
    """Starts the agents without the scripted LLM of the mesh."""
    provider = Provider()
    await mesh.start(*agents)
    for agent in agents:
        agent._script = None

    async with await asyncio.start_server(provider.serve, "127.0.0.1", 0) as server:
        provider.url = f"http://127.0.0.1:{server.sockets[0].getsockname()[1]}/v1"
        yield provider
