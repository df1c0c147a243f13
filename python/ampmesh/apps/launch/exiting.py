"""What `sys.exit` in a handler does. A library may call it too, as `argparse` does for a wrong flag."""

import asyncio
import sys
from collections.abc import Awaitable, Callable
from contextlib import suppress
from contextvars import ContextVar
from weakref import WeakKeyDictionary

# Enough to report the failure. Other work that takes longer ends with the process.
REPORT_SECONDS = 2

has_caller: ContextVar[bool] = ContextVar("has_caller", default=False)
"""Whether somebody waits for the result of the running handler."""

Drain = Callable[[], Awaitable[None]]
_drains: WeakKeyDictionary[asyncio.AbstractEventLoop, set[Drain]] = WeakKeyDictionary()
_exits: set[asyncio.Task[None]] = set()


class HandlerExit(Exception):
    """A handler has called `sys.exit`."""


def list_drains() -> set[Drain]:
    """Each joined agent of this event loop adds the function that waits until its work is reported."""
    return _drains.setdefault(asyncio.get_running_loop(), set())


def convert_exit(error: SystemExit) -> BaseException:
    """Returns the error with which the handler fails. A script then ends, and a notebook goes on."""
    if not _is_interactive():
        if not has_caller.get():
            return error
        exiting = asyncio.create_task(_exit_after_reports(error))
        _exits.add(exiting)
        exiting.add_done_callback(_exits.discard)

    converted = HandlerExit(f"the handler called sys.exit({'' if error.code is None else repr(error.code)})")
    return converted.with_traceback(error.__traceback__)


async def _exit_after_reports(error: SystemExit) -> None:
    draining = asyncio.gather(*(drain() for drain in list_drains()), return_exceptions=True)
    with suppress(asyncio.TimeoutError):
        await asyncio.wait_for(draining, REPORT_SECONDS)
    asyncio.get_running_loop().call_soon(sys.exit, error.code)


def _is_interactive() -> bool:
    get_shell = getattr(sys.modules.get("IPython"), "get_ipython", None)
    return hasattr(sys, "ps1") or (get_shell is not None and get_shell() is not None)
