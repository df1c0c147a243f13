# Two sensors report a temperature, three checkers confirm it, and a heater acts on what is confirmed.
import asyncio

from ampmesh import Agent, BeliefChange, Claim


def define_sensor(name: str, readings: list[tuple[float, int]]) -> Agent:
    sensor = Agent(name)

    @sensor.on_start
    async def measure() -> None:
        for pause, degrees in readings:
            await asyncio.sleep(pause)
            await sensor.graph.set("hall", "temperature", degrees)

    return sensor


def check(claim: Claim) -> str | None:
    if claim.predicate != "temperature":
        return None
    return "support" if -30 < claim.value < 60 else "dispute"


sensors = [define_sensor("north", [(3, 18), (8, -80)]), define_sensor("south", [(7, 25)])]
checkers = [Agent(name) for name in ("ada", "bo", "cy")]
for checker in checkers:
    checker.on_claim(check)

heater = Agent("heater")
is_heating = False


@heater.on_belief("temperature")
async def regulate(change: BeliefChange) -> None:
    global is_heating
    if change.belief is None or change.belief.status != "fact":
        return
    is_cold = change.belief.value < 20
    if is_cold != is_heating:
        print(f"{change.subject} has {change.belief.value} degrees: {'on' if is_cold else 'off'}")
    is_heating = is_cold


@heater.on_start
async def summarize() -> None:
    await asyncio.sleep(15)
    if belief := await heater.graph.get("hall", "temperature"):
        print(f"{belief.value} is a {belief.status}: {len(belief.agents)} for, {belief.against} against")
