"""The worker's side of a request: checks its user, and reports the handler's run to its listener."""

from collections.abc import AsyncIterator, Sequence
from contextlib import asynccontextmanager
from dataclasses import replace

from ..calls.limiter import UserRefusal
from ..connection.connection import Connection
from ..define.journal.journal import read_journal
from ..protocol.origin import RUN_ID_LENGTH, Origin
from ..protocol.wire import new_id
from ..work.tasks import Task
from .ownership import HandlerRequest
from .run_reporter import RunReporter
from .users import find_pass_fault, key_of_user


async def require_user(connection: Connection, task: Task, users_from: Sequence[str]) -> str:
    """Returns the verified user, or raises `Refusal`."""
    origin = task._terms.origin or Origin()

    async def check() -> list[str]:
        return [await find_pass_fault(connection, origin, users_from) or ""]

    # A call may wait for longer than the user's pass lasts, so a replay uses the recorded result of the check.
    [fault] = await (journal.remember("the user", check) if (journal := read_journal()) else check())
    if fault or origin.user_pass is None:
        raise UserRefusal(fault)

    user = origin.user_pass.user
    if task.key is not None and task.key != key_of_user(user, task.key):
        raise UserRefusal("its `key` must begin with its `user` and a slash")
    return user


@asynccontextmanager
async def serving_request(connection: Connection, task: Task, what: str) -> AsyncIterator[HandlerRequest | None]:
    """Wraps a handler. Its listener learns only that `what` has failed, because an error may hold secrets."""
    origin = task._terms.origin
    if origin is None or origin.listener is None or not origin.listener.takes_events:
        yield HandlerRequest(origin, task.id) if origin else None
        return

    # All attempts at a call with a key are one run.
    journal = read_journal()
    listener = origin.listener
    id = (task.id if journal else new_id())[-RUN_ID_LENGTH:]
    reporter = RunReporter(connection.request_listeners, listener, id, connection.name, listener.call or task.id)
    reporter.add({"type": "start"})

    try:
        yield HandlerRequest(replace(origin, listener=replace(listener, run=id, call=None)), task.id, reporter)
    except BaseException as error:
        if journal is not None and journal.will_resume:
            reporter.close()
        else:
            reporter.end(f"{what} has failed.")
        if isinstance(error, Exception):
            await reporter.flush()
        raise
    reporter.end()
    await reporter.flush()
