# LangGraph
from ampmesh import Agent, Skill
from langchain.agents import create_agent
from langchain_openai import ChatOpenAI

adviser = Agent("adviser")


@adviser.skill(Skill("advise", "Gives travel advice"))
async def advise(prompt: str) -> str:
    client = adviser.model_client(show=True)
    model = ChatOpenAI(
        model="qwen3",
        streaming=True,
        base_url=client["base_url"],
        api_key=client["api_key"],
        http_async_client=client["http_client"],
    )
    state = await create_agent(model).ainvoke({"messages": [("user", prompt)]})
    return state["messages"][-1].text
