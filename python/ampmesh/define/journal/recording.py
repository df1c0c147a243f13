"""Declares how a call with a key records the methods of an agent. A test fails for a method without a declaration."""

import asyncio
import dataclasses
import functools
import importlib
import inspect
import os
import sys
from collections.abc import Callable, Coroutine, Mapping
from typing import Any, TypeVar, cast

from ...calls.values import FileData, show
from ...connection.node import Node
from ...protocol.exports import find_defining_module
from ..scope import Scope, in_scope, peek_scope
from ..typed import Part, Topic
from .journal import Step, StepRequest, read_journal

Method = TypeVar("Method", bound=Callable[..., Coroutine[Any, Any, Any]])

# These methods call the journal, or another method that does.
RECORDED_BY_ITSELF = {
    *("call", "stream", "submit", "tool", "mesh_tool", "step", "stream_step", "approval", "sleep", "llm"),
    *("form_coalition", "rate", "ask_user", "model_client", "map"),
}
# These methods set the agent up, or open an interface of its connection.
NEVER_RECORDED = {
    *("skill", "source", "can", "contributes", "serves", "run", "serve", "drain", "did", "queue", "board"),
    *("start", "stop", "watch_liveness", "think", "runs"),
}

# These arguments do not identify a step, so a new version may change them.
UNIDENTIFYING = ("timeout", "attempts", "listener", "checking", "requesting")

# Stored steps name these classes by their earlier modules. Release 0.13.0 reads only those names.
STORED_MODULES = {
    "ampmesh.thinking.account": "ampmesh.account",
    "ampmesh.apps.asking": "ampmesh.asking",
    "ampmesh.graph.beliefs": "ampmesh.beliefs",
    "ampmesh.work.offers": "ampmesh.calls",
    "ampmesh.define.directory": "ampmesh.directory",
    "ampmesh.graph.claims": "ampmesh.graph",
    "ampmesh.graph.graph": "ampmesh.graph",
    "ampmesh.graph.memory": "ampmesh.memory",
    "ampmesh.connection.node": "ampmesh.node",
    "ampmesh.apps.searching": "ampmesh.searching",
    "ampmesh.calls.values": "ampmesh.values",
    "ampmesh.decisions.votes": "ampmesh.votes",
}
CURRENT_MODULES = {stored: current for current, stored in STORED_MODULES.items()}


def recorded(kind: str, summarize: Callable[[Any], str] = show) -> Callable[[Method], Method]:
    """Records an `async` method as one step, which its arguments identify. It may return data and our dataclasses.

    The method `replay` of an argument `listener` gets a recorded result or error, before the handler does.
    """

    def wrap(method: Method) -> Method:
        signature = inspect.signature(method)

        @functools.wraps(method)
        async def run(*given: Any, **named: Any) -> Any:
            if (journal := read_journal()) is None or journal.is_cleaning_up:
                return await method(*given, **named)
            if (loop := journal.suspension.get_loop()) is not asyncio.get_running_loop():
                # A regular handler runs in a thread.
                return await asyncio.wrap_future(asyncio.run_coroutine_threadsafe(run(*given, **named), loop))

            async def act(step: Step) -> Any:
                # The calls that the method makes are no steps of their own.
                with in_scope(dataclasses.replace(peek_scope() or Scope(), journal=None, within=journal)):
                    result = await method(*given, **named)
                step.note["summary"] = "" if result is None else summarize(result)
                return _pack(result)

            replay = getattr(named.get("listener"), "replay", None)

            async def on_replay(packed: Any) -> None:
                if on_text := named.get("on_text"):
                    on_text(_unpack(packed, journal.connection.node).text)
                if replay is not None:
                    replay(_unpack(packed, journal.connection.node))

            (_, owner), *arguments = signature.bind(*given, **named).arguments.items()
            input = {
                key: _describe(argument)
                for key, argument in arguments
                if key not in UNIDENTIFYING and argument is not None
            }
            label = next(iter(input.values()), "")
            note = {"kind": kind, "name": label if isinstance(label, str) else ""}
            request = StepRequest(
                f"agent.{kind}",
                [getattr(owner, "_space", None), input],
                note,
                on_replay=on_replay,
                on_replay_error=replay,
            )
            return _unpack(await journal.run(request, act), journal.connection.node)

        vars(run)["is_recorded"] = True
        return cast(Method, run)

    return wrap


def _describe(value: Any) -> Any:
    if isinstance(value, Part):
        return [value.skill.name, _describe(value.input), *([] if value.key is None else [value.key])]
    if hasattr(value, "model_dump"):
        return _describe(value.model_dump())
    if isinstance(value, Topic) or hasattr(value, "did"):
        # Prefer the name, because the DID of an instance would differ between replicas.
        return getattr(value, "name", None) or getattr(value, "did", None)
    if isinstance(value, Mapping):
        return {str(key): _describe(item) for key, item in value.items()}
    if isinstance(value, list | tuple):
        return [_describe(item) for item in value]
    if isinstance(value, set | frozenset):
        return sorted(map(_describe, value), key=str)
    if value is None or isinstance(value, str | int | float | bytes | FileData):
        return value
    if isinstance(value, os.PathLike):
        return os.fspath(value)
    return None if callable(value) or hasattr(value, "__next__") else str(value)


def _pack(value: Any) -> Any:
    """Each container becomes a list of its class and its content."""
    module = find_defining_module(type(value))
    kind = f"{STORED_MODULES.get(module, module)}:{type(value).__name__}"
    if isinstance(value, Node):
        return ["node", None]
    if isinstance(value, dict):
        return ["dict", {key: _pack(item) for key, item in value.items()}]
    if isinstance(value, list | tuple):
        return [kind, [_pack(item) for item in value], getattr(value, "__dict__", {})]
    if dataclasses.is_dataclass(value):
        return [kind, {field.name: _pack(getattr(value, field.name)) for field in dataclasses.fields(value)}]
    return value


def _unpack(packed: Any, node: Node) -> Any:
    if not isinstance(packed, list):
        return packed

    kind, content, *attributes = packed
    if kind == "node":
        return node
    if isinstance(content, dict):
        whole = content | (attributes[0] if attributes else {})
        fields = {key: _unpack(item, node) for key, item in whole.items()}
        return fields if kind == "dict" else _find_class(kind)(**fields)

    items = _find_class(kind)(_unpack(item, node) for item in content)
    for key, attribute in attributes[0].items():
        setattr(items, key, attribute)
    return items


def _find_class(kind: str) -> Any:
    """A record can name only a list, a tuple or a dataclass of this package."""
    module, _, name = kind.partition(":")
    if module in CURRENT_MODULES:
        module = CURRENT_MODULES[module]
        importlib.import_module(module)

    found = getattr(sys.modules.get(module), name, None) if module.split(".")[0] in ("ampmesh", "builtins") else None
    if isinstance(found, type) and (issubclass(found, list | tuple) or dataclasses.is_dataclass(found)):
        return found
    raise TypeError(f"A recorded result has the unknown class {kind}.")
