from ampmesh import Agent, Content, Task

agent = Agent("counter")

@agent.can("Counts the words of a text", read_only=True)
def count(task: Task) -> Content:
    texts = [file.read_text() for file in task.files] or [task.text]
    return {"words": sum(len(text.split()) for text in texts)}

agent.run()
