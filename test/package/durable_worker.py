"""A durable run that records one result of each kind, for `durable-runs.system.test.ts`. Any release can run it."""

import json
import sys

from ampmesh import Agent, Skill, State

check = Skill("check", "Checks a parcel", read_only=True)
order = Skill(sys.argv[1], "Handles an order", state=State(sys.argv[1]))
shop = Agent(sys.argv[1])


@shop.skill(order)
async def handle(text: str) -> str:
    [peer] = await shop.find(check.description, count=1)
    team = await shop.form_coalition("Check it", {"one": check.with_input(text)})
    vote = await shop.decide("Send it?", ["yes", "no"], voters=[peer])
    [offer] = await shop.broadcast(check.description)
    id = await shop.graph.claim(f"{text} is late")
    [claim] = [one for one in await shop.graph.query() if one.id == id]
    await shop.traces.deposit(f"{text}/late")
    [trace] = await shop.traces.sense(f"{text}/")
    found = await shop.search("parcel")

    for round in (1, 2):
        await shop.approval(f"Go on after round {round}?")
    facts = [peer.name, team.results["one"], vote.outcome, offer.offer, claim.text, trace.location]
    return json.dumps([*facts, len(found.passages)])


shop.run()
