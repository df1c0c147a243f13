# Each user may cause 20 LLM calls a day, and 8 in one turn.
from datetime import date

from ampmesh import Agent, Skill, State, Task, Usage
from pydantic import BaseModel


class Amount(BaseModel):
    calls: int


advise = Skill("advise", "Gives travel advice")
chat = Skill("chat", "Runs a turn", users_from=["web"])
allowance = State("allowance", {"left": 20})
take = Skill(
    "take",
    "Takes LLM calls from a budget",
    input=Amount,
    output=Amount,
    state=allowance,
    users_from=["web"],
)
gate = Agent("gate")


@gate.skill(take)
async def take_calls(wanted: Amount, task: Task) -> Amount:
    calls = min(wanted.calls, task.state["left"])
    task.state["left"] -= calls
    return Amount(calls=calls)


@gate.skill(chat)
async def run_turn(text: str) -> str:
    key = date.today().isoformat()
    calls = (await gate.call(take, Amount(calls=8), key=key)).calls
    if calls == 0:
        return "You have used up today’s budget."

    bills: list[Usage] = []
    try:
        return await gate.call(
            advise, text, budget={"calls": calls}, on_usage=bills.append
        )
    finally:
        unused = calls - bills[0].calls if bills else 0
        await gate.call(take, Amount(calls=-unused), key=key)
