"""A private mesh for a script or a notebook."""

import atexit
import json
import os
import subprocess
import sys
import tempfile
from pathlib import Path

from ...connection import node
from ...protocol.wire import AmpError
from . import loading
from .command import require_command


class LocalMesh:
    """The result of `start_mesh`. As a context manager, it stops at the end of the block."""

    def __init__(self) -> None:
        self._guard: subprocess.Popen[bytes] | None = None
        self._variables: dict[str, str] = {}
        self._origin = ""

    def run(self, *words: str) -> str:
        """Run an `ampmesh` command on this mesh, such as `run("events")`, and return its output. Blocks."""
        if self._guard is None:
            raise AmpError("AMP-1503", "This program runs no private mesh now. Call `ampmesh.start_mesh()`.")

        command = [*require_command(), *words]
        ended = subprocess.run(command, env=self._variables, stdin=subprocess.DEVNULL, capture_output=True, text=True)
        if ended.returncode != 0:
            raise AmpError("AMP-1502", f"The command failed: {ended.stderr or ended.stdout}")
        sys.stderr.write(ended.stderr)
        return ended.stdout

    def stop(self) -> None:
        """End the node, and delete its data. Stop the agents first."""
        if self._guard is not None:
            node.private_mesh = None
            atexit.unregister(self.stop)
            # A forked process may hold the pipe open, so closing it is not enough.
            self._guard.communicate(b"\n")
            self._guard = None

    def __enter__(self) -> "LocalMesh":
        return self

    def __exit__(self, *_: object) -> None:
        self.stop()

    def __repr__(self) -> str:
        return f"<LocalMesh {self._origin if self._guard else 'without a node'}>"

    def _start(self) -> None:
        command = require_command()
        folder = Path(tempfile.mkdtemp(prefix="ampmesh-local-"))
        # The settings of this machine's own node could connect the private one to others.
        self._variables = {name: value for name, value in os.environ.items() if not name.startswith("AMPMESH_")}
        self._variables["AMPMESH_HOME"] = str(folder / "home")

        # In a session of its own, the node survives the interrupt of a notebook's cell.
        self._guard = subprocess.Popen(
            [sys.executable, "-m", "ampmesh.apps.launch.local_guard", str(folder), *command],
            env=self._variables,
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            start_new_session=True,
        )
        atexit.register(self.stop)

        try:
            assert self._guard.stdout is not None
            ready = json.loads(self._guard.stdout.readline() or "{}")
            if "origin" not in ready:
                raise AmpError("AMP-1503", ready.get("problem", "The node did not start. See the output above."))
        except BaseException:
            self.stop()
            raise

        self._origin = ready["origin"]
        node.private_mesh = [node.Node(self._origin, ready["token"], str(folder), own_home=folder / "home")].copy


_mesh = LocalMesh()


def start_mesh() -> LocalMesh:
    """Start a node on loopback that ends with this program. Agents that name no `node` then join it. Blocks.

    A second call returns the same mesh. Under a launcher or in the simulator, which provide the nodes, it starts none.
    """
    if node.private_mesh is None and not loading.is_hosted:
        _mesh._start()
    return _mesh
