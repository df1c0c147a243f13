# A teacher and a student discuss a question, until both give the same answer.
from typing import Any

from ampmesh import Agent, Skill
from pydantic import BaseModel


class Problem(BaseModel):
    question: str


class Dialogue(BaseModel):
    turns: list[str]
    answer: str | None


discuss = Skill("discuss", "Discusses a multiple-choice question", input=Problem, output=Dialogue, read_only=True)

host = Agent("host")


@host.skill(discuss)
async def hold_dialogue(problem: Problem) -> Dialogue:
    turns: list[str] = []
    last = None

    for side in ["teacher", "student", "teacher", "student"]:
        # Each side sees its own turns as the assistant's.
        messages: list[Any] = [{"role": "user", "content": problem.question}] if side == "teacher" else []
        for at, content in enumerate(turns):
            messages.append({"role": "assistant" if (len(turns) - at) % 2 == 0 else "user", "content": content})
        system = f"You are the {side}. Briefly check each step of the other side. The question: {problem.question}"
        turn = await host.llm(messages, system=system, temperature=0.2)
        turns.append(turn)

        answer = await host.llm(f"Which option does this text choose?\n{turn}", choices=["A", "B", "C", "D", "none"])
        if answer != "none" and answer == last:
            return Dialogue(turns=turns, answer=answer)
        last = answer
    return Dialogue(turns=turns, answer=None)
