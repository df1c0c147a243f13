"""The Python agent of trio.ts."""

from ampmesh import Agent, Ballot, CallForBids, Claim, Skill

answer = Skill("answer", "Answers a question of geography")
agent = Agent("py", budget={"calls": 50})


@agent.skill(answer)
async def reply(text: str) -> str:
    return await agent.llm(text)


@agent.on_bid
async def bid(call: CallForBids) -> float:
    return await agent.llm(f"Your chance to do this right: {call.goal}", choices=[0.1, 0.5, 0.9])


@agent.on_claim
async def check(claim: Claim) -> str:
    return await agent.llm(f"Claim: {claim.text}", choices=["support", "dispute"])


@agent.on_ballot
async def vote(ballot: Ballot) -> str:
    return await agent.llm(ballot.question, choices=ballot.options)


agent.run()
