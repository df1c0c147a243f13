"""`start`, `stop` and `start_mesh`, as scripts and notebooks use them."""

import asyncio
import os
import shlex
import socket
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Skill
from ampmesh.apps.launch import command
from ampmesh.testing import Mesh, _find_command

shout: Skill[Any, Any] = Skill("shout", "Shouts a text")

SCRIPT = """
import asyncio, ampmesh

mesh = ampmesh.start_mesh()
assert ampmesh.start_mesh() is mesh

async def main():
    voter = ampmesh.Agent("voter")
    voter.on_ballot(lambda ballot: "yes")
    await voter.start()
    await voter.decide("Go?", ["yes", "no"], voters=["voter"])

asyncio.run(main())
asyncio.run(main())
print(mesh.run("events").count("votes yes"), mesh._origin.rpartition(":")[2], flush=True)
input()
"""


def make_shouter(ending: str) -> Agent:
    agent = Agent("shouter")
    agent.skill(shout)(lambda text: asyncio.sleep(5, text + ending))
    return agent


@pytest.mark.mesh(seed=1)
async def test_start_replaces_an_agent_of_the_same_name_and_stop_finishes_its_work(mesh: Mesh) -> None:
    stopped: list[str] = []
    old = make_shouter(".")
    old.on_stop(lambda: stopped.append("old"))
    new = make_shouter("!")

    await old.start()
    assert await mesh.user.call(shout, "hi") == "hi."
    await new.start()
    assert stopped == ["old"]

    calling = asyncio.create_task(mesh.user.call(shout, "hi"))
    await asyncio.sleep(2)
    await asyncio.gather(new.stop(), new.stop())
    assert await calling == "hi!"

    with pytest.raises(AmpError, match=r"agent\.start\(\)"):
        await new.call(shout, "hi")
    with pytest.raises(RuntimeError, match=r"agent\.start\(\)"):
        new.run()

    await mesh.start(new)
    assert await mesh.user.call(shout, "again") == "again!"
    await new.stop()


@pytest.mark.parametrize("is_killed", [False, True])
def test_a_private_mesh_ends_with_its_program(request: pytest.FixtureRequest, tmp_path: Path, is_killed: bool) -> None:
    launcher = tmp_path / "ampmesh"
    launcher.write_text(
        f'#!/bin/sh\nexec {shlex.join(_find_command(request.config.getoption("ampmesh_command")))} "$@"'
    )
    launcher.chmod(0o755)
    variables = {
        **os.environ,
        "PATH": f"{tmp_path}:{os.environ['PATH']}",
        "TMPDIR": str(tmp_path),
        "AMPMESH_HOME": str(tmp_path / "home"),
        "AMPMESH_NODE": "another-node",
    }

    pipes: dict[str, Any] = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", SCRIPT], cwd=tmp_path, env=variables, **pipes) as script:
        vote_count, port = map(int, script.stdout.readline().split())
        assert vote_count == 2
        assert list(tmp_path.glob("ampmesh-local-*"))
        if is_killed:
            script.kill()
        script.communicate(b"\n")

    while is_killed and list(tmp_path.glob("ampmesh-local-*")):
        time.sleep(0.05)
    assert not [*tmp_path.glob("ampmesh-local-*"), *tmp_path.glob("home")]
    # This would fail if the node still listened.
    socket.create_server(("127.0.0.1", port)).close()


@pytest.mark.parametrize(("found", "advice"), [(None, "Install"), (["ampmesh"], "start_mesh")])
def test_without_a_node_the_error_names_a_step_that_exists(
    monkeypatch: pytest.MonkeyPatch, tmp_path: Path, found: list[str] | None, advice: str
) -> None:
    monkeypatch.setenv("AMPMESH_HOME", str(tmp_path))
    monkeypatch.delenv("AMPMESH_NODE", raising=False)
    monkeypatch.setattr(command, "find_command", lambda: found)

    with pytest.raises(AmpError, match=advice):
        asyncio.run(Agent("alone").start())


def test_an_interpreter_without_websockets_gets_advice() -> None:
    package_parent = Path(__file__).parent.parent
    ended = subprocess.run(
        [sys.executable, "-SEB", "-m", "ampmesh"], cwd=package_parent, capture_output=True, text=True
    )

    assert ended.returncode == 1
    assert "pip install websockets" in ended.stderr
