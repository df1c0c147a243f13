"""Runs each Python program of the guides in virtual time, and writes its output to a file in the working folder."""

import asyncio
import os
import runpy
from pathlib import Path

import pytest

from ampmesh import Agent
from ampmesh.testing import Mesh

LONGEST_PROGRAM_SECONDS = 200


@pytest.mark.mesh(nodes=3, seed=1)
@pytest.mark.parametrize("path", os.environ["GUIDE_PROGRAMS"].split(os.pathsep))
async def test_the_program_runs(path: str, mesh: Mesh, capsys: pytest.CaptureFixture[str]) -> None:
    groups = [value if isinstance(value, list) else [value] for value in runpy.run_path(path).values()]
    agents = dict.fromkeys(one for group in groups for one in group if isinstance(one, Agent))

    mesh.llm = lambda request: "billing" if "invoice" in request.prompt else "repairs"
    await mesh.start(*agents)
    await asyncio.sleep(LONGEST_PROGRAM_SECONDS)

    Path(f"{Path(path).name}.txt").write_text(capsys.readouterr().out, encoding="utf-8")
