import os, crewai, crewai.tools
from ampmesh import Agent

agent, llm = Agent("copywriter"), crewai.LLM(model=os.environ["MODEL"], provider="openai")
@agent.can("Writes advertising slogans", read_only=True)
def write(task):
    writer = crewai.Agent(role="Copywriter", goal="Write slogans", backstory="", llm=llm, tools=[crewai.tools.tool(agent.mesh_tool())])
    job = crewai.Task(description=task.text, expected_output="A slogan", agent=writer)
    return crewai.Crew(agents=[writer], tasks=[job]).kickoff().raw
agent.run()
