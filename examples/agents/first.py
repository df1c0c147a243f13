from ampmesh import Agent, Skill
from pydantic import BaseModel


class Text(BaseModel):
    text: str


class Count(BaseModel):
    words: int


count = Skill("count", "Counts the words of a text", input=Text, output=Count, read_only=True)
counter, reader = Agent("counter"), Agent("reader")


@counter.skill(count)
def count_words(input: Text) -> Count:
    return Count(words=len(input.text.split()))


@reader.on_start
async def read() -> None:
    [found, *_] = await reader.find("word count")
    print(found.name, await reader.call(count, Text(text="one two three"), to=found))
