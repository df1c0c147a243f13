"""The span `invoke_agent` of a handler, as in client/define/tracing/handler-span.ts."""

import asyncio
import os
import re
from dataclasses import dataclass, field
from typing import Any

from ...calls.text_consent import TextConsent
from ...protocol.trace_context import read_trace_context
from ...protocol.wire import Message
from .span import NO_SPAN, Attributes, NoSpan, Span, find_sdk, sample_as_root

# A viewer gets a span only at its end. So a handler that takes this long leaves a sign, which is exported at once.
SLOW_SECONDS = 10


@dataclass(frozen=True)
class TracedHandler:
    agent: str
    name: str
    """A skill, or a handler such as `on_bid`."""
    input: Any = None
    attributes: Attributes = field(default_factory=dict)
    parent: str | None = None
    """The `traceparent` of the parent of the handler's span.

    The default is the `traceparent` of the handler's scope.
    """
    is_skill: bool = False


def open_handler_span(handler: TracedHandler | None, parent: str | None, consent: TextConsent | None) -> NoSpan:
    if handler is None or find_sdk() is None:
        return NO_SPAN
    return _HandlerSpan(handler, handler.parent or parent, consent)


def find_caller_span(call: Message) -> str | None:
    """The `traceparent` of the caller's span. That of the call itself exists only if a node exports it."""
    trace = read_trace_context(call.get("trace"), None)[0]
    parent = call.get("parentSpan")
    if trace is None:
        return None
    if not isinstance(parent, str) or not re.fullmatch(r"[0-9a-f]{16}", parent):
        return sample_as_root(trace, "invoke_agent")
    return trace[:36] + parent + trace[52:]


class _HandlerSpan(Span):
    def __init__(self, handler: TracedHandler, parent: str | None, consent: TextConsent | None) -> None:
        self._handler = handler
        self._names = {"gen_ai.agent.name": handler.agent, "ampmesh.handler": handler.name}
        attributes = {
            "gen_ai.operation.name": "invoke_agent",
            "gen_ai.agent.version": os.environ.get("AMPMESH_AGENT_VERSION"),
            **self._names,
            **handler.attributes,
        }
        super().__init__(f"invoke_agent {handler.agent} {handler.name}", attributes, parent, consent)

        self.show({"input.value": handler.input})
        self._timer = asyncio.get_running_loop().call_later(SLOW_SECONDS, self._leave_sign)

    def end(self) -> None:
        self._timer.cancel()
        super().end()

    def _note_cancellation(self, error: BaseException) -> None:
        """A requester that has enough cancels its bids and ballots, which is no error."""
        super()._note_cancellation(error)
        if self._handler.is_skill:
            self.fail(error)

    def _leave_sign(self) -> None:
        handler = self._handler
        sign = Span(f"still running: {handler.agent} {handler.name}", self._names, self.traceparent, self._consent)
        sign.show({"input.value": handler.input})
        sign.end()
