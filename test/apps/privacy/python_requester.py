"""Forms each kind of coalition and holds each kind of vote. Every text has the marker of bystander.system.test.ts."""

import asyncio
from typing import get_args

from ampmesh import Agent, Skill
from ampmesh.decisions.votes import Rule

appraise = Skill("appraise", "Appraises an employee")
agent = Agent("python-chair")


async def main() -> None:
    async with agent:
        await agent.form_coalition("OSPREY goal in Python", {"OSPREY_part": appraise.with_input("OSPREY input")})
        await agent.form_coalition("Another OSPREY matter", {"OSPREY_2": "Appraises the employee OSPREY"})
        for rule in get_args(Rule):
            vote = await agent.decide("OSPREY?", ["OSPREY yes", "OSPREY no"], voters=["hr0", "hr1", "hr2"], rule=rule)
            assert vote.outcome == "OSPREY yes", vote


asyncio.run(main())
