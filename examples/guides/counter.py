# An agent counts words. Nothing in it is specific to a deployment.
from ampmesh import Agent, Skill

count: Skill[str, str] = Skill("count", "Counts the words of a text", read_only=True)

counter = Agent("counter")
counter.skill(count)(lambda text: f"{len(text.split(' '))} words")
