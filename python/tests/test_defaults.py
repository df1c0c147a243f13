"""A program that sets no option gets the right result. test/server/safe-defaults has the same cases for TypeScript."""

import asyncio
import json
from pathlib import Path
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Skill, State, Task, Topic
from ampmesh.protocol.environment import qualify_queue
from ampmesh.testing import Mesh

QUEUE_NAMES = Path(__file__).parents[2] / "test/client/agents/queue-names.json"
in_mesh = pytest.mark.mesh(nodes=1, seed=1, timeout=100_000)
ORDERS: Topic[str] = Topic("orders")
ORDER: Skill[str, str] = Skill("order", "Handles an order", state=State("order"))
PAY: Skill[str, str] = Skill("pay", "Pays a bill")
QUOTE: Skill[str, str] = Skill("quote", "Names a price", read_only=True)


@in_mesh
@pytest.mark.parametrize(
    ("options", "reason"), [({}, "tied"), ({"tie_break": True}, "tie-break"), ({"rule": "approval"}, "tie-break")]
)
async def test_a_tie_is_no_majority(mesh: Mesh, options: Any, reason: str) -> None:
    def make_voter(name: str) -> Agent:
        agent = Agent(name)
        agent.on_ballot(lambda _: name)
        return agent

    await mesh.start(make_voter("yes"), make_voter("no"))
    decision = await mesh.user.decide("Delete the table?", ["yes", "no"], voters=["yes", "no"], **options)
    assert (decision.reason, decision.outcome == "undecided") == (reason, reason == "tied")


async def place_order(mesh: Mesh, scene: str, **options: Any) -> tuple[list[str], str]:
    """The scene runs before a long sleep, and again after it."""
    acts: list[str] = []
    attempts: list[str] = []
    shop, bank = Agent("shop"), Agent("bank")
    bank.skill(PAY)(lambda _: str(acts.append("pay")))
    bank.skill(QUOTE)(lambda _: "5")

    async def act(name: str) -> None:
        await shop.step(name, lambda: acts.append(name))

    @shop.skill(ORDER, **options)
    async def handle(_: str, task: Task) -> str:
        attempts.append(task.id)
        attempt = min(len(attempts), 2)
        if scene == "renamed":
            await act(f"charge {attempt}")
        elif scene == "clock":
            await shop.call(PAY, f"at {attempt}")
        elif scene == "read":
            await shop.call(QUOTE, f"at {attempt}")
            await act("charge")
        elif attempt == 1:
            await act("charge")

        await shop.sleep(600)
        await act("ship")
        return "shipped"

    await mesh.start(bank, shop)
    id = await mesh.user.submit(ORDER, "", key="ada")
    await asyncio.sleep(700)
    return acts, id


@in_mesh
@pytest.mark.parametrize(
    ("scene", "options", "expected"),
    [
        ("renamed", {}, ["charge 1"]),
        ("clock", {}, ["pay"]),
        ("left out", {}, ["charge"]),
        ("read", {}, ["charge", "ship"]),
        ("renamed", {"replay": "warn"}, ["charge 1", "charge 2", "ship"]),
        ("read", {"replay": "strict"}, ["charge"]),
    ],
)
async def test_a_run_on_another_path_acts_once(mesh: Mesh, scene: str, options: Any, expected: list[str]) -> None:
    assert (await place_order(mesh, scene, **options))[0] == expected


@in_mesh
async def test_force_releases_a_stopped_call(mesh: Mesh) -> None:
    acts, id = await place_order(mesh, "renamed")
    queue = mesh.user.queue("@state.order")
    await queue._call("retry", {"id": id, "force": True})
    await queue.result(id)
    assert acts == ["charge 1", "charge 2", "ship"]


def make_mailer(mails: list[str], **options: Any) -> Agent:
    agent = Agent("mailer", **options)

    @agent.on_topic(ORDERS)
    async def confirm(order: str) -> None:
        await asyncio.sleep(1.5)
        mails.append(order)

    return agent


@in_mesh
async def test_several_replicas_with_event_handlers_need_run_once(mesh: Mesh) -> None:
    with pytest.raises(AmpError, match="run_once"):
        await mesh.deploy(lambda: make_mailer([]), replicas=2)


@pytest.mark.mesh(nodes=3, seed=1, timeout=100_000)
@pytest.mark.parametrize(
    ("run_once", "fault", "count"),
    [([], "", 3), (["on_topic"], "", 1), (["on_topic"], "freeze", 1), (["on_topic"], "crash", 1)],
)
async def test_replicas_lose_no_event(mesh: Mesh, run_once: list[str], fault: str, count: int) -> None:
    mails: list[str] = []
    mailer = await mesh.deploy(lambda: make_mailer(mails, run_once=run_once))
    await asyncio.sleep(5)

    for at in range(30):
        if at == 10 and fault:
            await (mesh.freeze(2) if fault == "freeze" else mailer.crash(mailer.replicas[1]))
        await mesh.user.publish(ORDERS, str(at))
        await asyncio.sleep(0.25)
    await asyncio.sleep(90)
    assert sorted(mails, key=int) == [str(at) for at in range(30) for _ in range(count)]


@in_mesh
@pytest.mark.parametrize(
    ("options", "takes"),
    [
        ({}, False),
        ({"read_only": True}, True),
        ({"llm": "allow"}, True),
        ({"read_only": True, "llm": "approve"}, False),
    ],
)
@pytest.mark.parametrize("is_named", [False, True])
async def test_a_question_runs_nothing_with_effects(mesh: Mesh, options: Any, takes: bool, is_named: bool) -> None:
    shop, offers = Agent("shop"), []
    shop.skill(Skill("voucher", "Sends a voucher to a customer", **options))(lambda _: "Sent")
    asker = Agent("asker")
    asker.on("capability_match")(lambda offer: offers.append(offer["ext"].get("skill")))
    await mesh.start(shop, asker)

    named: Any = {"to": shop.did, "ext": {"chosen": "by-name"}} if is_named else {}
    await asker.send("broadcast", query="Did we send a voucher to the customer?", job=True, **named)
    await asyncio.sleep(3)
    assert offers == (["voucher"] if takes or is_named else [])


@pytest.mark.parametrize(("name", "environment", "expected"), json.loads(QUEUE_NAMES.read_text()))
def test_a_queue_belongs_to_its_environment(
    name: str, environment: str, expected: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("AMPMESH_ENVIRONMENT", environment)
    assert qualify_queue(name) == expected
