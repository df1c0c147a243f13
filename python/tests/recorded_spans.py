"""OpenTelemetry's own SDK in the test's process."""

import json
from collections.abc import Iterator
from typing import Any

import pytest
from opentelemetry import trace
from opentelemetry.sdk.trace import ReadableSpan, SpanProcessor, TracerProvider

CAPTURE_VARIABLE = "OTEL_INSTRUMENTATION_GENAI_CAPTURE_MESSAGE_CONTENT"


class Spans(SpanProcessor):
    def __init__(self) -> None:
        self.ended: list[Any] = []

    def on_end(self, span: ReadableSpan) -> None:
        self.ended.append(span)

    def named(self, name: str) -> list[Any]:
        return [one for one in self.ended if one.name == name]

    def list_holders(self, text: str) -> list[str]:
        """The names of the spans that hold a text anywhere."""
        return [one.name for one in self.ended if text in one.to_json()]

    def path_of(self, span: Any) -> list[str]:
        """The names from the root down to a span."""
        parent = next((one for one in self.ended if span.parent and one.context.span_id == span.parent.span_id), None)
        return [*(self.path_of(parent) if parent else []), span.name]

    def sum_tokens(self) -> int:
        names = ("gen_ai.usage.input_tokens", "gen_ai.usage.output_tokens")
        return sum(one.attributes.get(name, 0) for one in self.ended for name in names)

    def to_phoenix_reply(self) -> str:
        listed = [json.loads(one.to_json()) for one in self.ended]
        return json.dumps({"data": listed, "next_cursor": None})


@pytest.fixture
def spans(monkeypatch: pytest.MonkeyPatch) -> Iterator[Spans]:
    provider = TracerProvider(shutdown_on_exit=False)
    provider.add_span_processor(recorded := Spans())
    monkeypatch.setenv(CAPTURE_VARIABLE, "true")
    # The API lets a process register only once.
    monkeypatch.setattr(trace, "_TRACER_PROVIDER", provider)
    yield recorded
