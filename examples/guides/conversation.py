# An assistant remembers each person's conversation.
from ampmesh import Agent, Skill, State, Task

chat: Skill[str, str] = Skill("chat", "Answers in a conversation", state=State("conversation", {"turns": []}))

assistant = Agent("assistant")
website = Agent("website")


@assistant.skill(chat)
def answer(text: str, task: Task) -> str:
    task.state["turns"].append(text)
    return f"That was turn {len(task.state['turns'])} of {task.key}."


@website.on_start
async def talk() -> None:
    print(await website.call(chat, "Hello", key="ada"))
    print(await website.call(chat, "Good morning", key="bo"))
    print(await website.call(chat, "Hello again", key="ada"))
