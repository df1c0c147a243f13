import asyncio

import pytest

from ampmesh import Agent, AmpError, Skill
from ampmesh.define.llm.meter import Bill
from ampmesh.testing import Mesh

write: Skill[str, str] = Skill("write", "Writes a text", read_only=True)


@pytest.mark.mesh(nodes=3)
async def test_three_replicas_share_one_budget(mesh: Mesh) -> None:
    callers: list[int] = []

    def make() -> Agent:
        agent = Agent("writer", budget={"calls": 10})

        async def think(bill: Bill) -> str:
            callers.append(id(agent))
            await asyncio.sleep(1)
            bill.spend(tokens=5)
            return "a text"

        @agent.skill(write)
        async def handle(text: str) -> str:
            return await agent.think(think)

        return agent

    await mesh.deploy(make, replicas=[0, 1, 2])
    ends = await asyncio.gather(*(mesh.user.call(write, "Go") for _ in range(30)), return_exceptions=True)

    assert len(set(callers)) > 1
    assert len(callers) == 10
    assert sum(isinstance(one, AmpError) and "used up" in str(one) for one in ends) == 20
