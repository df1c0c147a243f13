"""Finds the `ampmesh` command, and starts nodes on loopback with it."""

import json
import os
import shutil
import subprocess
import sys
import time
from importlib.util import find_spec
from pathlib import Path

from ...protocol.wire import AmpError, Message

START_SECONDS = 120
INSTALL_ADVICE = (
    "Install the wheel ampmesh_node of this release with `pip install FILE`."
    if sys.platform == "linux"
    else "Install Node.js 26 or newer, and then this release's ampmesh-VERSION.tgz with `npm install --global FILE`."
)


def find_command() -> list[str] | None:
    """The one that pip has installed here, even if the environment is not activated. Else that of npm."""
    if find_spec("ampmesh_node"):
        return [sys.executable, "-m", "ampmesh_node"]

    near = [str(folder / "node_modules/.bin") for folder in (Path.cwd(), *Path.cwd().parents)]
    found = shutil.which("ampmesh", path=os.pathsep.join([*near, os.environ.get("PATH", "")]))
    return None if found is None else [found]


def require_command() -> list[str]:
    command = find_command()
    if command is None:
        raise AmpError("AMP-1503", f"This needs the `ampmesh` command, which is not installed. {INSTALL_ADVICE}")
    return command


def advise_on_starting() -> str:
    """How this user can get a node."""
    remote = 'To join another machine, give node="ws://HOST:PORT".'
    if find_command() is None:
        return f"A node needs the `ampmesh` command. {INSTALL_ADVICE} {remote}"

    typed = "ampmesh" if shutil.which("ampmesh") else f"{sys.executable} -m ampmesh"
    return f"Call `ampmesh.start_mesh()` for a private one, or run `{typed} node` in a terminal. {remote}"


def spawn_node(command: list[str], folder: Path, name: str, flags: list[str]) -> subprocess.Popen[bytes]:
    """Starts a node whose data and log are in `folder`, under its name."""
    own = ["--name", name, "--data", str(folder / name), "--port", "0", "--listen", "/ip4/127.0.0.1/tcp/0"]
    with open(folder / f"{name}.log", "wb") as output:
        words = [*command, "node", *own, *flags]
        return subprocess.Popen(words, cwd=folder, stdin=subprocess.DEVNULL, stdout=output, stderr=output)


def await_node(process: subprocess.Popen[bytes], folder: Path, name: str) -> Message:
    """Returns the `origin`, the agents' `token` and the libp2p `addresses` of the node. Blocks."""
    file = folder / f"{name}.log"
    ends_at = time.monotonic() + START_SECONDS

    while process.poll() is None and time.monotonic() < ends_at:
        lines = file.read_text(errors="replace").split("\n")[:-1]
        for ready in (json.loads(line) for line in lines if line.startswith("{") and '"msg":"ready"' in line):
            return {
                "origin": f"http{ready['agentUrl'][2:].removesuffix('/amp/mesh')}",
                "token": Path(ready["agentTokenFile"]).read_text().strip(),
                "addresses": ready["addresses"],
            }
        time.sleep(0.05)
    raise AmpError("AMP-1503", f"The node did not start: {file.read_text(errors='replace')[-500:]}")
