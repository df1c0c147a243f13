# One agent has a skill, and another calls it.
from ampmesh import Agent, Skill

shout: Skill[str, str] = Skill("shout", "Writes a text in capitals", read_only=True)

crier = Agent("crier")
visitor = Agent("visitor")


@crier.skill(shout)
def to_capitals(text: str) -> str:
    return text.upper()


@visitor.on_start
async def greet() -> None:
    print(await visitor.call(shout, "hello, mesh"))
