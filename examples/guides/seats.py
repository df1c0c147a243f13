# A booker asks for a seat, two calls below the traveller.
from typing import Any

from ampmesh import Agent, Question, Skill, Task

plan = Skill("plan", "Plans a trip")
book = Skill("book", "Books a flight")

booker = Agent("booker")
planner = Agent("planner")
traveller = Agent("traveller")


@booker.skill(book)
async def book_flight(city: str, task: Task) -> str:
    task.partial(f"Flights to {city} are free.")
    row = await booker.ask_user("Which row?", schema=int)
    return f"Booked row {row or 1}."


@planner.skill(plan)
async def plan_trip(city: str) -> str:
    return await planner.call(book, city)


def show(event: dict[str, Any]) -> None:
    if event["type"] == "TEXT_MESSAGE_CONTENT":
        print(event["delta"])


async def answer(question: Question) -> int:
    print(f"{question.asker} asks: {question.text}")
    return 12


@traveller.on_start
async def travel() -> None:
    print(await traveller.call(plan, "Rome", on_event=show, on_question=answer))
