# Three reviewers tolerate different error rates, and vote on a release.
from ampmesh import Agent

ERROR_RATE = 0.04


def make_reviewer(name: str, rate_max: float) -> Agent:
    reviewer = Agent(name)
    reviewer.on_ballot(lambda _: "revert" if ERROR_RATE > rate_max else "keep")
    return reviewer


reviewers = [make_reviewer("ada", 0.01), make_reviewer("bo", 0.03), make_reviewer("cy", 0.05)]
chair = Agent("chair")


@chair.on_start
async def ask() -> None:
    voters = ["ada", "bo", "cy"]

    for rule in ("majority", "unanimity"):
        vote = await chair.decide("Keep release 2.0?", ["keep", "revert"], voters=voters, rule=rule)
        ballots = [f"{name} says {vote.ballots[name][0]}" for name in voters]
        print(f"By {rule}, the outcome is {vote.outcome} ({', '.join(ballots)})")
