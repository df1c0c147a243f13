"""One span of an agent's own process. Only this file writes texts into spans, so only it decides about them."""

import asyncio
import json
import os
import sys
import traceback
from collections.abc import Mapping
from contextlib import suppress
from types import TracebackType
from typing import Any

from ...calls.limiter import Refusal
from ...calls.text_consent import TextConsent
from ...calls.values import show
from ...protocol.well_formed import cut_text
from ...protocol.wire import AmpError, mask_secrets

Attributes = Mapping[str, str | int | float | bool | list[str] | None]

TEXT_LENGTH_MAX = 65_536
# In the context of a handler or an LLM call: a function that says whether its spans may hold texts now.
TEXTS_KEY = "ampmesh.texts"


def find_sdk() -> Any:
    """The module `opentelemetry.trace`, if the program has registered a provider. It has then imported that."""
    trace: Any = sys.modules.get("opentelemetry.trace")
    # Another thread may still be importing the module.
    if not hasattr(trace, "get_tracer_provider"):
        return None
    return None if isinstance(trace.get_tracer_provider(), trace.ProxyTracerProvider) else trace


def find_parent(traceparent: str | None) -> str | None:
    """The `traceparent` of the innermost span of some work, which may be a span of another library."""
    if (trace := find_sdk()) is None:
        return traceparent

    active = _format(trace.get_current_span())
    return active if traceparent is None or (active and active[:35] == traceparent[:35]) else traceparent


def sample_as_root(traceparent: str, name: str) -> str:
    """Lets the program's sampler decide about a trace that no SDK has begun."""
    trace = find_sdk()
    # The standard SDK's provider has a `sampler`, although the API does not define one.
    if (sampler := getattr(trace and trace.get_tracer_provider(), "sampler", None)) is None:
        return traceparent

    result = sampler.should_sample(trace.set_span_in_context(trace.INVALID_SPAN), int(traceparent[3:35], 16), name)
    return traceparent if result.decision.is_sampled() else f"{traceparent[:53]}00"


class NoSpan:
    """Stands in for a span if the program has no SDK."""

    traceparent: str | None = None

    def set(self, attributes: Attributes) -> None:
        """The attributes must hold no text of a user."""

    def rename(self, name: str) -> None:
        """The name must hold no text of a user either."""

    def show(self, texts: Mapping[str, Any]) -> None:
        """Writes inputs, outputs or prompts, if both the process and the request consent now."""

    def fail(self, error: BaseException, kind: str | None = None) -> None:
        """An error's message and stack may quote anything, so they are texts."""

    def end(self) -> None:
        """A block of `with` calls it."""

    def __enter__(self) -> "NoSpan":
        return self

    def __exit__(self, kind: object, error: BaseException | None, stack: TracebackType | None) -> None:
        return None


NO_SPAN = NoSpan()


