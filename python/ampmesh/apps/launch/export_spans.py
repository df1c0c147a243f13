"""Registers an OpenTelemetry SDK in an agent host, from the `OTEL_*` variables, as apps/launch/host/tracing/ does."""

import os
import re
import threading
from collections.abc import Callable
from importlib import import_module
from typing import Any

from ...define.tracing.span import TEXTS_KEY, find_sdk
from ...protocol.wire import log

# The delay before spans are exported. OpenTelemetry's default of 5 s would keep a developer waiting.
DELAY_MS_DEFAULT = 1000
# An exporter retries for longer than a launcher waits.
LAST_SPANS_SECONDS = 2
# The attributes of the common conventions whose texts are names. hide-foreign-texts.ts has the same list.
NAME_FORM = re.compile(
    r"gen_ai\.(operation\.name|provider\.name|system|(request|response)\.model|(agent|tool)\.name)"
    r"|openinference\.span\.kind|llm\.(model_name|provider|system)|tool\.name|ai\.(operationId|model\.(id|provider))"
)
TOKEN_COUNT_STARTS = ("gen_ai.usage.", "llm.token_count.", "ai.usage.")


def export_spans(service: str) -> None:
    """Sets up the export of spans, unless the program has registered its own SDK while it loaded."""
    if not _wants_export() or find_sdk() is not None:
        return

    protocol = _read_setting("PROTOCOL") or "http/protobuf"
    if protocol != "http/protobuf":
        return log.warning("No spans are exported: a Python agent sends only http/protobuf, not %s.", protocol)
    try:
        sdk = import_module("opentelemetry.sdk.trace")
        exporter = import_module("opentelemetry.exporter.otlp.proto.http.trace_exporter").OTLPSpanExporter()
    except ImportError:
        packages = "opentelemetry-sdk and opentelemetry-exporter-otlp-proto-http"
        return log.warning("No spans are exported. Add %s to the requirements.", packages)

    delay_ms = None if os.environ.get("OTEL_BSP_SCHEDULE_DELAY") else DELAY_MS_DEFAULT
    batches = import_module("opentelemetry.sdk.trace.export").BatchSpanProcessor(
        exporter, schedule_delay_millis=delay_ms
    )
    resources = import_module("opentelemetry.sdk.resources")
    resource = resources.Resource.create({"service.name": service}).merge(resources.OTELResourceDetector().detect())

    provider = sdk.TracerProvider(resource=resource)
    provider.add_span_processor(ForeignTextFilter(batches))
    import_module("opentelemetry.trace").set_tracer_provider(provider)


def send_last_spans() -> None:
    """A host exits without the hooks of `atexit`."""
    trace = find_sdk()
    if flush := getattr(trace and trace.get_tracer_provider(), "force_flush", None):
        sending = threading.Thread(target=flush, daemon=True)
        sending.start()
        sending.join(LAST_SPANS_SECONDS)


class ForeignTextFilter:
    """Applies a request's consent to the spans of frameworks, most of which record prompts by default.

    A span that a library has begun inside a handler keeps its texts only if that handler may show texts at its end.
    """

    def __init__(self, processor: Any) -> None:
        self._next = processor
        self._consents: dict[int, Callable[[], bool]] = {}
        """By the id of an open span."""

    def on_start(self, span: Any, parent_context: Any = None) -> None:
        context = import_module("opentelemetry.context")
        shows_texts = context.get_value(TEXTS_KEY, parent_context) or context.get_value(TEXTS_KEY)
        if shows_texts is not None and span.instrumentation_scope.name != "ampmesh":
            self._consents[span.context.span_id] = shows_texts
        self._next.on_start(span, parent_context)

    def on_end(self, span: Any) -> None:
        shows_texts = self._consents.pop(span.context.span_id, None)
        self._next.on_end(span if shows_texts is None or shows_texts() else _without_texts(span))

    def __getattr__(self, name: str) -> Any:
        return getattr(self._next, name)


def _without_texts(span: Any) -> Any:
    def is_kept(key: str, value: object) -> bool:
        return bool(NAME_FORM.fullmatch(key)) or (key.startswith(TOKEN_COUNT_STARTS) and isinstance(value, int | float))

    trace = import_module("opentelemetry.trace")
    kept = {key: value for key, value in span.attributes.items() if is_kept(key, value)}
    return import_module("opentelemetry.sdk.trace").ReadableSpan(
        span.name,
        span.context,
        span.parent,
        span.resource,
        {**kept, "ampmesh.texts": "removed"},
        links=[trace.Link(link.context) for link in span.links],
        kind=span.kind,
        status=trace.Status(span.status.status_code),
        start_time=span.start_time,
        end_time=span.end_time,
        instrumentation_scope=span.instrumentation_scope,
    )


def _read_setting(name: str) -> str | None:
    return os.environ.get(f"OTEL_EXPORTER_OTLP_TRACES_{name}") or os.environ.get(f"OTEL_EXPORTER_OTLP_{name}")


def _wants_export() -> bool:
    """Without an endpoint, nothing is sent to the default endpoint."""
    exporters = [exporter.strip() for exporter in (os.environ.get("OTEL_TRACES_EXPORTER") or "otlp").split(",")]
    is_disabled = os.environ.get("OTEL_SDK_DISABLED", "").lower() == "true"
    return bool(_read_setting("ENDPOINT")) and "otlp" in exporters and not is_disabled
