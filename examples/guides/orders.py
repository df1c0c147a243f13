# A clerk has two skills. It knows nothing of the workflow that calls them.
from ampmesh import Agent, Skill

quote: Skill[str, str] = Skill("quote", "Prices a number of chairs", read_only=True)
order: Skill[str, str] = Skill("order", "Places an order")

clerk = Agent("clerk")
clerk.skill(quote)(lambda count: f"{int(count) * 45} EUR")
clerk.skill(order)(lambda goods: f"Ordered {goods}")
