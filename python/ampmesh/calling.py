"""The caller's side of skills: finds the replicas, passes the context on, and checks what comes back."""

import asyncio
import dataclasses
import inspect
import re
import time
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Annotated, Any, TypedDict

from .connection import Connection
from .directory import AgentRef, Peer, Replica, find_by_meaning, find_replicas, list_known_replicas, resolve
from .failover import call_replicas, failure_of
from .keyed import call_by_key, check_key
from .limiter import freeing_place, read_context
from .mail import from_content, request_task, to_content
from .models import drop_nulls, drop_unknown, dump, find_mismatch, json_schema, parse
from .outgoing import OutgoingCalls, Request
from .typed import Skill, misuse
from .values import show
from .wire import AUDIENCE_TAG, CALLS_TAG, NAMED_TAG, AmpError, Message, activity, log, now_ms, remember

# A call that an LLM chose may wait for a person.
APPROVAL_SECONDS = 3600
# A credential lasts a day.
CREDENTIAL_MS = 6 * 3_600_000


class CallInit(TypedDict, total=False):
    to: AgentRef | None
    """By default, the least busy of the nearest agents that have the skill."""
    key: str
    """For a skill with `state`: calls with the same key run one at a time, and share that key's state."""
    timeout: float
    """In seconds, 60 by default. Inside a handler, the deadline of its own call applies too."""
    durable: bool
    """Sends the call as signed mail, which nodes store. It waits for an offline agent, and is much slower."""
    traceparent: str | None
    """The W3C `traceparent` of a span of your own."""


@dataclasses.dataclass(frozen=True)
class CallOptions:
    to: AgentRef | None = None
    key: str | None = None
    timeout: float = 60
    durable: bool = False
    traceparent: str | None = None
    chooser: str | None = None
    on_item: Callable[[Any], Awaitable[object]] | None = None


