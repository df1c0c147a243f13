# The best bidder fails, so the next one gets the part.
from ampmesh import Agent, Skill

deliver: Skill[str, str] = Skill("deliver", "Delivers a parcel")

drone = Agent("drone")
van = Agent("van")
sender = Agent("sender")

drone.on_bid(lambda _: 0.9)
van.on_bid(lambda _: 0.5)


@drone.skill(deliver)
def fly(parcel: str) -> str:
    print(f"The drone cannot lift the {parcel}")
    raise RuntimeError("too heavy")


@van.skill(deliver)
def drive(parcel: str) -> str:
    return f"delivered the {parcel}"


@sender.on_start
async def send() -> None:
    team = await sender.form_coalition("Move house", {"piano": deliver.with_input("piano")})
    print(f"The {team.workers['piano']} has {team.results['piano']}")
