import os, agents, openai
from ampmesh import Agent

agent = Agent("lawyer")
model = agents.OpenAIChatCompletionsModel(os.environ["MODEL"], openai.AsyncOpenAI())
llm = agents.Agent("lawyer", instructions="You check legal risks.", model=model, tools=[agents.function_tool(agent.mesh_tool())])
@agent.can("Checks legal risks", read_only=True)
async def check(task):
    return (await agents.Runner.run(llm, task.text)).final_output
agent.run()