class SkillCaller:
    def __init__(self, connection: Connection) -> None:
        self._connection, self.outgoing = connection, OutgoingCalls(connection)
        self._credential: tuple[str, int, Message] | None = None
        self._warned: dict[str, None] = {}

    async def call(self, skill: Skill[Any, Any] | str, input: Any, options: CallOptions) -> Any:
        if not isinstance(skill, Skill | str):
            raise misuse("`call` takes a Skill, or a description.")
        if isinstance(skill, Skill) and skill.is_stream != (options.on_item is not None):
            form = "a stream, so use `agent.stream`" if skill.is_stream else "no stream, so use `agent.call`"
            raise misuse(f"The skill {skill.name} is {form}.")
        if not re.fullmatch(r"(00-[0-9a-f]{32}-[0-9a-f]{16}-[0-9a-f]{2})?", options.traceparent or ""):
            raise misuse("`traceparent` must be a W3C traceparent.")
        if options.key is not None and (isinstance(skill, str) or options.to is not None):
            raise misuse("A call with `key` takes a Skill, and goes to any replica, so it takes no `to`.")
        name, context = skill if isinstance(skill, str) else skill.name, read_context()
        seconds = min(options.timeout, context.ends_at - time.monotonic()) if context else options.timeout
        if seconds <= 0:
            raise AmpError("AMP-1505", f"{name} was not called, because its time is up.", {"outcome": "not-started"})
        traceparent = options.traceparent or (context.traceparent if context else None)
        request = Request(name, input, seconds, {"chooser": options.chooser}, traceparent)
        async with freeing_place():
            return await (
                self._by_meaning(request, options) if isinstance(skill, str) else self._typed(skill, request, options)
            )

    async def _by_meaning(self, request: Request, options: CallOptions) -> Any:
        connection = self._connection
        worker = (
            await resolve(connection, options.to)
            if options.to
            else (await find_by_meaning(connection, request.skill, probe=True))[0]
        )
        if worker.skill is None:
            return await self._by_mail(Replica(worker.did, worker.name, {}), request.skill, request)

        skill = Skill(worker.skill, worker.description)
        replicas = await list_known_replicas(connection, skill, False)
        if request.skill != skill.name and any(one.has_tag(NAMED_TAG) for one in replicas):
            what = f"The nearest skill, {skill.name}, must be named. Call it with its Skill."
            raise AmpError("AMP-1406", what, {"outcome": "not-started"})

        request.skill = worker.skill
        return (await self._call_replicas(skill, request, options))[1]

    async def _typed(self, skill: Skill[Any, Any], request: Request, options: CallOptions) -> Any:
        async def on_item(item: Any) -> None:
            if options.on_item is not None:
                await options.on_item(parse(f"An item of {skill.name}", skill.output, item, True))

        given, request.value = request.value, dump(f"The input of {skill.name}", skill.input, request.value, True)
        request.head["checked"], request.is_idempotent = True, skill.is_idempotent
        request.on_item = on_item if skill.is_stream else None
        try:
            if skill.state is None and options.key is None:
                replica, output = await self._call_replicas(skill, request, options, given)
                worker = replica.name
            else:
                worker, output = await self._by_key(skill, request, options.key)
        except AmpError as error:
            declared = next(
                (one for one in skill.options.get("errors", []) if one.__name__ == error.facts.get("name")), None
            )
            if declared is None:
                raise
            # Its constructor may take anything.
            rebuilt = declared.__new__(declared, error.facts["reason"])
            vars(rebuilt).update(error.facts["data"] if isinstance(error.facts["data"], dict) else {})
            raise rebuilt from error
        if not skill.is_stream:
            return parse(f"The output of {skill.name} from {worker}", skill.output, output, True)
        # By mail, the items arrive as one list.
        if not isinstance(output, list | None):
            raise AmpError("AMP-1407", f"The skill {skill.name} of {worker} is no stream.")
        for item in output or []:
            await on_item(item)
        return None

    async def _by_key(self, skill: Skill[Any, Any], request: Request, key: Any) -> tuple[str, Any]:
        """The call waits for a replica until its deadline, because the only one may be moving to another machine."""
        held = context.keys if (context := read_context()) else ()
        state = check_key(skill, key, held)
        known = await list_known_replicas(self._connection, skill, False)
        if not known or any(one.has_tag(AUDIENCE_TAG) for one in known):
            request.head["credential"] = await self._read_credential()
        activity(self._connection.name, f"→ call {skill.name} for {key}")
        reply = await call_by_key(self._connection, state, key, held, request)
        return reply["name"], reply["value"]

    async def _call_replicas(
        self, skill: Skill[Any, Any], request: Request, options: CallOptions, given: Any = None
    ) -> tuple[Replica, Any]:
        connection = self._connection

        def skip(replica: Replica, why: str) -> None:
            if (line := f"{replica.name} is skipped for {skill.name}: {why}.") not in self._warned:
                remember(self._warned, line, None)
                log.warning("%s", line)

        async def list_replicas(is_retry: bool) -> list[Replica]:
            found = await find_replicas(connection, skill, options.to, is_retry)
            if any(not one.record or one.has_tag(AUDIENCE_TAG) for one in found):
                request.head["credential"] = await self._read_credential()
            reasons = {one: find_mismatch(json_schema(skill.output), one.record.get("output", {})) for one in found}
            if all(reasons.values()):
                listed = "; ".join(f"{one.name}: {why}" for one, why in reasons.items())
                what = f"No agent has a compatible version of {skill.name} ({listed})."
                raise AmpError("AMP-1407", what, {"outcome": "not-started"})
            for one, why in reasons.items():
                if why is not None:
                    skip(one, why)
            usable = [one for one in found if reasons[one] is None]
            return [dataclasses.replace(one, needs_mail=True) for one in usable] if options.durable else usable

        async def by_mail(replica: Replica, seconds: float) -> Any:
            own = dataclasses.replace(request, seconds=seconds)
            # An earlier release refuses the fields that its version lacks, and a null in an optional field.
            if given is not None and not replica.has_tag(CALLS_TAG):
                own.value = drop_unknown(
                    replica.record.get("input", {}), drop_nulls(json_schema(skill.input), request.value)
                )
            return await self._by_mail(replica, f"[skill:{skill.name}]", own)

        activity(connection.name, f"→ call {skill.name}")
        return await call_replicas(connection, self.outgoing, request, list_replicas, by_mail, skip)

    async def _by_mail(self, worker: Replica, label: str, request: Request) -> Any:
        connection = self._connection
        content = await to_content(
            connection, f"The input of {request.skill}", request.value, worker.has_tag(CALLS_TAG)
        )
        facts = {name: one for name, one in {**request.head, "trace": request.traceparent}.items() if one is not None}
        result = await request_task(
            connection, Peer(worker.did, worker.name), label, content, request.seconds, False, facts
        )
        value, error = await from_content(connection, result, worker.did)
        if error is not None:
            raise failure_of(worker.name, request.skill, error, value)
        return value

    async def _read_credential(self) -> Message | None:
        connection = self._connection
        if "privacy" not in connection.features:
            return None
        if not self._credential or self._credential[0] != connection.node_did or self._credential[1] < now_ms():
            [own] = (await connection.request(type="query", what="credential"))["items"]
            self._credential = (connection.node_did, now_ms() + CREDENTIAL_MS, own["credential"])
        return self._credential[2]

    async def stream(self, skill: Skill[Any, Any], input: Any, options: CallOptions) -> AsyncIterator[Any]:
        items: asyncio.Queue[Any] = asyncio.Queue(1)
        calling = asyncio.ensure_future(self.call(skill, input, dataclasses.replace(options, on_item=items.put)))
        taking: asyncio.Future[Any] | None = None
        try:
            while not calling.done() or not items.empty():
                taking = asyncio.ensure_future(items.get())
                if items.empty():
                    await asyncio.wait([taking, calling], return_when=asyncio.FIRST_COMPLETED)
                if taking.done() or not items.empty():
                    yield await taking
            calling.result()
        finally:
            for task in (calling, taking):
                if task is not None:
                    task.cancel()


