"""The Python agent of askers.ts."""

from datetime import date

from ampmesh import Agent, Skill
from ampmesh.connection import http_post
from pydantic import BaseModel, Field


class Order(BaseModel):
    due: date
    zip: str = Field(pattern=r"^\d{5}$")


# A reply must be awaited for longer than this.
http_post.CONNECT_SECONDS = 3
agent = Agent("py")


@agent.skill(Skill("text", "Returns a text"))
async def text(prompt: str) -> str:
    return await agent.llm(prompt)


@agent.skill(Skill("choice", "Returns a choice"))
async def choice(prompt: str) -> str:
    return await agent.llm(prompt, choices=["yes", "no"])


@agent.skill(Skill("order", "Returns an order"))
async def order(prompt: str) -> str:
    return (await agent.llm(prompt, schema=Order)).model_dump_json()


agent.run()
