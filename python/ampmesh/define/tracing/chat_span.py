"""The span `chat` of an LLM call, by OpenTelemetry's GenAI conventions, as in client/define/tracing/chat-span.ts."""

import json
from collections.abc import Mapping, Sequence
from dataclasses import dataclass

from ...calls.text_consent import TextConsent
from ...protocol.wire import Message
from ..scope import peek_scope
from .span import NO_SPAN, TEXT_LENGTH_MAX, NoSpan, Span, find_parent, find_sdk

# The attributes with which instrumented LLM libraries and frameworks mark their spans.
INSTRUMENTED_STARTS = ("gen_ai.", "llm.", "ai.", "openinference.")


@dataclass(frozen=True)
class ChatRequest:
    model: str
    system: str | None
    messages: Sequence[Message]
    """Each message has a `role` and `parts`."""
    is_correction: bool = False
    """The previous reply did not have the form that the program had asked for."""


def open_chat_span(request: ChatRequest, consent: TextConsent | None) -> NoSpan:
    if find_sdk() is None:
        return NO_SPAN

    attributes = {
        "gen_ai.operation.name": "chat",
        "gen_ai.provider.name": "ampmesh",
        "gen_ai.request.model": request.model,
        "ampmesh.after_refused_reply": request.is_correction or None,
    }
    scope = peek_scope()
    parent = find_parent(scope.traceparent if scope else None)
    span = Span(f"chat {request.model}", attributes, parent, consent, is_client=True)
    if not span.shows_texts():
        return span

    latest = _keep_latest(request.messages)
    instructions = [{"type": "text", "content": request.system}] if request.system else None
    span.set({"ampmesh.omitted_messages": len(request.messages) - len(latest) or None})
    span.show({"gen_ai.system_instructions": instructions, "gen_ai.input.messages": latest})
    return span


def note_chat_usage(span: NoSpan, model: str, used: Message, usage: Message | None, answering: str | None) -> None:
    # A call may leave the choice of the model to its node, so the span gets its final name only now.
    span.rename(f"chat {model}")
    attributes = {"gen_ai.request.model": model, "gen_ai.response.model": answering, "ampmesh.cost": used.get("cost")}
    if tokens := used.get("tokens"):
        # The bill has the sum, which the two must add up to.
        output = usage["output"] if usage else 0
        attributes |= {"gen_ai.usage.input_tokens": tokens - output, "gen_ai.usage.output_tokens": output}
    if usage:
        attributes["gen_ai.usage.cache_read.input_tokens"] = usage["cacheRead"] or None
        attributes["gen_ai.usage.cache_write.input_tokens"] = usage["cacheWrite"] + usage["cacheWriteLong"] or None
        attributes["gen_ai.usage.reasoning.output_tokens"] = usage.get("reasoning") or None
    span.set(attributes)


def show_chat_reply(span: NoSpan, parts: list[Message], finish_reason: str) -> None:
    span.set({"gen_ai.response.finish_reasons": [finish_reason]})
    span.show({"gen_ai.output.messages": [{"role": "assistant", "parts": parts, "finish_reason": finish_reason}]})


def is_in_instrumented_library() -> bool:
    """Whether the running code is inside a span of an instrumented LLM library, which counts its own tokens."""
    trace = find_sdk()
    # The standard SDK has the attributes, although the API does not.
    attributes: Mapping[str, object] = getattr(trace and trace.get_current_span(), "attributes", None) or {}
    return "ampmesh.handler" not in attributes and any(key.startswith(INSTRUMENTED_STARTS) for key in attributes)


def _keep_latest(messages: Sequence[Message]) -> list[Message]:
    """The oldest messages yield, but never the last one."""
    latest: list[Message] = []
    length = 0
    for message in reversed(messages):
        length += len(json.dumps(message, ensure_ascii=False)) + 2
        if latest and length > TEXT_LENGTH_MAX:
            break
        latest.append(message)
    return latest[::-1]
