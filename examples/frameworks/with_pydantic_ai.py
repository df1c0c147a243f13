# Pydantic AI
import pydantic_ai
from ampmesh import Agent, Skill
from openai import AsyncOpenAI
from pydantic_ai.models.openai import OpenAIChatModel
from pydantic_ai.providers.openai import OpenAIProvider

adviser = Agent("adviser")


@adviser.skill(Skill("advise", "Gives travel advice"))
async def advise(prompt: str) -> str:
    client = AsyncOpenAI(**adviser.model_client(show=True))
    model = OpenAIChatModel("qwen3", provider=OpenAIProvider(openai_client=client))
    async with pydantic_ai.Agent(model).run_stream(prompt) as run:
        return await run.get_output()
