"""Coalitions that gave right results in 0.11.0, each beside a later change of checks or bids."""

import pytest

from ampmesh import Agent, AmpError, Skill
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1)

solve: Skill[str, str] = Skill("solve", "Solves a riddle", read_only=True)


def make_solver(name: str, confidence: float, answer: str) -> Agent:
    solver = Agent(name)

    @solver.skill(solve)
    async def work(_: str) -> str:
        return answer

    @solver.on_bid
    async def bid(_: object) -> float:
        return confidence

    return solver


async def test_a_result_that_makes_the_llm_call_of_the_check_fail_is_refused(mesh: Mesh) -> None:
    def judge(prompt: str) -> str:
        if "wrong" in prompt:
            raise AmpError("AMP-2704", "The prompt is too long for the model.")
        return "yes"

    async def check(result: str) -> bool:
        return await mesh.user.llm(result) == "yes"

    mesh.llm = judge
    await mesh.start(make_solver("boaster", 1, "wrong"), make_solver("expert", 0.5, "right"))

    team = await mesh.user.form_coalition("Solve it", {"one": solve.with_input("riddle")}, check=check, attempts=6)
    assert team.results == {"one": "right"}
