# Experts research a question, and hire each other for its follow-up questions. The work survives crashes.
import asyncio

from ampmesh import Agent, Skill, State

FOLLOW_UPS = {
    "market: Should we sell e-bikes?": ["law: Which rules apply?", "tech: Which motor?", "money: What profit?"],
    "law: Which rules apply?": ["tech: How fast are they?", "money: Which duties?"],
    "tech: Which motor?": ["law: Which power is legal?", "market: What do riders want?"],
    "money: What profit?": ["market: At what price?", "tech: How long do they last?"],
}


async def study(question: str) -> list[str]:
    """Stands for the costly work, such as a search or an LLM call. It returns the follow-up questions."""
    await asyncio.sleep(1)
    return FOLLOW_UPS.get(question, [])


dig: Skill[str, str] = Skill("dig", "Researches a question", bids_see_input=True, state=State("dig"))
research: Skill[str, str] = Skill("research", "Leads a study", state=State("research"))


async def hire(agent: Agent, questions: list[str]) -> list[str]:
    team = await agent.form_coalition(
        "Research e-bikes",
        {question: dig.with_input(question, key=question) for question in questions},
        on_part=lambda part: print(f'{part.worker} has answered "{part.key}"'),
        budget={"calls": 50},
        timeout=600,
    )
    return list(team.results.values())


def make_expert(field: str) -> Agent:
    expert = Agent(f"{field}-expert")
    expert.on_bid(lambda call: 0.9 if call.input.startswith(field) else 0.2)

    @expert.skill(dig)
    async def answer(question: str) -> str:
        more = await expert.step("study", lambda _: study(question))
        findings = await hire(expert, more) if more else []
        return "\n".join([question, *findings])

    return expert


experts = [make_expert(field) for field in ("market", "law", "tech", "money")]
lead = Agent("lead")
reader = Agent("reader")


@lead.skill(research)
async def lead_study(question: str) -> str:
    return (await hire(lead, [question]))[0]


@reader.on_start
async def read() -> None:
    question = "market: Should we sell e-bikes?"
    report = await reader.call(research, question, key="e-bikes", idempotency_key="first", timeout=600)
    print(f"The report answers {len(report.splitlines())} questions")
