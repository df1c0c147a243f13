"""The skill `pay` of worker.ts. It notes each start in the file of the first argument."""

import asyncio
import sys
from pathlib import Path

from ampmesh import Agent, Skill

clerk = Agent("python-clerk")


@clerk.skill(Skill("pay", "Pays an invoice"))
async def pay(invoice: str) -> str:
    with Path(sys.argv[1]).open("a") as log:
        print(invoice, file=log)
    await clerk.llm(invoice)
    await asyncio.sleep(3)
    return f"paid {invoice}"


@clerk.on_start
def report() -> None:
    print("ready", flush=True)


clerk.run()
