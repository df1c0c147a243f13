# The OpenAI Agents SDK
import agents
from ampmesh import Agent, Skill
from openai import AsyncOpenAI

agents.set_tracing_disabled(True)
adviser = Agent("adviser")


@adviser.skill(Skill("advise", "Gives travel advice"))
async def advise(prompt: str) -> str:
    client = AsyncOpenAI(**adviser.model_client(show=True))
    model = agents.OpenAIChatCompletionsModel("qwen3", client)
    run = agents.Runner.run_streamed(agents.Agent("adviser", model=model), prompt)
    async for _ in run.stream_events():
        pass
    return run.final_output
