"""The twin of `cycle-agent.ts`. It also answers the orders of `probe.ts`."""

import asyncio
import collections
import gc
import itertools
import json
import os
import sys
import time
import tracemalloc
import types
import uuid
from collections.abc import AsyncIterator, Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

from ampmesh import Agent, AmpError, Skill, State, Task

ahead = 0.0
real_time, real_monotonic, real_time_ns = time.time, time.monotonic, time.time_ns
time.time = lambda: real_time() + ahead
time.monotonic = lambda: real_monotonic() + ahead
time.time_ns = lambda: real_time_ns() + int(ahead * 1e9)

first_sizes: collections.Counter[str] = collections.Counter()
init = json.loads(os.environ["AGENT"])


def define(name: str, **more: Any) -> Any:
    return Skill(name, f"The skill {name}", concurrency=200, **more)


def create(name: str) -> Agent:
    return Agent(name, node=init["url"], token=init["token"])


def fresh() -> str:
    return uuid.uuid4().hex[:8]


echo, fail, hang, talk = define("echo"), define("fail"), define("hang"), define("talk", stream=True)
chat = define("chat", state=State("conversation", {"turns": 0}), replay="strict")
agent = create(init["name"])


@agent.on_ballot
async def answer(ballot: Any) -> str:
    if init["name"] == "worker" and ballot.question.startswith("Slow"):
        await asyncio.sleep(1.5)
    return "yes"


async def repeat_text(text: str) -> str:
    return text


async def break_down(text: str) -> str:
    raise ValueError("It broke.")


async def wait(text: str) -> str:
    return await asyncio.sleep(600, "")


async def speak(text: str) -> AsyncIterator[str]:
    for item in "abc":
        yield item
    if text == "fail":
        raise ValueError("It broke.")
    await asyncio.sleep(600)


async def count_turn(text: str, task: Task) -> str:
    task.state["turns"] += 1
    return "done"


if init["name"] == "worker":
    for skill, handler in [(echo, repeat_text), (fail, break_down), (hang, wait), (talk, speak), (chat, count_turn)]:
        agent.skill(skill)(handler)


async def form(skill: Any, **more: Any) -> None:
    await agent.form_coalition(f"Goal {fresh()}", {"a": echo.with_input("x"), "b": skill.with_input("x")}, **more)


async def vote(word: str, **more: Any) -> None:
    await agent.decide(f"{word} {fresh()}?", ["yes", "no"], voters=[init["name"], "worker"], rule="unanimity", **more)


async def read(text: str) -> None:
    async for _ in agent.stream(talk, text):
        if text != "fail":
            break


async def visit(is_serving: bool) -> None:
    guest = create(f"job-{fresh()}")
    if is_serving:
        guest.skill(define("serve"))(repeat_text)
    async with guest:
        await guest.call(echo, "x")


# The state of a key never expires. A key that the first round did not use would later look like a leak.
KEYS = itertools.cycle(["key0", "key1", "key2"])

CYCLES: dict[str, Callable[[], Awaitable[object]]] = {
    "call": lambda: agent.call(echo, "x"),
    "call-large": lambda: agent.call(echo, 36_000 * fresh()),
    "call-fails": lambda: agent.call(fail, "x"),
    "call-late": lambda: agent.call(hang, "x", timeout=0.15),
    "call-cancelled": lambda: asyncio.wait_for(agent.call(hang, "x"), 0.1),
    "call-nobody": lambda: agent.call(define("nobody"), "x", timeout=0.1),
    "stream-left": lambda: read("x"),
    "stream-fails": lambda: read("fail"),
    "coalition": lambda: form(echo),
    "coalition-fails": lambda: form(fail),
    "coalition-late": lambda: form(hang, timeout=1),
    "coalition-cancelled": lambda: asyncio.wait_for(form(hang), 0.7),
    "vote": lambda: vote("Go"),
    "vote-late": lambda: vote("Slow", timeout=1),
    "keyed": lambda: agent.call(chat, "x", key=next(KEYS)),
    "set": lambda: agent.graph.set("pump", "state", fresh()),
    "visit": lambda: visit(False),
    "visit-serving": lambda: visit(True),
}


async def repeat(cycle: str, count: int, at_once: int) -> dict[str, int]:
    outcomes: collections.Counter[str] = collections.Counter()
    turns = iter(range(count))

    async def run_in_turn() -> None:
        for _ in turns:
            try:
                await CYCLES[cycle]()
                outcomes["ok"] += 1
            except AmpError as error:
                outcomes[error.code] += 1
            except asyncio.TimeoutError:
                outcomes["TimeoutError"] += 1

    await asyncio.gather(*(run_in_turn() for _ in range(at_once)))
    return outcomes


def list_collections() -> Iterator[tuple[str, Any]]:
    """The fields of the package's objects and modules that hold a collection, each with its name."""
    for owner in gc.get_objects():
        module = owner.__name__ if type(owner) is types.ModuleType else type(owner).__module__
        if isinstance(owner, type) or not str(module).startswith("ampmesh"):
            continue
        for field, value in list(getattr(owner, "__dict__", {}).items()):
            if isinstance(value, dict | set | list | collections.deque) and not field.startswith("__"):
                yield f"{module} {field}", value


def sample() -> dict[str, int]:
    gc.collect()
    entries: collections.Counter[str] = collections.Counter()
    for name, collection in list_collections():
        entries[name] += len(collection)
    entries["timers"] = sum(type(one) is asyncio.TimerHandle and not one.cancelled() for one in gc.get_objects())
    entries["tasks"] = len(asyncio.all_tasks())
    return entries


def weigh(trimmed: list[str]) -> dict[str, int]:
    entries = sample()
    if not first_sizes:
        first_sizes.update(entries)
    for name, collection in list(list_collections()):
        while collection and name in trimmed and entries[name] > first_sizes[name]:
            entries[name] -= 1
            collection.popitem() if isinstance(collection, dict) else collection.pop()
    gc.collect()
    return {"heap": tracemalloc.get_traced_memory()[0]}


def age(ms: float, awaited_ms: float) -> None:
    global ahead
    file = Path(os.environ["PROBE_FOLDER"], "ahead-ms")
    while float(file.read_text() or 0) < awaited_ms:
        time.sleep(0.005)
    ahead += ms / 1000


async def obey(order: dict[str, Any]) -> object:
    if order["op"] == "run":
        return await repeat(order["cycle"], order["count"], order["atOnce"])
    if order["op"] == "age":
        # The reply is printed first.
        asyncio.get_running_loop().call_soon(age, order["ms"], order["aheadMs"])
        return {}
    return weigh(order["trimmed"]) if order["op"] == "weigh" else sample()


async def main() -> None:
    async with agent:
        tracemalloc.start()
        print("{}", flush=True)
        while line := await asyncio.to_thread(sys.stdin.readline):
            print(json.dumps(await obey(json.loads(line))), flush=True)


asyncio.run(main())
