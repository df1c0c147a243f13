"""Runs Python programs of the guides in virtual time. GUIDE_PROGRAMS lists them, with the lines that each must print."""

import asyncio
import json
import os
import runpy

import pytest

from ampmesh import Agent
from ampmesh.testing import Mesh

LONGEST_PROGRAM_SECONDS = 240
PROGRAMS = [pytest.param(one["path"], one["shown"], id=one["file"]) for one in json.loads(os.environ["GUIDE_PROGRAMS"])]


@pytest.mark.parametrize(("path", "shown"), PROGRAMS)
@pytest.mark.mesh(nodes=3, seed=1)
async def test_program(mesh: Mesh, capsys: pytest.CaptureFixture[str], path: str, shown: list[str]) -> None:
    values = runpy.run_path(path).values()
    groups = [value if isinstance(value, list) else [value] for value in values]
    agents = dict.fromkeys(one for group in groups for one in group if isinstance(one, Agent))

    mesh.llm = lambda prompt: "billing" if "invoice" in prompt else "repairs"
    await mesh.start(*agents)

    printed = ""
    for _ in range(LONGEST_PROGRAM_SECONDS):
        printed += capsys.readouterr().out
        if shown[-1] in printed:
            break
        await asyncio.sleep(1)

    await asyncio.sleep(5)
    lines = (printed + capsys.readouterr().out).rstrip().split("\n")
    assert (["…", *lines[1 - len(shown) :]] if shown[0] == "…" else lines) == shown
