"""Sends the same requests to four workers by bids and by plain calls, and kills a worker halfway through each run."""

import argparse
import asyncio
import random
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Awaitable, Callable
from contextlib import ExitStack
from pathlib import Path

from ampmesh import Agent
from inference import Reply, Request, infer
from processes import HERE, NODES, start_nodes, start_workers

WORKER_COUNT = 4
REQUESTS_AT_ONCE = 3
TIMEOUT_SECONDS = 300

MOODS = {"wonderful": "positive", "excellent": "positive", "awful": "negative", "terrible": "negative"}
CITIES = ["Paris", "Berlin", "Tokyo", "Cairo", "Madrid", "Toronto"]
PHRASES = {"Thank you very [MASK].": "much", "She was born in the United [MASK] of America.": "states"}

Send = Callable[[Agent, Request], Awaitable[Reply]]


async def send_by_bids(agent: Agent, request: Request) -> Reply:
    parts = {"reply": infer.with_input(request)}
    team = await agent.form_coalition(f"Run the {request.model} model", parts, timeout=TIMEOUT_SECONDS)
    return team.results["reply"]


async def send_by_call(agent: Agent, request: Request) -> Reply:
    return await agent.call(infer, request, timeout=TIMEOUT_SECONDS)


def draw_case(dice: random.Random) -> tuple[Request, str]:
    """Returns a request and its right answer."""
    thing = dice.choice(["film", "meal", "hotel", "concert"])
    mood = dice.choice(list(MOODS))
    city = dice.choice(CITIES)
    phrase = dice.choice(list(PHRASES))
    cases = [
        (Request(model="sentiment", text=f"The {thing} was {mood}."), MOODS[mood]),
        (Request(model="places", text=f"Maria paid for the {thing} in {city}."), city),
        (Request(model="gaps", text=phrase), PHRASES[phrase]),
    ]
    return dice.choice(cases)


async def measure(way: str, send: Send, workers: dict[str, subprocess.Popen[bytes]], count: int) -> bool:
    """Prints a row of the table. Returns whether all answers were right."""
    dice = random.Random(1)
    cases = [draw_case(dice) for _ in range(count)]
    places = asyncio.Semaphore(REQUESTS_AT_ONCE)
    seconds: list[float] = []

    async def ask(agent: Agent, request: Request) -> Reply:
        async with places:
            started_at = time.monotonic()
            reply = await send(agent, request)
            seconds.append(time.monotonic() - started_at)

        if len(seconds) == count // 2:
            workers[reply.worker].kill()
        return reply

    async with Agent(f"{way}-requester", node=NODES[0]) as agent:
        await agent.find(infer.description, count=WORKER_COUNT)
        replies = await asyncio.gather(*(ask(agent, request) for request, _ in cases))

    right = sum(reply.answer == answer for reply, (_, answer) in zip(replies, cases, strict=True))
    loads = sum(reply.had_to_load for reply in replies)
    print(f"{way:6}{right:6}{loads:7}{statistics.mean(seconds):8.2f} s{max(seconds):8.2f} s", flush=True)
    return right == count


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--requests", type=int, default=200)
    count = parser.parse_args().requests
    if count < 2:
        parser.error("--requests takes 2 or more")

    print("Fetching three models (1 GB), and starting three nodes.", file=sys.stderr)
    subprocess.run([sys.executable, HERE / "models.py"], check=True)

    verdicts = []
    with tempfile.TemporaryDirectory() as folder, ExitStack() as nodes:
        start_nodes(nodes, Path(folder))
        print("way    right  loads      mean   slowest", flush=True)
        for way, send in {"bids": send_by_bids, "calls": send_by_call}.items():
            with ExitStack() as pool:
                workers = start_workers(pool, Path(folder), [f"{way}-{at}" for at in range(WORKER_COUNT)])
                verdicts.append(asyncio.run(measure(way, send, workers, count)))

    if not all(verdicts):
        sys.exit("Some answers were wrong.")


if __name__ == "__main__":
    main()
