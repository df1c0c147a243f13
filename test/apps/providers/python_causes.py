"""The Python agent of causes.system.test.ts. An input is a model's name and a prompt."""

from ampmesh import Agent, Skill
from openai import AsyncOpenAI

agent = Agent("py")


def define(name: str) -> Skill[str, str]:
    return Skill(name, f"Asks a model by {name}", read_only=True)


@agent.skill(define("llm_py"), concurrency=100)
async def llm(text: str) -> str:
    model, prompt = text.split("\n")
    return await agent.llm(prompt, model=model)


@agent.skill(define("client_py"), concurrency=100)
async def client(text: str) -> str:
    model, prompt = text.split("\n")
    openai = AsyncOpenAI(**agent.model_client())
    reply = await openai.chat.completions.create(model=model, messages=[{"role": "user", "content": prompt}])
    return reply.choices[0].message.content or ""


@agent.skill(define("nested_py"), concurrency=100)
async def nested(text: str) -> str:
    try:
        return await agent.call(define("client_ts"), text)
    except Exception as error:
        raise RuntimeError("AMP-2703 The budget is used up.") from error


agent.run()
