# In a new project, run `ampmesh agent dev examples/chat.py`, and then `ampmesh call chat Hello --key ada`.
from collections.abc import AsyncIterator

from ampmesh import Agent, Skill, State, Task

chat = Skill("chat", "Answers in a conversation", state=State("conversation", {"turns": []}), stream=True, live=True)
assistant = Agent("assistant")


@assistant.skill(chat)
async def answer(text: str, task: Task) -> AsyncIterator[str]:
    task.state["turns"].append(text)
    yield f"This is turn {len(task.state['turns'])}."
    # After a crash, a step that has finished does not run again.
    yield await assistant.step("reply", lambda: f"You said: {text}")
