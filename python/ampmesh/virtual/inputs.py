"""Reports the files and variables that a program reads. A stored run is reused only while they are unchanged."""

import os
import sys
from typing import Any

from .frames import is_own, list_called_modules
from .patches import watch_environment
from .world import World, find_world

# The files in these folders change by themselves.
SYSTEM_FOLDERS = ("/proc/", "/sys/", "/dev/")


def watch_inputs(world: World, home: str) -> None:
    seen: set[tuple[str, str]] = set()

    def report(kind: str, name: str) -> None:
        if (kind, name) not in seen and find_world():
            seen.add((kind, name))
            world.act("input", kind=kind, name=name)

    def on_open(path: str, flags: int) -> None:
        if flags & (os.O_WRONLY | os.O_RDWR):
            # What the program has written is no input.
            seen.add(("file", path))
        elif is_own(path) and not path.startswith((home, *SYSTEM_FOLDERS)) and "importlib" not in list_called_modules():
            report("file", path)

    def audit(event: str, given: tuple[Any, ...]) -> None:
        if event == "exec" and is_own(file := getattr(given[0], "co_filename", "<unknown>")):
            report("file", os.path.abspath(file))
        elif event == "open" and not isinstance(given[0], int):
            on_open(os.path.abspath(os.fsdecode(given[0])), given[2])

    sys.addaudithook(audit)
    watch_environment(lambda name: report("variable", name))
