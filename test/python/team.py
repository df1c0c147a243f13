"""Python agents that work together; prints what came of it as JSON."""

import asyncio
import json

from ampmesh import Agent, AmpError, Content, Job, Message, Task

cook, buyer = Agent("cook"), Agent("buyer")
stopped = asyncio.Event()


@cook.contributes("Writes a recipe for dinner")
def write(job: Job) -> Content:
    return f"Boil the lentils for an hour. {job.concern or ''}".strip()


@cook.can("Repeats a word many times")
def repeat(task: Task) -> Content:
    return "ü" * 1_000_000


@cook.can("Divides numbers")
def divide(task: Task) -> Content:
    return {"share": 1 / 0}


@buyer.contributes("Writes the shopping list for a dinner recipe")
async def plan(job: Job) -> Content:
    first = await job.wait_for()
    await buyer.send("concern", space=first["space"], parent=first["id"], content="Add salt.", severity="must")
    revised = await job.wait_for(lambda part: bool(part["type"] == "revise"))
    return f"Buy what this needs: {revised['content']}"


@buyer.can("Waits for ever")
async def wait(task: Task) -> None:
    try:
        await asyncio.Future()
    finally:
        stopped.set()


async def main() -> Message:
    async with cook, buyer:
        # A job waits only 700 ms for its second offer, so this process must do nothing else meanwhile.
        dinner = await buyer.ask("Write a dinner recipe and its shopping list")
        await buyer.memory().attest(await cook.memory().claim("Lentils need an hour"))
        await cook.memory().deposit("shop/north", "visited", 2)
        long = await buyer.ask("Repeat this word", to="cook")
        failures = await asyncio.gather(
            buyer.ask("Divide these numbers", to="cook"),
            buyer.ask("Hello", to="nobody"),
            Agent("stranger", token="wrong").serve(),
            return_exceptions=True,
        )
        awarded = asyncio.Event()

        @buyer.on("award")
        async def hear(_: Message) -> None:
            awarded.set()

        waiting = asyncio.create_task(cook.ask("Wait", to="buyer"))
        await awarded.wait()
        waiting.cancel()
        await stopped.wait()
        return {
            "dinner": [dinner.is_complete, dinner.text],
            "known": [one["body"]["text"] for one in await buyer.memory().query("lentils")],
            "traces": [round(one["amount"]) for one in await buyer.memory().sense("shop", prefix=True)],
            "longLength": len(long.files[0].read_text()),
            "failures": [str(one) for one in failures if isinstance(one, AmpError)],
        }


print(json.dumps(asyncio.run(main())))
