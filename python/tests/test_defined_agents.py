"""Typed skills, handlers and faults, on the nodes of the fixture `mesh`."""

import asyncio
import subprocess
from typing import Any

import pytest
from pydantic import BaseModel

from ampmesh import Agent, AmpError, Offer, Skill, Topic
from ampmesh.testing import Mesh


class Text(BaseModel):
    text: str
    note: str | None = None


class Count(BaseModel):
    words: int


count = Skill("count", "Counts the words of a text", input=Text, output=Count)
shout = Skill("shout", "Converts a sentence to capital letters")
news = Topic("news", Text)


def make_worker(name: str, choice: str, seen: list[Any], confidence: float = 0.6) -> Agent:
    agent = Agent(name, description="Reviews releases", failover=True)
    agent.skill(count)(lambda input: Count(words=len(input.text.split())))
    agent.skill(shout)(lambda text, task: text.upper())
    agent.on_ballot(lambda ballot: choice)
    agent.on_bid(lambda call: confidence)
    agent.on_topic(news)(lambda message: seen.append((name, message.text)))
    agent.on_claim(lambda claim: "support")
    return agent


@pytest.mark.mesh(nodes=3)
async def test_discovery_a_coalition_the_graph_a_vote_and_traces_survive_a_killed_node(mesh: Mesh) -> None:
    seen: list[Any] = []
    chair = Agent("chair")
    chair.on_ballot(lambda ballot: "yes")
    chair.on_fact(lambda claim: seen.append(claim.text))
    chair.on_trace("hot/")(lambda trace: seen.append(trace.location))
    workers = [make_worker("ada", "no", seen, 0.9), make_worker("bo", "no", seen), make_worker("cy", "no", seen)]
    await mesh.start(chair, *workers)

    await chair.graph.claim("The build is green", subject="build")
    await workers[0].traces.deposit("hot/build")
    await mesh.until(lambda: {"The build is green", "hot/build"} <= set(seen))
    assert [one.subject for one in await chair.graph.query(status="fact")] == ["build"]
    assert {one.name for one in await chair.broadcast("count the words", wait=5)} == {"ada", "bo", "cy"}

    await mesh.kill(1)
    await mesh.until(lambda: chair.find("reviews releases", count=3))
    team = await chair.form_coalition("Prepare", {"n": count.with_input(Text(text="a b")), "s": shout.with_input("a")})
    assert (team.results, team.workers) == ({"n": Count(words=2), "s": "A"}, {"n": "ada", "s": "ada"})
    await chair.publish(news, Text(text="Rain"))
    await mesh.until(lambda: ("ada", "Rain") in seen)
    for asker, rule in ((chair, "majority"), (workers[0], "byzantine")):
        decided = await asker.decide("Ship?", ["yes", "no"], voters=[chair, "bo", "cy"], rule=rule, timeout=60)
        assert (decided.outcome, decided.ballots["chair"], decided.missing) == ("no", ["yes"], [])


async def test_mistakes_are_errors(mesh: Mesh) -> None:
    broken, user = Agent("broken"), mesh.user
    broken.skill(count)(lambda input: {"words": "2"})
    broken.on_bid(lambda call: 1)
    broken.on_broadcast(lambda asked: Offer("anything", 0.1))
    await mesh.start(broken, make_worker("ada", "yes", []))
    calls = {
        'Did you mean "note"': lambda: user.call(count, {"text": "a", "not": "b"}),
        "txet: unknown field": lambda: user.call("count", {"txet": "a"}, to="ada"),
        "output of count is invalid: words": lambda: user.call(count, Text(text="a"), to="broken"),
        'Did you mean "ada"': lambda: user.call(shout, "a", to="adda"),
        "broken has no skill shout": lambda: user.call(shout, "a", to=broken),
        "broken does not vote": lambda: user.decide("Ship?", ["yes", "no"], voters=["ada", "broken"]),
        "`status` must be": lambda: user.graph.query(status="verified"),
        "`rule` must be": lambda: user.decide("Ship?", ["yes", "no"], voters=["ada"], rule="most"),
        "`stance` must be": lambda: user.graph.attest("a", "supports"),
        "`half_life` must be": lambda: user.traces.deposit("a", half_life=0.01),
        "not a wildcard": lambda: user.traces.sense("dry/*"),
        "with_input": lambda: user.form_coalition("a", {"a": count}),
        "statsu": lambda: user.memory().subscribe(print, statsu="fact"),
    }
    for message, call in calls.items():
        with pytest.raises(AmpError, match=message):
            await call()
    team = await user.form_coalition("Count", {"n": count.with_input(Text(text="a"))})
    assert team.workers == {"n": "ada"}
    changes: list[Any] = []
    await user.memory().subscribe(changes.append, subject="sky")
    await asyncio.gather(user.graph.claim("Grass is green", subject="grass"), user.graph.claim("Blue", subject="sky"))
    assert {one["entity"]["body"]["text"] for one in await mesh.until(lambda: changes)} == {"Blue"}


