"""A worker that makes three LLM calls for each text."""

from ampmesh import Agent, Skill

agent = Agent("python-poet")
write = Skill("python-poet", "Writes a poem about tea", read_only=True)


@agent.skill(write)
async def handle(text: str) -> str:
    for _ in range(3):
        await agent.llm(text)
    return "a poem"


agent.run()
