"""A check whose LLM fails, and the bids of an agent that uses mail."""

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


async def test_at_a_bidder_that_uses_mail_a_budget_for_one_bid_and_ten_equal_parts_suffices(mesh: Mesh) -> None:
    draft: Skill[str, str] = Skill("draft", "Drafts a slogan", bids_see_input=True)

    def make_bidder(name: str, question: str) -> Agent:
        bidder = Agent(name, at_once=16)
        bidder.on("cfp")(lambda _: None)

        @bidder.skill(draft)
        async def write(_: str) -> str:
            return name

        @bidder.on_bid
        async def bid(_: object) -> float | None:
            return float(await bidder.llm(question)) or None

        return bidder

    mesh.llm = lambda prompt: "0.9" if prompt == "Tea" else "0"
    await mesh.start(make_bidder("writer", "Tea"), make_bidder("decliner", "Coffee"))

    parts = {str(at): draft.with_input("Tea") for at in range(10)}
    team = await mesh.user.form_coalition("Sample", parts, budget={"calls": 11})
    assert list(team.results.values()) == ["writer"] * 10
