"""Runs one Python program of the guides in virtual time, and writes what it prints to output.txt."""

import asyncio
import os
import runpy
from pathlib import Path

import pytest

from ampmesh import Agent
from ampmesh.testing import Mesh

LONGEST_PROGRAM_SECONDS = 240


@pytest.mark.mesh(nodes=3, seed=1)
async def test_the_program_runs(mesh: Mesh, capsys: pytest.CaptureFixture[str]) -> None:
    values = runpy.run_path(os.environ["GUIDE_PROGRAM"]).values()
    groups = [value if isinstance(value, list) else [value] for value in values]
    agents = dict.fromkeys(one for group in groups for one in group if isinstance(one, Agent))

    mesh.llm = lambda prompt: "billing" if "invoice" in prompt else "repairs"
    await mesh.start(*agents)

    printed = ""
    for _ in range(LONGEST_PROGRAM_SECONDS):
        printed += capsys.readouterr().out
        if os.environ["GUIDE_LAST_LINE"] in printed:
            break
        await asyncio.sleep(1)

    await asyncio.sleep(5)
    Path("output.txt").write_text(printed + capsys.readouterr().out, encoding="utf-8")
