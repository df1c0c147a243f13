# An LLM sorts tickets, within a budget that the requester sets.
from ampmesh import Agent, Skill

sort: Skill[str, str] = Skill("sort", "Sorts a support ticket", read_only=True)

sorter = Agent("sorter")
inbox = Agent("inbox")


@sorter.skill(sort)
async def choose_team(ticket: str) -> str:
    return await sorter.llm(f"Which team should get this ticket?\n{ticket}", choices=["billing", "repairs"])


@inbox.on_start
async def sort_all() -> None:
    parts = {"ada": sort.with_input("My invoice is wrong"), "bo": sort.with_input("My screen is broken")}
    team = await inbox.form_coalition("Sort the inbox", parts, budget={"calls": 5})
    print(f"Ada goes to {team.results['ada']}, and Bo goes to {team.results['bo']}")
    print(f"That took {team.usage.calls if team.usage else 0} LLM calls")
