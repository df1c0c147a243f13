# Each user may cause 20 LLM calls a day.
from datetime import date

from ampmesh import Agent, AmpError, Skill, State, Task, Usage

advise = Skill("advise", "Gives travel advice")
chat = Skill("chat", "Opens a turn", users_from=["web"])
spend = Skill("spend", "Runs a turn", state=State("spending", {"calls": 0}), users_from=["web"])
gate = Agent("gate")


@gate.skill(chat)
async def open_turn(text: str) -> str:
    return await gate.call(spend, text, key=date.today().isoformat())


@gate.skill(spend)
async def run_turn(text: str, task: Task) -> str:
    calls = 20 - task.state["calls"]
    if calls <= 0:
        return "You have used up today’s budget."

    def count(bill: Usage) -> None:
        task.state["calls"] += bill.calls

    try:
        return await gate.call(advise, text, budget={"calls": calls}, on_usage=count)
    except AmpError as error:
        # A handler that raises would not store its state.
        return f"No answer: {error}"
