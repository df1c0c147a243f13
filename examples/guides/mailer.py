# A worker sends mails from a queue. A task's id keeps it from being added twice.
from ampmesh import Agent, QueuedTask

mailer = Agent("mailer")
newsletter = Agent("newsletter")
sent_count = 0


@mailer.serves("mails")
def send(task: QueuedTask) -> str:
    global sent_count
    sent_count += 1
    return f"Mail {sent_count} went to {task.value}"


@newsletter.on_start
async def publish() -> None:
    queue = newsletter.queue("mails")

    for reader in ("ada", "bo", "ada"):
        task_id = await queue.add(reader, id=f"may-{reader}")
        print(await queue.result(task_id))
