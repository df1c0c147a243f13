"""What only Python has of users and questions. `test/client/requests/table` has the cases of both clients."""

import asyncio
from typing import Any, Literal

import pytest
from fakes import raises_code
from pydantic import BaseModel

from ampmesh import Agent, AmpError, Question, Skill, State, Task
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=1, seed=1)
front: Skill[Any, Any] = Skill("front", "Serves a customer")
who: Skill[Any, Any] = Skill("who", "Names the user", llm="allow")


class Seat(BaseModel):
    row: int
    side: Literal["aisle", "window"]


async def start_with_records(mesh: Mesh, desk: Agent) -> None:
    records = Agent("records")

    @records.skill(who, users_from=[mesh.user._connection.node_did])
    async def name(_: str, task: Task) -> str:
        return str(task.user)

    await mesh.start(records, desk)


async def test_a_task_that_one_handler_starts_never_acts_for_its_user_in_other_requests(mesh: Mesh) -> None:
    desk = Agent("desk")
    jobs: asyncio.Queue[tuple[Task | None, asyncio.Future[str]]] = asyncio.Queue()
    pumps: list[asyncio.Task[None]] = []

    async def look_up() -> str:
        try:
            return str(await desk.call(who, ""))
        except AmpError as error:
            return error.code

    async def pump() -> None:
        while True:
            task, result = await jobs.get()
            if task is None:
                result.set_result(await look_up())
            else:
                with task.scope():
                    result.set_result(await look_up())

    @desk.skill(front)
    async def serve(text: str, task: Task) -> str:
        pumps[:] = pumps or [asyncio.create_task(pump())]
        jobs.put_nowait((task if text == "scoped" else None, result := asyncio.get_running_loop().create_future()))
        gathered = await asyncio.gather(desk.call(who, ""), result)
        await asyncio.sleep(5)
        return " ".join(gathered)

    await start_with_records(mesh, desk)
    asked = {"ada": "", "bob": "", "cy": "scoped"}
    ends = await asyncio.gather(*(mesh.user.call(front, text, user=user) for user, text in asked.items()))
    assert ends == ["ada AMP-1212", "bob AMP-1212", "cy cy"]


@pytest.mark.mesh(nodes=1)
async def test_a_regular_handler_shows_text_asks_and_calls_for_its_user(mesh: Mesh) -> None:
    desk = Agent("desk")
    events: list[dict[str, Any]] = []
    questions: list[Question] = []

    @desk.skill(front)
    def serve(_: str, task: Task) -> str:
        task.partial("One moment.")
        seat = asyncio.run(desk.ask_user("Which seat?", schema=Seat))
        user = asyncio.run_coroutine_threadsafe(desk.call(who, ""), loop).result()
        return f"{user} {seat!r}"

    def answer(question: Question) -> object:
        questions.append(question)
        return Seat(row=12, side="aisle") if question.refusal else {"row": "12", "side": "aisle"}

    loop = asyncio.get_running_loop()
    await start_with_records(mesh, desk)
    booked = await mesh.user.call(front, "", user="ada", on_question=answer, on_event=events.append)

    assert booked == "ada Seat(row=12, side='aisle')"
    assert [(one.asker, one.schema) for one in questions] == [("desk", Seat.model_json_schema())] * 2
    assert [one["delta"] for one in events if "delta" in one] == ["One moment."]


async def test_a_test_scripts_the_answers_that_no_caller_gives(mesh: Mesh) -> None:
    desk = Agent("desk")

    async def decline(_: Question) -> bool:
        return False

    @desk.skill(front)
    async def serve(_: str) -> str:
        return str(await desk.ask_user("Pay?", schema=bool))

    await mesh.start(desk)
    assert await mesh.user.call(front, "") == "None"
    mesh.on_question = lambda question: question.text == "Pay?"
    assert [await mesh.user.call(front, ""), await mesh.user.call(front, "", on_question=decline)] == ["True", "False"]

    for options in ({"user": "a/b"}, {"user": 7}, {"on_event": True}):
        with raises_code("AMP-1502"):
            await mesh.user.call(front, "", **options)
    with raises_code("AMP-1502"):
        await desk.ask_user("Pay?", schema={"type": "boolean"})


def test_an_open_skill_cannot_share_the_state_of_users() -> None:
    desk = Agent("desk")
    desk.skill(Skill("write", "Writes a note", state=State("notes"), users_from=["web"]))(lambda text: text)
    with raises_code("AMP-1502"):
        desk.skill(Skill("read", "Reads a note", state=State("notes")))(lambda text: text)
