# The same work as a call, as a coalition and as a task in a queue.
from ampmesh import Agent, Skill

shout: Skill[str, str] = Skill("shout", "Writes a text in capitals", read_only=True)


def make_crier(name: str, confidence: float) -> Agent:
    crier = Agent(name)
    crier.skill(shout)(lambda text: text.upper())
    crier.on_bid(lambda _: confidence)
    crier.serves("shouts")(lambda task: task.value.upper())
    return crier


criers = [make_crier("ada", 0.9), make_crier("bo", 0.4)]
mayor = Agent("mayor")


@mayor.on_start
async def announce() -> None:
    print(f"The call returns {await mayor.call(shout, 'one')}")

    team = await mayor.form_coalition("Tell the town", {"news": shout.with_input("two")})
    print(f"The coalition returns {team.results['news']} from {team.workers['news']}")

    queue = mayor.queue("shouts")
    task_id = await queue.add("three")
    print(f"The queue returns {await queue.result(task_id)}")
