"""Follows a path such as `open-py gated-ts`, and quotes what comes back. relay.ts does the same."""

import json
import os

from opentelemetry import trace

from ampmesh import Agent, AmpError, Ballot, Skill

NAME = os.environ["RELAY_NAME"]
agent = Agent(NAME)
# A library takes its tracer while it loads, and records every text.
tracer = trace.get_tracer("a framework")


def skill_of(name: str) -> Skill[str, str]:
    return Skill(name, f"Relays as {name}", read_only=True)


def reveal(word: str) -> str:
    """No input holds the text that the end of a path reveals."""
    return f"{word.upper()}-TEXT"


async def fetch_text(path: str) -> str:
    first, *rest = path.split(" ")
    if not rest:
        return reveal(first)

    if first == "sources":
        return str((await agent.sources.match("salary"))["records"])
    if first == "folders":
        return str((await agent.search("salary")).passages)
    if first == "vote":
        return json.dumps((await agent.decide("marked", ["yes", "no"], voters=[rest[0]])).abstentions)
    return await agent.call(skill_of(first), " ".join(rest))


async def relay(path: str) -> str:
    try:
        text = await fetch_text(path)
    except AmpError as error:
        text = str(error)
    with tracer.start_as_current_span("framework", attributes={"gen_ai.prompt": text}) as span:
        span.add_event(text)
        span.set_status(trace.StatusCode.ERROR, text)

    await agent.llm(text, system="You repeat.")
    if path.endswith("throws"):
        raise KeyError(text)
    return text


agent.skill(skill_of(NAME))(relay)
agent.skill(skill_of(f"{NAME}-private"), audience=[os.environ["RELAY_AUDIENCE"]])(relay)


@agent.on_ballot
async def vote(ballot: Ballot) -> str:
    return await relay(f"sources {ballot.question} throws")
