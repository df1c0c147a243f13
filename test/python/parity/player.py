"""Plays one row with the Python client. `player.ts` is its twin."""

import asyncio
import json
from collections.abc import AsyncIterator, Awaitable, Callable
from typing import Any

from ampmesh import Agent, AmpError, BeliefChange, Bill, Offer, Question, Skill, Task, TimedBid, Topic, study

row = json.loads(study.settings(row="{}")["row"])
parcel = "x" * row.get("inputChars", 1)
claims: list[str] = []

news: Topic[str] = Topic("news")
count: Skill[str, str] = Skill("count", "Counts to three", stream=True)
seat: Skill[str, str] = Skill("seat", "Reserves a seat")
weigh: Skill[str, str] = Skill("weigh", "Weighs a parcel", read_only=not row.get("hasSideEffects"))


def believe(change: BeliefChange) -> None:
    if change.belief is None or change.belief.status != "hypothesis":
        print("believes", change.belief.value if change.belief else "nothing")


def define_worker(name: str, confidence: float) -> Agent:
    agent = Agent(name)
    sickness = row.get("sickness") if name == "best" else None

    async def think_for(seconds: float, result: Any) -> Any:
        async def think(bill: Bill) -> None:
            await asyncio.sleep(25 * seconds)
            bill.spend(tokens=7, cost=0.5)

        if row.get("isThinking"):
            await agent.think(think)
        return result

    async def work(seconds: float, result: str) -> str:
        if sickness == "fails":
            raise RuntimeError("broken")
        if row.get("isThinking"):
            return str(await think_for(seconds, result))
        await asyncio.sleep(10_000 if sickness == "hangs" else seconds)
        return result

    @agent.skill(weigh)
    async def weigh_parcel(given: str) -> str:
        print("weighs", len(given))
        return await work(3, name)

    @agent.skill(count)
    async def count_up(_: str) -> AsyncIterator[str]:
        for number in "123":
            yield await work(0.7, number)

    @agent.skill(seat)
    async def reserve(_: str, task: Task) -> str:
        task.partial("One moment")
        return str(await agent.ask_user("Which seat?"))

    agent.on_topic(news)(lambda text: print("reads", text))
    agent.on_bid(lambda _: TimedBid(confidence, row["promisedSeconds"]) if "promisedSeconds" in row else think_for(1, confidence))
    agent.on_ballot(lambda _: work(2, "yes"))
    agent.on_broadcast(lambda _: None if sickness else think_for(1, Offer("I can", confidence)))
    agent.on_claim(lambda _: "support")
    agent.on_fact(lambda claim: print("learns", claim.text))
    agent.on_belief("weight")(believe)
    agent.on_trace("dock/")(lambda trace: print("senses", round(trace.amount)))
    return agent


lead = Agent("lead")
lead.on_ballot(lambda _: "yes")
workers = [define_worker("next", 0.6), define_worker("best", 0.9)]


async def join(items: Awaitable[Any], describe: Callable[[Any], str]) -> str:
    return ",".join(sorted(map(describe, await items)))


async def map_parcels() -> str:
    ends = await lead.map(weigh, ["a", "bb", "ccc"], concurrency=1)
    return ",".join(end.code if isinstance(end, AmpError) else str(end) for end in ends)


async def stream() -> str:
    return ",".join([item async for item in lead.stream(count, "", to="best")])


async def ask_user() -> str:
    events: list[dict[str, Any]] = []

    async def answer(_: Question) -> str:
        await asyncio.sleep(3)
        return "12A"

    given = await lead.call(seat, "", to="best", user="ada", on_event=events.append, on_question=answer)
    return f"{given}:{''.join(one.get('delta', '') for one in events)}"


async def form_coalition() -> Any:
    team = await lead.form_coalition("Ship it", {"one": weigh.with_input(parcel)})
    return team.results["one"]


async def rate() -> Any:
    team = await lead.form_coalition("Ship it", {"one": weigh.with_input(parcel)})
    await lead.rate(team, {"one": team.results["one"] == "next"})
    return team.results["one"]


async def decide() -> str:
    rule = row.get("rule", "majority")
    vote = await lead.decide("Go?", ["yes", "no"], voters=["lead", "best", "next"], rule=rule, timeout=None if row.get("isThinking") else 10)
    return f"{vote.outcome}:{','.join(sorted(vote.ballots))}"


async def claim() -> None:
    claims.append(await lead.graph.claim("The parcel is heavy"))


async def report() -> None:
    claims.append(await lead.graph.set("parcel", "weight", len(claims) + 1))


async def get() -> str:
    belief = await lead.graph.get("parcel", "weight")
    return f"{belief.value}:{belief.status}:{len(belief.agents)}" if belief else "nothing"


async def relate() -> str:
    return (await lead.graph.relate("refines", claims[-1], claims[-2])).split("/")[1]


async def erase() -> None:
    await lead.graph.erase(claims[-1])


async def list_members() -> str:
    owners = {"": lead, "graph.": lead.graph, "traces.": lead.traces}
    names = [(prefix, name) for prefix, owner in owners.items() for name in dir(owner)]
    return ",".join(prefix + name for prefix, name in names if not name.startswith(("_", "on_")))


USES: dict[str, Callable[[], Awaitable[object]]] = {
    "think": lambda: lead.think(lambda _: "thought"),
    "sleep": lambda: lead.sleep(5),
    "call": lambda: lead.call(weigh, parcel, to=row.get("to")),
    "callTwice": lambda: join(asyncio.gather(lead.call(weigh, parcel), lead.call(weigh, parcel)), str),
    "map": map_parcels,
    "stream": stream,
    "askUser": ask_user,
    "find": lambda: join(lead.find("weighs a parcel"), lambda one: one.name),
    "broadcast": lambda: join(lead.broadcast("Who weighs a parcel?"), lambda one: one.name),
    "publish": lambda: lead.publish(news, "rain"),
    "formCoalition": form_coalition,
    "rate": rate,
    "decide": decide,
    "graph.claim": claim,
    "graph.set": report,
    "graph.get": get,
    "graph.relate": relate,
    "graph.attest": lambda: lead.graph.attest(claims[-1], "support"),
    "graph.retract": lambda: lead.graph.retract(claims[-1]),
    "graph.erase": erase,
    "graph.query": lambda: join(lead.graph.query(), lambda one: one.status),
    "traces.deposit": lambda: lead.traces.deposit("dock/1", amount=2),
    "traces.sense": lambda: join(lead.traces.sense("dock/"), lambda one: f"{one.location}={round(one.amount)}"),
    "members": list_members,
}


@lead.on_start
async def play() -> None:
    print("begins")
    for use in row["uses"]:
        try:
            result = await USES[use]()
            print("result", "done" if result is None else result)
        except AmpError as error:
            print("result", error.code)
