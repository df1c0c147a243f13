"""The span `chat` of an LLM call, by OpenTelemetry's GenAI conventions, as in client/define/tracing/chat-span.ts."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import dataclass

from ...calls.text_consent import TextConsent
from ...protocol.wire import Message
from ..scope import peek_scope
from .span import NO_SPAN, NoSpan, Span, find_parent, find_sdk

# The attributes with which instrumented LLM libraries and frameworks mark their spans.
INSTRUMENTED_STARTS = ("gen_ai.", "llm.", "ai.", "openinference.")


@dataclass(frozen=True)
class ChatRequest:
    model: str
    system: str | None
    messages: Sequence[tuple[str, str]]
    """Each with its role."""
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
    span = Span(f"chat {request.model}", attributes, find_parent(scope.traceparent if scope else None), consent)
    span.show(
        {
            "gen_ai.system_instructions": _to_parts(request.system) if request.system else None,
            "gen_ai.input.messages": [{"role": role, "parts": _to_parts(text)} for role, text in request.messages],
        }
    )
    return span


def note_chat_usage(span: NoSpan, model: str, used: Message, output_tokens: int | None) -> None:
    # A call may leave the choice to its node.
    span.rename(f"chat {model}")
    attributes = {"gen_ai.request.model": model, "gen_ai.response.model": model, "ampmesh.cost": used.get("cost")}
    if tokens := used.get("tokens"):
        # The bill has the sum, which the two must add up to.
        attributes["gen_ai.usage.input_tokens"] = tokens - (output_tokens or 0)
        attributes["gen_ai.usage.output_tokens"] = output_tokens or 0
    span.set(attributes)


def show_chat_reply(span: NoSpan, text: str, tool_calls: Iterable[Message] = ()) -> None:
    calls = [
        {"type": "tool_call", "id": one["call"], "name": one["name"], "arguments": one["input"]} for one in tool_calls
    ]
    reply = {
        "role": "assistant",
        "parts": [*_to_parts(text), *calls],
        "finish_reason": "tool_call" if calls else "stop",
    }
    span.show({"gen_ai.output.messages": [reply]})


def is_in_instrumented_library() -> bool:
    """Whether the running code is inside a span of an instrumented LLM library, which counts its own tokens."""
    trace = find_sdk()
    # The standard SDK has the attributes, although the API does not.
    attributes: Mapping[str, object] = getattr(trace and trace.get_current_span(), "attributes", None) or {}
    return "ampmesh.handler" not in attributes and any(key.startswith(INSTRUMENTED_STARTS) for key in attributes)


def _to_parts(text: str) -> list[Message]:
    return [{"type": "text", "content": text}] if text else []