class Span(NoSpan):
    """Create one only if `find_sdk` finds one. As a context, it is the parent of the spans of other libraries."""

    def __init__(
        self,
        name: str,
        attributes: Attributes,
        parent: str | None,
        consent: TextConsent | None,
        is_client: bool = False,
    ) -> None:
        self._trace = trace = find_sdk()
        self._context: Any = sys.modules["opentelemetry.context"]
        self._consent = consent
        self._truncated: list[str] = []
        self._has_failed = False

        context = trace.set_span_in_context(trace.INVALID_SPAN if parent is None else self._to_remote_span(parent))
        kind = trace.SpanKind.CLIENT if is_client else trace.SpanKind.INTERNAL
        self._span = trace.get_tracer("ampmesh").start_span(name, context, kind, attributes=_without_none(attributes))
        self.traceparent = _format(self._span)

    def shows_texts(self) -> bool:
        return self._consent is not None and self._consent.is_given and _captures_texts()

    def set(self, attributes: Attributes) -> None:
        if self._span.is_recording():
            self._span.set_attributes(_without_none(attributes))

    def rename(self, name: str) -> None:
        if self._span.is_recording():
            self._span.update_name(name)

    def show(self, texts: Mapping[str, Any]) -> None:
        if not self.shows_texts():
            return

        for key, value in _without_none(texts).items():
            text = _to_text(value)
            shown = cut_text(text, TEXT_LENGTH_MAX)
            if len(shown) < len(text):
                self._truncated.append(key)
                with suppress(ValueError):
                    shown = shown if isinstance(value, str) else _shorten_json(json.loads(text))
            self.set({key: shown, "ampmesh.truncated": ",".join(self._truncated) or None})

    def fail(self, error: BaseException, kind: str | None = None) -> None:
        if not self._span.is_recording() or self._has_failed:
            return

        self._has_failed = True
        kind = kind or _classify(error)
        described = f"{kind}: {error}".removeprefix(f"{kind}: {kind} ")
        message = cut_text(_to_text(described), TEXT_LENGTH_MAX) if self.shows_texts() else kind
        self.set({"error.type": kind})
        self._span.set_status(self._trace.StatusCode.ERROR, message)
        if self.shows_texts():
            stack = cut_text(_to_text("".join(traceback.format_exception(error))), TEXT_LENGTH_MAX)
            facts = {"exception.type": kind, "exception.message": message, "exception.stacktrace": stack}
            self._span.add_event("exception", facts)

    def end(self) -> None:
        if self._span.is_recording():
            self.set({"ampmesh.texts": self._explain_texts()})
            self._span.end()

    def __enter__(self) -> "Span":
        own = self._context.set_value(TEXTS_KEY, self.shows_texts, self._trace.set_span_in_context(self._span))
        self._token = self._context.attach(own)
        return self

    def __exit__(self, kind: object, error: BaseException | None, stack: TracebackType | None) -> None:
        # The garbage collector closes an abandoned coroutine in another context.
        if not isinstance(error, GeneratorExit):
            self._context.detach(self._token)

        if isinstance(error, Exception):
            self.fail(error)
        elif error is not None:
            self._note_cancellation(error)
        self.end()

    def _note_cancellation(self, error: BaseException) -> None:
        self.set({"ampmesh.cancelled": True})

    def _explain_texts(self) -> str:
        if self._consent is None:
            return "no consent of the request"
        if not self._consent.is_given:
            return "may be private"
        return "shown" if _captures_texts() else "no consent of the process"

    def _to_remote_span(self, traceparent: str) -> Any:
        trace_id, span_id, flags = (int(field, 16) for field in traceparent.split("-")[1:])
        trace = self._trace
        return trace.NonRecordingSpan(trace.SpanContext(trace_id, span_id, True, trace.TraceFlags(flags)))


def _captures_texts() -> bool:
    """The instrumentations of GenAI libraries read the same variable, and take `true` or the place for the texts."""
    wish = os.environ.get("OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT", "")
    return wish.lower() in ("true", "span_only", "span_and_event")


def _format(span: Any) -> str | None:
    ids = span.get_span_context()
    return f"00-{ids.trace_id:032x}-{ids.span_id:016x}-0{ids.trace_flags & 1}" if ids.is_valid else None


def _classify(error: BaseException) -> str:
    if isinstance(error, AmpError):
        return error.code
    if isinstance(error, Refusal):
        return error.kind
    return "cancelled" if isinstance(error, asyncio.CancelledError) else type(error).__name__


def _without_none(attributes: Attributes) -> dict[str, Any]:
    return {key: value for key, value in attributes.items() if value is not None}


def _to_text(value: Any) -> str:
    try:
        return mask_secrets(show(value))
    except (TypeError, ValueError, RecursionError):
        # Tracing must not fail the work.
        return "(a value that is no JSON)"


def _shorten_json(value: Any) -> str:
    """Halves the limit on each text, list and object until the JSON fits."""

    def shorten(part: Any, limit: int) -> Any:
        if isinstance(part, dict):
            return {key: shorten(item, limit) for key, item in list(part.items())[:limit]}
        if isinstance(part, list):
            return [shorten(item, limit) for item in part[:limit]]
        return cut_text(part, limit) if isinstance(part, str) else part

    limit = TEXT_LENGTH_MAX // 2
    while len(text := json.dumps(shorten(value, limit), ensure_ascii=False)) > TEXT_LENGTH_MAX:
        limit //= 2
    return text