def to_tool(
    skill: Skill[Any, Any], find_caller: Callable[[], SkillCaller], options: CallOptions
) -> Callable[..., Awaitable[str]]:
    """LLM frameworks read a function's name, docstring and signature."""
    fields: dict[str, Any] = {} if skill.input is str else skill.input.model_fields
    told: tuple[type[Exception], ...] = (AmpError, ValueError, *skill.options.get("errors", []))

    async def run(*given: Any, **named: Any) -> str:
        items: list[Any] = []

        async def collect(item: Any) -> None:
            items.append(item)

        arguments = {**dict(zip(fields or ["text"], given, strict=False)), **named}
        own = dataclasses.replace(options, on_item=collect if skill.is_stream else None)
        try:
            keys = {
                name: one.validation_alias if isinstance(one.validation_alias, str) else name
                for name, one in fields.items()
            }
            input = (
                arguments["text"]
                if skill.input is str
                else skill.input(**{keys.get(k, k): v for k, v in arguments.items()})
            )
            output = await find_caller().call(skill, input, own)
        except told as error:
            return f"{type(error).__name__}: {error}"
        shown = [
            one.model_dump(by_alias=True) if hasattr(one, "model_dump") else one
            for one in (items if skill.is_stream else [output])
        ]
        return show(shown if skill.is_stream else shown[0])

    def describe(name: str, field: Any) -> inspect.Parameter:
        from pydantic import Field

        default = inspect.Parameter.empty if field.is_required() else field.get_default(call_default_factory=True)
        # Some frameworks read constraints only from a `Field`.
        described: Any = Field(description=field.description)
        described.metadata = list(field.metadata)
        annotation = Annotated[(field.annotation, described)]
        return inspect.Parameter(name, inspect.Parameter.KEYWORD_ONLY, default=default, annotation=annotation)

    text = inspect.Parameter("text", inspect.Parameter.KEYWORD_ONLY, annotation=str)
    parameters = [text] if skill.input is str else [describe(*one) for one in fields.items()]
    run.__name__ = run.__qualname__ = skill.name
    run.__doc__ = skill.description
    run.__annotations__ = {**{one.name: one.annotation for one in parameters}, "return": str}
    vars(run)["__signature__"] = inspect.Signature(parameters, return_annotation=str)
    return run
