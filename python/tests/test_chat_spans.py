"""The spans of a framework's model calls, and their replay, as in test/client/tracing/chat-spans.system.test.ts."""

import json
import random
from typing import Any

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace.sampling import ParentBasedTraceIdRatio
from recorded_spans import Spans
from recorded_spans import spans as spans
from test_same_result import generate

from ampmesh import Agent, Skill
from ampmesh.define.tracing.handler_span import find_caller_span
from ampmesh.testing import Mesh, read_trace

pytestmark = pytest.mark.mesh(nodes=1, seed=1)
CHAT = Skill("chat", "Runs a turn")


@pytest.mark.parametrize("route", ["/chat/completions", "/responses", "/messages"])
async def test_a_reply_with_a_tool_call_is_shown_and_replayed(
    mesh: Mesh, spans: Spans, route: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    # That SDK would make the span itself.
    monkeypatch.setenv("ANTHROPIC_OPEN_TELEMETRY", "false")
    desk = Agent("desk")

    @desk.skill(CHAT)
    async def serve(_: str) -> str:
        return json.dumps(await generate(desk.model_client(), route, True))

    mesh.llm = lambda _: {"tool_calls": [{"id": "c1", "name": "look", "input": {"city": "Rome"}}]}
    await mesh.start(desk)
    await mesh.user.call(CHAT, "", show_texts=True)

    [span] = spans.named("chat m")
    call = {"type": "tool_call", "id": "c1", "name": "look", "arguments": '{"city":"Rome"}'}
    reply = {"role": "assistant", "parts": [call], "finish_reason": "tool_call"}
    assert (span.kind, json.loads(span.attributes["gen_ai.output.messages"])) == (trace.SpanKind.CLIENT, [reply])

    mesh.replay(read_trace(spans.to_phoenix_reply()))
    assert "Rome" in await mesh.user.call(CHAT, "")


async def test_a_long_prompt_stays_json_and_is_replayed(mesh: Mesh, spans: Spans) -> None:
    desk, prompt = Agent("desk"), '"word" ' * 14_000

    @desk.skill(CHAT)
    async def serve(_: str) -> str:
        return await desk.llm(prompt)

    mesh.llm = lambda _: "Read."
    await mesh.start(desk)
    await mesh.user.call(CHAT, "", show_texts=True)

    [span] = spans.named("chat default")
    assert json.loads(span.attributes["gen_ai.input.messages"])[0]["parts"][0]["content"][:1000] == prompt[:1000]
    mesh.replay(read_trace(spans.to_phoenix_reply()))
    assert await mesh.user.call(CHAT, "") == "Read."


def test_a_sampler_decides_about_a_trace_that_no_sdk_has_begun(spans: Spans, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(trace.get_tracer_provider(), "sampler", ParentBasedTraceIdRatio(0.25))
    ids = random.Random(1)
    traces = [f"00-{ids.getrandbits(128):032x}-{'1' * 16}-01" for _ in range(200)]

    def count_kept(**more: Any) -> int:
        return sum(str(find_caller_span({"trace": one, **more})).endswith("-01") for one in traces)

    assert (35 < count_kept() < 65, count_kept(parentSpan="2" * 16)) == (True, 200)
