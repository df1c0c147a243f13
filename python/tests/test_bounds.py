"""Waiting and showing cost no more than the work, as in test/client/requests/bounds.test.ts."""

import asyncio
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Message, Question, Skill, Task
from ampmesh.request.listen import RequestListeners
from ampmesh.request.run_watcher import RunWatcher
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=1, seed=1)
ASK = Skill("ask", "Books a seat")


async def test_open_questions_share_one_heartbeat(mesh: Mesh, monkeypatch: pytest.MonkeyPatch) -> None:
    booker, notes, send = Agent("booker"), list[Message](), RequestListeners._call

    async def count(self: RequestListeners, did: str, note: Message, seconds: float) -> Message:
        notes.append(note)
        return await send(self, did, note, seconds)

    @booker.skill(ASK)
    async def book(_: str) -> str:
        return str(await booker.ask_user("Seat?"))

    async def answer(_: Question) -> str:
        return await asyncio.sleep(120, "12A")

    monkeypatch.setattr(RequestListeners, "_call", count)
    await mesh.start(booker)
    assert await asyncio.gather(*(mesh.user.call(ASK, "", on_question=answer) for _ in range(20))) == ["12A"] * 20
    assert len(notes) <= 20 + 25


async def test_only_the_last_partial_text_before_a_report_is_shown(mesh: Mesh) -> None:
    counter, events = Agent("counter"), list[Message]()

    @counter.skill(ASK)
    async def count(_: str, task: Task) -> str:
        for row in range(1000):
            task.partial(f"Row {row}")
        return "done"

    await mesh.start(counter)
    await mesh.user.call(ASK, "", on_event=events.append)
    assert [one["delta"] for one in events if "delta" in one] == ["Row 999"]


@pytest.mark.parametrize(("status", "succeeds"), [(429, True), (503, True), (500, False)])
async def test_only_a_rate_limit_or_an_outage_is_waited_for_until_the_deadline(
    mesh: Mesh, status: int, succeeds: bool
) -> None:
    writer, prompts = Agent("writer"), list[str]()

    def answer(prompt: str) -> str:
        prompts.append(prompt)
        if len(prompts) <= 30:
            raise AmpError("AMP-2704", "Later.", {"status": status, "retryAfterMs": 2000})
        return "ok"

    @writer.skill(ASK)
    async def write(text: str) -> str:
        return await writer.llm(text)

    mesh.llm = answer
    await mesh.start(writer)
    [result] = await asyncio.gather(mesh.user.call(ASK, "Tea?", timeout=120), return_exceptions=True)
    assert (result == "ok", len(prompts)) == (succeeds, 31 if succeeds else 4)


def test_each_tool_call_has_an_id_of_its_own_and_one_result() -> None:
    events: list[Any] = []
    call = {"type": "tool", "call": "call_0", "name": "pay", "input": "{}"}
    result = {"type": "tool-result", "call": "call_0", "content": "1"}
    run = {"id": "r", "name": "desk", "work": "w"}
    RunWatcher(events.append).take({"run": run, "steps": [call, result, result, call, {"type": "end"}]})

    first, second = (one["toolCallId"] for one in events if one["type"] == "TOOL_CALL_START")
    results = [(one["toolCallId"], one["content"]) for one in events if one["type"] == "TOOL_CALL_RESULT"]
    assert (first != second, results) == (True, [(first, "1"), (second, "")])
