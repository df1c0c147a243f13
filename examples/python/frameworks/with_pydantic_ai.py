import os, pydantic_ai
from ampmesh import Agent

agent = Agent("accountant")
llm = pydantic_ai.Agent(f"openai-chat:{os.environ['MODEL']}", instructions="You calculate prices.", tools=[agent.mesh_tool()])
@agent.can("Calculates prices and costs", read_only=True)
async def calculate(task):
    return (await llm.run(task.text)).output
agent.run()
