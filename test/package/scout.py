"""The scout of `teamwork.ts`. It surveys each plot that it reads, and prints what happened. Any release can run it."""

import asyncio
import json
import sys

from ampmesh import Agent, AmpError, Skill

TIMEOUT_SECONDS = 120

name, *voters = sys.argv[1:]
probe: Skill[str, str] = Skill("probe", "Measures soil moisture", read_only=True)
scout = Agent(name)
scout.skill(probe)(lambda plot: f"{plot} is dry")
scout.on_ballot(lambda _: "yes")


async def survey(plot: str) -> dict[str, object]:
    team = await scout.form_coalition(f"Survey {plot}", {"soil": probe.with_input(plot)}, timeout=TIMEOUT_SECONDS)
    finding = team.results["soil"]
    await scout.graph.claim(finding, subject=name, predicate=plot, value="dry")
    vote = await scout.decide(f"Water {plot}?", ["yes", "no"], voters=voters, timeout=TIMEOUT_SECONDS)
    return {"finding": finding, "outcome": vote.outcome}


@scout.on_start
async def read_plots() -> None:
    print(json.dumps("ready"), flush=True)
    while line := await asyncio.to_thread(sys.stdin.readline):
        try:
            report = await survey(line.strip())
        except AmpError as error:
            report = {"error": str(error)}
        print(json.dumps(report), flush=True)


scout.run()