@pytest.mark.xfail(raises=ValueError, strict=True)
async def test_an_error_in_a_handler_fails_the_test(mesh: Mesh) -> None:
    await mesh.start(make_worker("ada", "Yes", []))
    await mesh.user.decide("Ship?", ["yes", "no"], voters=["ada"])


async def test_equal_bidders_share_the_parts_and_new_values_replace_old_ones(mesh: Mesh) -> None:
    user = mesh.user
    await mesh.start(make_worker("ada", "yes", []), make_worker("bo", "no", []))
    team = await user.form_coalition("Shout", {key: shout.with_input(key) for key in "abcd"})
    assert sorted(team.workers.values()) == ["ada", "ada", "bo", "bo"]
    for value in (1, 2, 2):
        await user.graph.claim("The level", subject="tank", predicate="level", value=value)
    assert [one.value for one in await mesh.until(lambda: user.graph.query(status="fact"))] == [2]
    assert [len(await user.graph.query(status=status)) for status in (None, "retracted")] == [1, 1]
    with pytest.raises(AmpError, match="any bidder"):
        await user.form_coalition("Shout", {"ada": shout.with_input("a")})
    for amount in (1, -1):
        await user.traces.deposit("dry/north", amount=amount)
    assert await user.traces.sense("dry/") == []
    with pytest.raises(AmpError, match="expected Text, not Count"):
        await user.call(count, Count(words=1))


async def test_a_tie_is_broken(mesh: Mesh) -> None:
    await mesh.start(make_worker("ada", "yes", []), make_worker("bo", "no", []))
    for _ in range(4):
        decided = await mesh.user.decide("Ship?", ["yes", "no"], voters=["ada", "bo"], tie_break=True)
        assert decided.reason == "tie-break"
    assert "certificate" not in repr(decided)
    assert len(await mesh.user.find("reviews releases", count=1)) == 1


async def test_two_other_agents_make_a_fact_on_one_node(mesh: Mesh) -> None:
    graph = mesh.user.graph
    await mesh.start(make_worker("ada", "yes", []), make_worker("bo", "no", []))
    id = await graph.claim("The north field is dry")
    await mesh.until(lambda: graph.query(status="fact"))
    assert [len(await graph.query(text=text)) for text in ("dry north", "quantum chess")] == [1, 0]
    with pytest.raises(AmpError, match="its own claim"):
        await graph.attest(id, "support")


@pytest.mark.xfail(raises=ZeroDivisionError, strict=True)
async def test_on_start_has_begun_and_may_fail_after_the_test_has_ended(mesh: Mesh) -> None:
    agent, begun = Agent("late"), asyncio.Event()

    @agent.on_start
    async def start() -> None:
        begun.set()
        await asyncio.sleep(0.5)
        raise ZeroDivisionError

    await mesh.start(agent)
    assert begun.is_set()


@pytest.mark.xfail(raises=AmpError, strict=True)
async def test_a_failed_call_in_the_background_fails_the_test(mesh: Mesh) -> None:
    await asyncio.wait([asyncio.create_task(mesh.user.traces.sense("dry/*"))])


@pytest.mark.parametrize(
    "define",
    [
        lambda agent: agent.on("claim"),
        lambda agent: agent.on_trace(print),
        lambda agent: agent.on_trace("dry/*"),
        lambda agent: agent.skill(print),
        lambda agent: agent.on_claim("cause"),
        lambda agent: setattr(agent, "on_claim", print),
        lambda agent: Skill("count", "Counts", output=int),
    ],
)
def test_a_wrong_definition_is_refused(define: Any) -> None:
    with pytest.raises(AmpError, match="AMP-1502"):
        define(Agent("any"))


async def test_a_named_agent_whose_skill_takes_typed_input_says_so(mesh: Mesh) -> None:
    counter = Agent("counter")
    counter.skill(count)(lambda given: Count(words=len(given.text.split())))
    await mesh.start(counter)
    command = [*mesh._command, "ask", "--agent", "counter", "How many words are these?"]
    ended = await asyncio.to_thread(subprocess.run, command, cwd=mesh._folder, input="", capture_output=True, text=True)
    assert "ampmesh call counter/count" in ended.stderr


async def test_an_agent_keeps_own_attributes_whose_names_the_library_has_used_since(mesh: Mesh) -> None:
    agent = Agent("digest")
    agent.skill(shout)(lambda text: text.upper())
    own = {name: [name] for name in ("sources", "_key", "_ballots", "_followers", "_following")}
    for name, value in own.items():
        setattr(agent, name, value)

    reader = Agent("reader")
    await mesh.start(agent, reader)

    assert await reader.call(shout, "feed") == "FEED"
    assert {name: getattr(agent, name) for name in own} == own
