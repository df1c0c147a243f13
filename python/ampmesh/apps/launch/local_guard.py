"""The process that owns the node of `start_mesh`. It cleans up when its input ends, even if the program was killed."""

import json
import shutil
import signal
import sys
from pathlib import Path

from ...protocol.wire import AmpError
from .command import await_node, spawn_node

NAME = "local"
# As on the temporary node of `ampmesh agent dev`. Otherwise no claim could become a fact.
FLAGS = ["--mesh", NAME, "--independence", "model", "--embedder", "builtin"]


def guard(folder: Path, command: list[str]) -> None:
    signal.signal(signal.SIGTERM, lambda *_: sys.exit())
    process = spawn_node(command, folder, NAME, FLAGS)
    try:
        print(json.dumps(await_node(process, folder, NAME)), flush=True)
        sys.stdin.readline()
    except AmpError as error:
        print(json.dumps({"problem": str(error)}), flush=True)
    finally:
        process.kill()
        process.wait()
        shutil.rmtree(folder)


if __name__ == "__main__":
    guard(Path(sys.argv[1]), sys.argv[2:])
