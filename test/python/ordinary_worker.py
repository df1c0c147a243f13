"""Ordinary Python inside a handler. The input names the case. See ordinary-handlers.system.test.ts."""

import argparse
import multiprocessing
import os
import subprocess
import sys
import time
from collections import Counter
from concurrent.futures import ProcessPoolExecutor

from ampmesh import Agent, QueuedTask, Skill


def square(number: int) -> int:
    return number * number


def pool(method: str) -> int:
    with multiprocessing.get_context(method).Pool(2) as workers:
        return sum(workers.map(square, range(10)))


def executor() -> int:
    with ProcessPoolExecutor(2) as workers:
        return sum(workers.map(square, range(10)))


def terminate() -> int | None:
    child = multiprocessing.get_context("fork").Process(target=time.sleep, args=(600,))
    child.start()
    child.terminate()
    child.join()
    return child.exitcode


CASES = {
    "pid": os.getpid,
    "fork": lambda: pool("fork"),
    "spawn": lambda: pool("spawn"),
    "executor": executor,
    "terminate": terminate,
    "stdin": lambda: (
        subprocess.run([sys.executable, "-c", "print(len(open(0).read()))"], capture_output=True).stdout[0:1].decode()
    ),
    "next": lambda: next(one for one in [1, 2] if one > 5),
    "exit": lambda: argparse.ArgumentParser().parse_args(["--wrong"]),
}

agent = Agent("ordinary")
runs: Counter[str] = Counter()


@agent.skill(Skill("work", "Runs one case"))
def work(name: str) -> str:
    return str(CASES[name]() if name in CASES else runs[name])


@agent.serves("results")
def make_result(task: QueuedTask) -> object:
    runs[task.value] += 1
    return Counter([200, 200, 404]) if task.value == "counter" else {1, 2}


if __name__ == "__main__":
    agent.run()
