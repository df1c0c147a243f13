"""Gives all tasks to each worker alone, and then to their checked pool. Usage: python compare.py NAME:PRICE…"""

import asyncio
import sys
from dataclasses import dataclass
from functools import partial

from ampmesh import Agent, AmpError
from sentences import check_sentence, list_tasks, write

ATTEMPTS = 3
SECONDS = 300

judge = Agent("judge")


@dataclass
class Score:
    passed: int = 0
    price: float = 0


def passes(task: str, sentence: str) -> bool:
    try:
        return check_sentence(task, sentence)
    except ValueError:
        return False


async def try_alone(name: str, price: float) -> dict[str, Score]:
    """Returns the scores of the first attempts, and those of up to three."""
    once = Score()
    retried = Score()

    for task in list_tasks():
        for attempt in range(ATTEMPTS):
            sentence = await judge.call(write, task, to=name, timeout=SECONDS)
            has_passed = passes(task, sentence)
            print(f"{name}, {task}: {sentence!r} {'passes' if has_passed else 'fails'}", flush=True)

            for score in [once, retried] if attempt == 0 else [retried]:
                score.passed += has_passed
                score.price += price
            if has_passed:
                break
    return {name: once, f"{name}, retried": retried}


async def try_pool() -> Score:
    score = Score()

    for task in list_tasks():
        parts = {"sentence": write.with_input(task)}
        try:
            team = await judge.form_coalition(
                "Write a sentence", parts, check=partial(check_sentence, task), timeout=SECONDS
            )
        except AmpError as error:
            if "refused" not in error.facts:
                raise
            score.price += error.facts["price"]
            print(f"pool, {task}: nothing passes", flush=True)
        else:
            score.passed += 1
            score.price += team.price or 0
            print(f"pool, {task}: {team.results['sentence']!r} by {team.workers['sentence']}", flush=True)
    return score


async def main() -> None:
    prices = dict(word.split(":") for word in sys.argv[1:])
    scores: dict[str, Score] = {}

    async with judge:
        await judge.find(write.name, count=len(prices))
        for name, price in prices.items():
            scores |= await try_alone(name, float(price))
        scores["pool"] = await try_pool()

    for name, score in scores.items():
        print(f"{name}: {score.passed} of {len(list_tasks())} pass, for a price of {score.price:g}")


asyncio.run(main())
