# A reviewer that nobody has asked finds a flaw while the coder still works, and the coder starts again.
import asyncio

from ampmesh import Agent, Skill, Topic
from pydantic import BaseModel


class Note(BaseModel):
    task: str
    text: str


approaches, concerns = Topic("approaches", Note), Topic("concerns", Note)
code: Skill[str, str] = Skill("code", "Writes code")
coder, reviewer, manager = Agent("coder"), Agent("reviewer"), Agent("manager")

# A topic belongs to the agent and not to one call, so each task has its own entry.
interrupts: dict[str, asyncio.Queue[str]] = {}


@coder.on_topic(concerns)
async def interrupt(concern: Note) -> None:
    if concern.task in interrupts:
        interrupts[concern.task].put_nowait(concern.text)


@coder.skill(code)
async def write(task: str) -> str:
    approach = "MD5"
    interrupts[task] = asyncio.Queue()
    while True:
        await coder.publish(approaches, Note(task=task, text=approach))
        try:
            advice = await asyncio.wait_for(interrupts[task].get(), 3)  # The wait stands for the work.
        except asyncio.TimeoutError:
            del interrupts[task]
            return f"{task} with {approach}"

        print(f"drops {approach}")
        approach = advice


@reviewer.on_topic(approaches)
async def review(note: Note) -> None:
    if note.task == "login" and note.text == "MD5":
        await reviewer.publish(concerns, Note(task=note.task, text="bcrypt"))


@manager.on_start
async def order() -> None:
    results = await asyncio.gather(*(manager.call(code, task) for task in ["login", "checksum"]))
    print(", ".join(results))
