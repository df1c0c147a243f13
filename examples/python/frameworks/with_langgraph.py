import os
from ampmesh import Agent
from langchain.agents import create_agent

agent = Agent("researcher")
graph = create_agent(f"openai:{os.environ['MODEL']}", [agent.mesh_tool()], system_prompt="You research markets.")
@agent.can("Researches the market for a product", read_only=True)
async def research(task):
    return (await graph.ainvoke({"messages": [("user", task.text)]}))["messages"][-1].content
agent.run()
