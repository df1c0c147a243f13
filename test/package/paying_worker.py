"""A durable run that waits for an approval between two calls, for `waiting-runs.ts`. Any release can run it."""

import sys

from ampmesh import Agent, Skill, State

book: Skill[str, str] = Skill("book", "Books an entry in the ledger")
pay: Skill[str, str] = Skill(sys.argv[1], "Pays an invoice once it is approved", state=State(sys.argv[1]))
payer = Agent(sys.argv[1])


@payer.skill(pay)
async def handle(invoice: str) -> str:
    reserved = await payer.call(book, f"reserve {invoice}")
    await payer.approval(f"Pay {invoice}?")
    paid = await payer.call(book, f"pay {invoice}")
    return f"{reserved}, {paid}"


payer.run()
