"""Checks whose LLM provider is down."""

import asyncio
import time

import pytest

from ampmesh import Agent, AmpError, Skill
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=1, seed=1, timeout=1000)

solve: Skill[str, str] = Skill("solve", "Solves a problem", read_only=True)


async def start_solver(mesh: Mesh, seconds: float) -> list[str]:
    solver, runs = Agent("solver"), []

    @solver.skill(solve, concurrency=1)
    async def work(text: str) -> str:
        runs.append(text)
        return await asyncio.sleep(seconds, text)

    await mesh.start(solver)
    return runs


async def judge(mesh: Mesh, is_down: bool) -> bool:
    def answer(_: str) -> str:
        if is_down:
            raise AmpError("AMP-2704", "The provider is down.", {"status": 503})
        return "yes"

    mesh.llm = answer
    return await mesh.user.llm("Judge it") == "yes"


@pytest.mark.parametrize(("down_seconds", "timeout"), [(8, 10), (40, 200)])
async def test_attempts_allow_further_runs_of_a_check(mesh: Mesh, down_seconds: int, timeout: int) -> None:
    runs = await start_solver(mesh, 0)
    recovers_at = time.monotonic() + down_seconds

    async def check(_: str) -> bool:
        return await judge(mesh, time.monotonic() < recovers_at)

    parts = {"a": solve.with_input("x")}
    team = await mesh.user.form_coalition("Solve", parts, check=check, attempts=6, timeout=timeout)
    assert (team.results, runs) == ({"a": "x"}, ["x"])


@pytest.mark.parametrize(
    ("down", "result_count", "unchecked_count"),
    [(range(1, 2), 9, 1), (range(10), 0, 1), (range(2, 10), 2, 2)],
)
async def test_only_an_outage_that_lasts_ends_the_other_parts(
    mesh: Mesh, down: range, result_count: int, unchecked_count: int
) -> None:
    runs = await start_solver(mesh, 20)

    async def check(result: str) -> bool:
        return await judge(mesh, runs.index(result) in down)

    parts = {str(at): solve.with_input(str(at)) for at in range(10)}
    with pytest.raises(AmpError) as raised:
        await mesh.user.form_coalition("Solve", parts, check=check, timeout=400)

    facts = raised.value.facts
    assert (len(facts["results"]), len(facts["unchecked"])) == (result_count, unchecked_count)
    assert (facts["origin"], facts.get("refused"), len(runs)) == ("llm", None, len(set(runs)))


async def test_a_check_that_falls_back_on_a_rule_refuses_by_raising(mesh: Mesh) -> None:
    runs = await start_solver(mesh, 0)

    async def check(_: str) -> bool:
        try:
            return await judge(mesh, is_down=True)
        except Exception:
            if len(runs) < 2:
                raise ValueError("too short") from None
            return True

    team = await mesh.user.form_coalition("Solve", {"a": solve.with_input("x")}, check=check)
    assert (team.results, runs) == ({"a": "x"}, ["x", "x"])
