"""Passes a call or a task to the typed skill that it names."""

from dataclasses import replace
from typing import Any

from ..calls.error_origin import origin_of
from ..calls.incoming import Emit, Reported, SetQueued, describe_error
from ..calls.limiter import Refusal
from ..calls.values import to_json
from ..connection.connection import Connection
from ..protocol.auction.forms import BID_SKILL, TURN_SKILL
from ..protocol.moves import read_call_scope
from ..protocol.origin import LISTEN_SKILL
from ..protocol.wire import CALL_MARK, Message, activity, new_id, now_ms, suggest
from ..thinking.accounts import Accounts
from ..thinking.reports import THINKING_SKILL, write_reply
from ..work.tasks import Task
from .auction.bidding import Bidding
from .lending import freeing_place
from .mail import from_content, to_content
from .models import drop_nulls, json_schema
from .serving import TOOLS_SKILL, SkillHandler, SkillRequest, serve_tool
from .typed import read_label


async def take_call(
    connection: Connection,
    handlers: list[SkillHandler],
    bidding: Bidding,
    accounts: Accounts,
    frame: Message,
    value: Any,
    emit: Emit | None,
    set_queued: SetQueued,
) -> Any:
    name = frame["skill"]
    names = [handler.skill.name for handler in handlers]
    if name == THINKING_SKILL:
        return write_reply(await accounts.answer(value))
    if name == LISTEN_SKILL:
        return await connection.request_listeners.take(value)
    if name == BID_SKILL:
        return await bidding.answer_bid_request(frame, value)
    if name == TURN_SKILL and emit is not None:
        return await bidding.answer_ticket(frame, value, emit)

    award = frame.get("part", {}).get("award", {})
    id = frame["step"]["id"] if "step" in frame else award.get("task") or new_id()
    deadline_at = now_ms() + frame["timeoutMs"] - frame.get("part", {}).get("overtimeMs", 0)
    terms = {"task": id, "fencing": 1, "deadlineAt": deadline_at, "content": value}
    ext = {"amp/skill": award.get("label", f"[skill:{name}]"), CALL_MARK: frame}
    request = SkillRequest(connection, Task(connection, {**frame, **terms, "ext": ext}), value, frame, emit)
    if name == TOOLS_SKILL and handlers:
        return await serve_tool(handlers, request)
    if name.startswith("amp:"):
        raise Refusal("unsupported", "it takes this call only as an `award`")
    activity(connection.name, f"← {frame.get('name')} call {name}", caller=frame.get("name"))
    if name not in names:
        has = f"It has {', '.join(names) or 'no typed skills'}"
        raise Refusal("no-skill", f"{connection.name} has no skill {name}.{suggest(name, names)} {has}")
    request = replace(request, move_scope=read_call_scope(frame["id"]), set_queued=set_queued)
    return await handlers[names.index(name)].run(replace(request, take_place=bidding.take_place) if award else request)


async def take_tool_task(connection: Connection, handlers: list[SkillHandler], task: Task, asked: Any) -> str:
    # Each skill has its own limits.
    async with freeing_place(resumes=False):
        return to_json(await serve_tool(handlers, SkillRequest(connection, task, asked, task._call or {})))


async def take_task(connection: Connection, handler: SkillHandler, task: Task) -> Any:
    skill = handler.skill
    is_new = (task._call or {}).get("checked") is True
    value, _ = await from_content(connection, task.content, task.sender)
    # A task on the raw protocol has no mark, and names its skill in the label.
    is_typed = (
        task._call is None and bool(read_label(task.skill or "")) and (skill.input is not str or isinstance(value, str))
    )
    request = SkillRequest(connection, task, value, {**(task._call or {}), "checked": is_new or is_typed})
    request = replace(request, move_scope=task._move_scope, set_queued=task._set_queued)
    what = f"The output of {skill.name}"
    try:
        async with freeing_place(resumes=False):
            output = await handler.run(request)
    except Reported as error:
        # The message `failure` has only a text, and counts against this agent.
        if not is_new or (error.data is None and origin_of(error) != "budget"):
            raise
        return await to_content(connection, what, error.data, True, describe_error(error))
    if not is_new:
        output = {"items": output} if skill.is_stream else drop_nulls(json_schema(skill.output), output)
    return await to_content(connection, what, output, is_new)
