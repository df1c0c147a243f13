"""Finds the user's own code in a stack."""

import os
import sys
import sysconfig
import traceback
from functools import cache
from types import FrameType

LIBRARY_FOLDERS = tuple(
    os.path.join(folder, "")
    for folder in (
        os.path.dirname(os.path.dirname(__file__)),
        os.path.dirname(os.__file__),
        sysconfig.get_path("scripts"),
    )
)


@cache
def is_own(file: str) -> bool:
    is_library = file.startswith(("<", *LIBRARY_FOLDERS)) or "site-packages" in file or "dist-packages" in file
    return not is_library


def find_place(frame: FrameType | None) -> str | None:
    """The innermost line of the user's code, such as "swarm.py, line 3"."""
    return _describe_first(list(traceback.walk_stack(frame))) if frame else None


def find_origin(error: BaseException) -> str | None:
    if isinstance(error, SyntaxError) and error.filename and is_own(error.filename):
        return f"{os.path.relpath(error.filename)}, line {error.lineno}"
    return _describe_first(list(traceback.walk_tb(error.__traceback__))[::-1])


def list_called_modules(frame: FrameType | None = None) -> set[str]:
    """The top-level packages in the stack that the innermost line of the user's code has called."""
    names = set()
    for stack_frame, _ in traceback.walk_stack(frame or sys._getframe()):
        if is_own(stack_frame.f_code.co_filename):
            break
        names.add(stack_frame.f_globals.get("__name__", "").partition(".")[0])
    return names


def _describe_first(frames: list[tuple[FrameType, int]]) -> str | None:
    for frame, line in frames:
        if is_own(file := frame.f_code.co_filename):
            # The jump of a loop can lack a line.
            return f"{os.path.relpath(file)}, line {line or frame.f_code.co_firstlineno}"
    return None
