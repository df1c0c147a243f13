"""The bottom of the team, for `agent dev`."""

import asyncio

from ampmesh import Agent, Skill

pricer = Agent("pricer")
RATES = {"bolt": 1, "nut": 1, "lockedpin": 1}


@pricer.skill(Skill("price", "Prices an item", read_only=True))
async def find_price(item: str) -> str:
    rate = RATES[item]
    if item == "lockedpin":
        await asyncio.Event().wait()
    return str(rate * await pricer.llm(item, system="You price in euros.", choices=[3, 300]))
