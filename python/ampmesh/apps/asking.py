"""Asking goes through the node's A2A endpoint: the node runs the job, so none of its rules are repeated here."""

import asyncio
import base64
import json
import os
from collections.abc import Iterable
from contextlib import suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Literal, TypedDict
from urllib.parse import quote

from ..connection.node import File, Node, media_type_of
from ..define.scope import read_payer
from ..protocol.payer import PAYER_MARK
from ..protocol.wire import AmpError, Content, Message, as_text, new_id
from .streaming import Listeners, read_events


class Budget(TypedDict, total=False):
    """The LLM budget of a whole job."""

    tokens: int
    cost: float
    calls: int


@dataclass(frozen=True)
class Answer:
    content: Content
    text: str
    authors: list[str]
    files: list[File]
    is_complete: bool
    open: list[str]
    """Missing or disputed parts, one line each."""
    outcome: Literal["answered", "partial", "not-found", "failed"] = "answered"
    """`not-found`: the shared documents do not hold the answer. `failed`: an agent or its LLM failed."""
    confidence: float | None = None
    """For a voted answer: the estimated probability that it is right, or `None` with too little evidence."""
    lacks: tuple[str, ...] = ()
    """What the sources left open: `unanswered`, `unread` or `weak-match`."""


async def ask(
    node: Node,
    content: Content,
    to: str | None,
    files: Iterable[str | os.PathLike[str]],
    options: Message,
    listeners: Listeners,
) -> Answer:
    base = "/a2a" if to is None else f"/a2a/agents/{quote(to, safe='')}"

    async def call(method: str, path: str, body: Message | None = None) -> Message:
        data = None if body is None else json.dumps(body).encode()
        return dict(json.loads(await asyncio.to_thread(node.fetch, method, path, data)))

    parts: list[Message] = [{"text" if isinstance(content, str) else "data": content}]
    for path in map(Path, files):
        raw = base64.b64encode(path.read_bytes()).decode()
        parts.append({"raw": raw, "filename": path.name, "mediaType": media_type_of(path.name)})
    metadata = {**options, PAYER_MARK: payer.text} if (payer := read_payer()) else options
    message = {"messageId": new_id(), "role": "ROLE_USER", "parts": parts, "metadata": metadata}
    request = {"message": message, "configuration": {"returnImmediately": True}}
    events = read_events(node, f"{base}/message:stream", {"message": message})

    async def send() -> Message:
        return await (anext(events) if listeners else call("POST", f"{base}/message:send", request))

    sending = asyncio.create_task(send())
    pause = 0.02
    try:
        sent = await asyncio.shield(sending)
        task = sent.get("task") or {"status": {"state": "TASK_STATE_COMPLETED", "message": sent["message"]}}
        if listeners:
            async for update in events:
                listeners.receive(update)
        while task["status"]["state"] in ("TASK_STATE_SUBMITTED", "TASK_STATE_WORKING"):
            await asyncio.sleep(pause := min(1, pause * 1.3))
            task = await call("GET", f"/a2a/tasks/{task['id']}?historyLength=0")
    except asyncio.CancelledError:
        with suppress(AmpError, KeyError):  # It has ended, or never began.
            await call("POST", f"/a2a/tasks/{(await sending)['task']['id']}:cancel", {})
        raise
    answer = _read_answer(node, task, "AMP-1406" if to is None else "AMP-1407")
    listeners.show(answer.text)
    return answer


def _read_answer(node: Node, task: Message, code: str) -> Answer:
    is_complete = task["status"]["state"] == "TASK_STATE_COMPLETED"
    made = (task.get("artifacts") or [task["status"].get("message", {})])[0]
    parts = made.get("parts", [{"text": "The task was cancelled."}])
    facts = made.get("metadata", {})
    content = parts[0].get("data", parts[0].get("text", ""))
    if not is_complete and not task.get("artifacts"):
        raise AmpError(code, as_text(content))
    files = [
        File(part["filename"], part["mediaType"], node, part["url"][part["url"].index("/blobs/") :])
        for part in parts
        if "url" in part
    ]
    authors = [author.get("name", author["did"]) for author in facts.get("authors", [])]
    outcome = facts.get("outcome", "answered" if is_complete else "partial")
    confidence = facts.get("confidence")
    open_parts = facts.get("open", [])
    lacks = tuple(facts.get("lacks", []))
    return Answer(content, as_text(content), authors, files, is_complete, open_parts, outcome, confidence, lacks)
