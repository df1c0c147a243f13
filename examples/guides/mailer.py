# A worker sends mails from a queue. One attempt fails, and the queue repeats it.
from ampmesh import Agent, QueuedTask

mailer = Agent("mailer")
newsletter = Agent("newsletter")


@mailer.serves("mails")
def send(task: QueuedTask) -> str:
    if task.value == "bo" and task.attempt == 1:
        raise RuntimeError("The mail server is busy")
    return f"Sent to {task.value} in attempt {task.attempt}"


@newsletter.on_start
async def publish() -> None:
    queue = newsletter.queue("mails")
    ids = [await queue.add("ada"), await queue.add("bo")]
    for task_id in ids:
        print(await queue.result(task_id))
