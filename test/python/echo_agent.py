"""Repeats values, and sends seeded random ones to the TypeScript agent. See `values.system.test.ts`."""

import math
import random
import struct
from collections.abc import Iterator
from datetime import datetime, timedelta, timezone
from typing import Any

from ampmesh import Agent, FileData, Skill
from pydantic import BaseModel


class Box(BaseModel):
    value: Any


class Trial(BaseModel):
    seed: int
    count: int
    durable: bool


agent = Agent("python")
agent.skill(Skill("echo_python", "Repeats its input", input=Box, output=Box))(lambda box: box)
echo = Skill("echo_typescript", "Repeats its input", input=Box, output=Box)


@agent.skill(Skill("spread", "Streams the items of a list", input=Box, output=Box, stream=True))
def spread(box: Box) -> Iterator[Box]:
    yield from (Box(value=item) for item in box.value)


def draw(rng: random.Random, depth: int) -> Any:
    def text() -> str:
        points = [
            rng.choice([rng.randrange(128), rng.randrange(0xD800), rng.randrange(0xE000, 0x110000)]) for _ in "abc"
        ]
        return rng.choice(["prototype", "__proto__", "amp/call", "", "".join(map(chr, points))])

    leaves = [
        rng.choice([None, True, False, math.inf, -math.inf, 1e20]),
        rng.getrandbits(rng.choice([8, 53, 64, 200])) * rng.choice([1, -1]),
        next(one for one in (struct.unpack("d", rng.randbytes(8))[0] for _ in range(99)) if not math.isnan(one)),
        text(),
        rng.randbytes(rng.randrange(9)),
        FileData("a.bin", rng.randbytes(4), "image/png"),
        datetime(2026, 1, 1, tzinfo=timezone.utc) + timedelta(milliseconds=rng.getrandbits(36)),
    ]
    if depth == 0 or rng.random() < 0.3:
        return rng.choice(leaves)
    items = [draw(rng, depth - 1) for _ in range(rng.randrange(5))]
    return items if rng.random() < 0.5 else {text(): item for item in items}


@agent.skill(Skill("send", "Sends random values, and lists those that changed", input=Trial, output=Box))
async def send(trial: Trial) -> Box:
    rng = random.Random(trial.seed)
    values = [*(draw(rng, 3) for _ in range(trial.count)), "é" * 300_000]
    got = [(await agent.call(echo, Box(value=one), durable=trial.durable)).value for one in values]
    return Box(value=[ascii(pair) for pair in zip(values, got, strict=True) if pair[0] != pair[1]])


agent.run()
