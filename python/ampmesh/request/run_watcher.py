"""Turns the reports of all nested runs into one well-formed stream of AG-UI events."""

import asyncio
from collections.abc import Callable
from dataclasses import dataclass, field

from ..define.keyed.texts import without_none
from ..protocol.wire import Message, new_id, remember

# A parent that has not reported by then is suspended, or has lost its report.
HOLD_SECONDS = 0.5


@dataclass
class _OpenRun:
    messages: dict[str, None] = field(default_factory=dict)
    calls: dict[str, str] = field(default_factory=dict)
    """By `toolCallId`: the model's own ids of the tool calls without a result, which may repeat."""


class RunWatcher:
    """`own_run` is the run of the listening handler, which does not appear in that handler's stream."""

    def __init__(self, on_event: Callable[[Message], None], own_run: str | None = None) -> None:
        self._on_event = on_event
        self._own_run = own_run
        self._open: dict[str, _OpenRun] = {}
        self._ended: dict[str, None] = {}
        # Maps each piece of work to its latest run.
        self._attempts: dict[str, str] = {}
        # Maps each parent run to the reports that wait for its start.
        self._held: dict[str, tuple[list[Message], asyncio.TimerHandle]] = {}

    def take(self, report: Message) -> None:
        id = report["run"]["id"]
        parent = report["run"].get("parent")
        if self._knows(id) or parent in (None, self._own_run) or self._knows(parent):
            return self._show(report)

        # A run's first report can overtake the first report of its parent.
        if parent not in self._held:
            self._held[parent] = ([], asyncio.get_running_loop().call_later(HOLD_SECONDS, self._release, parent))
        self._held[parent][0].append(report)

    def close(self) -> None:
        """Ends the runs that are still open."""
        for parent in [*self._held]:
            self._release(parent)
        for id in reversed([*self._open]):
            self._end(id, "The request has ended.")

    def _knows(self, id: str | None) -> bool:
        return id in self._open or id in self._ended

    def _release(self, parent: str) -> None:
        if parent in self._held:
            reports, timer = self._held.pop(parent)
            timer.cancel()
            for report in reports:
                self._show(report)

    def _show(self, report: Message) -> None:
        id = report["run"]["id"]
        if not self._knows(id):
            self._begin(report["run"])
        for step in report["steps"]:
            if id in self._open:
                self._apply(id, step)
        self._release(id)

    def _emit(self, type: str, run: str, **fields: object) -> None:
        self._on_event({"type": type, "subagentRunId": run, **without_none(fields)})

    def _begin(self, run: Message) -> None:
        if (replaces := self._attempts.get(run["work"])) is not None:
            self._end(replaces, "Another attempt has begun.")

        remember(self._attempts, run["work"], run["id"])
        self._open[run["id"]] = _OpenRun()
        parent = run["parent"] if self._knows(run.get("parent")) else None
        metadata = replaces and {"replaces": replaces}
        self._emit("SUBAGENT_STARTED", run["id"], name=run["name"], parentSubagentRunId=parent, metadata=metadata)

    def _apply(self, id: str, step: Message) -> None:
        """A later release may add kinds of steps, which this ignores."""
        run = self._open[id]

        match step:
            # A call with a key starts again as the same run, and repeats only the step that was in flight.
            case {"type": "start"}:
                self._void_messages(id)
            case {"type": "end"}:
                self._end(id, step.get("error"))
            case {"type": "text", "message": str(message), "delta": str(delta)} if delta:
                if message not in run.messages:
                    self._emit("TEXT_MESSAGE_START", id, messageId=message, role="assistant")
                run.messages[message] = None
                self._emit("TEXT_MESSAGE_CONTENT", id, messageId=message, delta=delta)
            case {"type": "text-end", "message": str(message)}:
                self._end_message(id, message, step.get("isVoid") is True)
            case {"type": "tool", "call": str(call), "name": str(name), "input": str(input)}:
                run.calls[shown := new_id()] = call
                self._emit("TOOL_CALL_START", id, toolCallId=shown, toolCallName=name)
                self._emit("TOOL_CALL_ARGS", id, toolCallId=shown, delta=input)
                self._emit("TOOL_CALL_END", id, toolCallId=shown)
            # An LLM client sends a tool result again when it retries, so show only results of calls that are still
            # open.
            case {"type": "tool-result", "call": str(call), "content": str(content)} if call in run.calls.values():
                shown = next(key for key, open_call in run.calls.items() if open_call == call)
                del run.calls[shown]
                self._emit("TOOL_CALL_RESULT", id, toolCallId=shown, messageId=new_id(), content=content)

    def _end_message(self, id: str, message: str, is_void: bool) -> None:
        if message in (messages := self._open[id].messages):
            del messages[message]
            self._emit("TEXT_MESSAGE_END", id, messageId=message, metadata={"isVoid": True} if is_void else None)

    def _void_messages(self, id: str) -> None:
        for message in [*self._open[id].messages]:
            self._end_message(id, message, is_void=True)

    def _end(self, id: str, error: str | None) -> None:
        if id not in self._open:
            return

        self._void_messages(id)
        # No further model call has shown these results.
        for shown in self._open.pop(id).calls:
            self._emit("TOOL_CALL_RESULT", id, toolCallId=shown, messageId=new_id(), content="")
        remember(self._ended, id, None)
        self._emit("SUBAGENT_FINISHED" if error is None else "SUBAGENT_ERROR", id, message=error)
