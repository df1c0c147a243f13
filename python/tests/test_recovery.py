"""Where errors arose, and coalitions and votes whose members fail.

`test/client/recovery/` and `test/client/auction/checked-parts.test.ts` have the same cases.
"""

import asyncio
import gc
from typing import Any

import pytest

from ampmesh import Agent, AmpError, Ballot, CallForBids, Skill, State, Task
from ampmesh.calls.error_origin import is_outage, origin_of
from ampmesh.calls.failure_cause import mark_provider_failure
from ampmesh.decisions.lost_voters import discard
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=3, seed=1)

solve: Skill[str, str] = Skill("solve", "Solves an equation", read_only=True)
pay: Skill[str, str] = Skill("pay", "Pays a bill")


class ProviderError(Exception):
    def __init__(self, status_code: int) -> None:
        self.status_code = status_code


def ask_provider(is_down: bool) -> Any:
    async def ask(bill: Any) -> str:
        if is_down:
            raise ProviderError(503)
        bill.spend(tokens=1)
        return "right"

    return ask


async def start_counter(mesh: Mesh, skill: Skill[str, str]) -> list[str | None]:
    """Each run returns its number."""
    worker, refusals = Agent("worker"), []

    @worker.skill(skill)
    async def count(_: str, task: Task) -> str:
        refusals.append(task.refusal)
        return str(len(refusals))

    await mesh.start(worker)
    return refusals


@pytest.mark.parametrize(
    ("calls", "external_count"),
    [
        ("cached:1 hang:35", 0),
        ("cached:1 hang:20", 1),
        ("cached:1 wait:35", 1),
        ("cached:1 fail:1", 0),
        ("cached:1 fail:1 ask:1", 0),
    ],
)
async def test_a_failure_is_external_unless_the_code_is_its_likely_cause(
    mesh: Mesh, calls: str, external_count: int
) -> None:
    """Each call is an input and a timeout in seconds."""
    shop, bank = Agent("shop"), Agent("bank")

    @bank.skill(pay)
    async def transfer(kind: str) -> str:
        assert kind != "fail"
        await asyncio.sleep(99 if kind == "wait" else 0)
        return ""

    @shop.skill(solve)
    async def sell(kind: str) -> str:
        await asyncio.sleep(99 if kind == "hang" else 0)
        return "" if kind == "cached" else await shop.call(pay, kind)

    await mesh.start(shop, bank)
    for kind, seconds in (one.split(":") for one in calls.split()):
        await asyncio.gather(mesh.user.call(solve, kind, timeout=int(seconds)), return_exceptions=True)
    await asyncio.sleep(1)

    [row] = shop._connection.workload.report("")
    assert (row["failed"], row.get("external", 0)) == (1, external_count)


@pytest.mark.parametrize(
    ("calls", "longest", "stalls"),
    [
        ("0.1:9 99:0.5 99:35", 0, []),
        ("4:9 2:9 99:3", 4, [3]),
        ("99:2 " * 10 + "99:3", 0, [2] * 9 + [3]),
        ("ask:3", 0, []),
    ],
)
async def test_a_report_has_the_longest_success_and_the_latest_stalls(
    mesh: Mesh, calls: str, longest: int, stalls: list[int]
) -> None:
    """Each call is a time of work and a timeout, in seconds."""
    shop = Agent("shop")
    mesh.llm = lambda _: "Yes."

    @shop.skill(pay)
    async def sell(kind: str) -> str:
        if kind == "ask":
            await shop.llm("May I?")
        return await asyncio.sleep(99 if kind == "ask" else float(kind), "")

    await mesh.start(shop)
    for kind, seconds in (one.split(":") for one in calls.split()):
        await asyncio.gather(mesh.user.call(pay, kind, timeout=float(seconds)), return_exceptions=True)
    await asyncio.sleep(1)

    [row] = shop._connection.workload.report("")
    assert [round(ms / 1000) for ms in [row.get("longestMs", 0), *row.get("stallsMs", [])]] == [longest, *stalls]


@pytest.mark.parametrize(
    ("steps", "seconds", "external_count", "stalls"),
    [
        ("call hang", 3, 1, [3]),
        ("call hang", 35, 0, []),
        ("slow hang", 9, 1, [7]),
        ("slow hang", 3, 1, []),
        ("call stuck", 35, 1, []),
        ("spawn call hang", 35, 1, []),
        ("fail hang", 35, 1, []),
        ("call pause call pause call pause call hang", 9, 1, []),
        ("llm hang", 35, 0, []),
    ],
)
async def test_a_stall_begins_when_the_last_wait_for_others_has_ended(
    mesh: Mesh, steps: str, seconds: int, external_count: int, stalls: list[int]
) -> None:
    shop, bank = Agent("shop"), Agent("bank")
    mesh.llm = lambda _: "Yes."
    spawned: list[asyncio.Future[Any]] = []

    @bank.skill(pay)
    async def transfer(kind: str) -> str:
        assert kind != "fail"
        return await asyncio.sleep({"call": 0, "slow": 1.8, "stuck": 99}[kind], "")

    @shop.skill(solve)
    async def sell(_: str) -> str:
        for step in steps.split():
            if step in ("hang", "pause"):
                await asyncio.sleep(99 if step == "hang" else 2)
            elif step == "llm":
                await shop.llm("May I?")
            elif step == "spawn":
                spawned.append(asyncio.gather(shop.call(pay, "stuck"), return_exceptions=True))
            else:
                await asyncio.gather(shop.call(pay, step), return_exceptions=True)
        return ""

    await mesh.start(shop, bank)
    await asyncio.gather(mesh.user.call(solve, "", timeout=seconds), return_exceptions=True)
    await asyncio.sleep(1)

    [row] = shop._connection.workload.report("")
    assert (row["failed"], row.get("external", 0)) == (1, external_count)
    assert [round(ms / 1000) for ms in row.get("stallsMs", [])] == stalls


async def test_an_error_has_its_origin_on_every_hop(mesh: Mesh) -> None:
    relay, worker = Agent("relay"), Agent("worker")

    @worker.skill(solve)
    async def work(kind: str) -> str:
        if kind == "bug":
            raise ValueError("a bug")
        await worker.think(ask_provider(kind == "down"))
        return await worker.think(ask_provider(False))

    @relay.skill(pay)
    async def pass_on(kind: str) -> str:
        return await relay.call(solve, kind, **({"budget": {"calls": 1}} if kind == "own budget" else {}))

    def count() -> list[int]:
        rows = [row for one in (relay, worker) for row in one._connection.workload.report("")]
        return [n for row in rows for n in (row["failed"] - row.get("external", 0), row.get("external", 0))]

    async def play(kind: str, **options: Any) -> list[Any]:
        """The origin, and for the relay and the worker their new own and external failures."""
        before = count()
        with pytest.raises(AmpError) as raised:
            await mesh.user.call(pay, kind, **options)
        return [raised.value.facts.get("origin"), *(now - then for now, then in zip(count(), before, strict=True))]

    await mesh.start(relay, worker)
    await mesh.user.call(pay, "fine")
    assert await play("bug") == ["nested", 1, 0, 1, 0]
    assert await play("down") == ["llm", 0, 1, 0, 1]
    assert await play("fine", budget={"calls": 1}) == ["budget", 0, 0, 0, 0]
    assert await play("fine", budget={"calls": 1}, durable=True) == ["budget", 0, 0, 0, 0]
    assert await play("own budget") == [None, 1, 0, 0, 0]


@pytest.mark.parametrize(
    ("error", "origin"),
    [
        (ProviderError(503), "llm"),
        (ProviderError(401), "llm"),
        (ConnectionRefusedError(), "llm"),
        (ProviderError(400), None),
        (AssertionError("too short"), None),
    ],
)
def test_in_think_only_a_status_or_the_network_points_to_the_provider(error: Exception, origin: str | None) -> None:
    mark_provider_failure(error, is_own_code=True)
    wrapped = RuntimeError("no reply")
    wrapped.__cause__ = error
    assert (origin_of(wrapped), is_outage(wrapped)) == (origin, origin == "llm")


@pytest.mark.parametrize(
    ("code", "facts", "is_down"),
    [
        ("AMP-1406", {}, True),
        ("AMP-1407", {"outcome": "not-started"}, True),
        ("AMP-1407", {"outcome": "failed"}, False),
    ],
)
def test_the_error_of_a_called_agent_is_an_outage_only_if_it_has_not_started(
    code: str, facts: dict[str, str], is_down: bool
) -> None:
    error = AmpError(code, "The call has failed.", facts)
    assert (origin_of(error), is_outage(error)) == ("nested", is_down)


@pytest.mark.parametrize(("skill", "count"), [(solve, 2), (pay, 1)])
async def test_a_described_part_is_repeated_if_its_skill_allows_that(
    mesh: Mesh, skill: Skill[str, str], count: int
) -> None:
    runs = await start_counter(mesh, skill)
    hiring = mesh.user.form_coalition("Work", {"a": skill.name}, check=lambda result: result == "2")
    await asyncio.gather(hiring, return_exceptions=True)
    assert len(runs) == count


@pytest.mark.parametrize("failure_count", [2, 3])
async def test_a_check_whose_provider_fails_blames_no_worker(mesh: Mesh, failure_count: int) -> None:
    refusals = await start_counter(mesh, solve)
    is_down = iter([True] * failure_count + [False])

    async def check(_: str) -> bool:
        return await mesh.user.think(ask_provider(next(is_down))) == "right"

    hiring = mesh.user.form_coalition("Work", {"a": solve.with_input("x")}, check=check)
    [end] = await asyncio.gather(hiring, return_exceptions=True)
    if failure_count == 2:
        assert end.results == {"a": "1"}
    else:
        assert (end.facts["origin"], end.facts["unchecked"]["a"]["result"], end.facts.get("refused")) == (
            "llm",
            "1",
            None,
        )
    assert refusals == [None]


@pytest.mark.parametrize(
    ("facts", "end", "run_count"),
    [
        ({}, "refused", 3),
        ({"status": 400}, "refused", 3),
        ({"status": 503}, "unchecked", 1),
        ({"retryAfterMs": 0}, "unchecked", 1),
    ],
)
async def test_a_scripted_amp_2704_is_an_outage_only_by_its_facts(
    mesh: Mesh, facts: dict[str, int], end: str, run_count: int
) -> None:
    def fail(_: str) -> str:
        raise AmpError("AMP-2704", "There is no reply.", dict(facts))

    async def check(_: str) -> bool:
        return bool(await mesh.user.llm("Judge it"))

    mesh.llm = fail
    runs = await start_counter(mesh, solve)
    with pytest.raises(AmpError) as raised:
        await mesh.user.form_coalition("Work", {"a": solve.with_input("x")}, check=check)
    assert (end in raised.value.facts, len(runs)) == (True, run_count)


@pytest.mark.parametrize(("asks_llm", "asked"), [(False, "oak oak elm oak"), (True, "oak elm")])
async def test_a_bidder_that_uses_mail_shares_only_a_costly_bid_within_one_coalition(
    mesh: Mesh, asks_llm: bool, asked: str
) -> None:
    cut: Skill[str, str] = Skill("cut", "Cuts a plank", bids_see_input=True)
    dealer, seen = Agent("dealer"), []
    dealer.on("cfp")(lambda _: None)
    mesh.llm = lambda _: "no"

    @dealer.skill(cut)
    async def sell(_: str) -> str:
        return "sold"

    @dealer.on_bid
    async def bid(call: CallForBids) -> None:
        seen.append(call.input)
        if asks_llm:
            await dealer.llm("Can I?")

    await mesh.start(dealer)
    parts = {str(at): cut.with_input(wood) for at, wood in enumerate(["oak", "oak", "elm", "oak"])}
    for _ in range(2):
        with pytest.raises(AmpError):
            await mesh.user.form_coalition("Build", parts)
    assert seen == 2 * asked.split()


async def test_if_the_deadline_passes_during_a_check_the_error_has_the_result(mesh: Mesh) -> None:
    await start_counter(mesh, pay)

    async def check(_: str) -> bool:
        return await asyncio.sleep(900, True)

    with pytest.raises(AmpError) as raised:
        await mesh.user.form_coalition("Work", {"a": pay.with_input("x")}, check=check)
    assert raised.value.facts["unchecked"] == {"a": {"worker": "worker", "result": "1"}}


@pytest.mark.parametrize("seconds", [0.001, 8])
async def test_a_cancellation_ends_the_wait_for_a_listener(mesh: Mesh, seconds: float) -> None:
    await start_counter(mesh, solve)

    async def never(_: object) -> None:
        await asyncio.Future()

    for request in (
        mesh.user.form_coalition("Work", {"a": solve.with_input("x")}, on_part=never),
        mesh.user.call(solve, "x", on_usage=never),
    ):
        with pytest.raises(asyncio.TimeoutError):
            await asyncio.wait_for(request, seconds)


async def test_a_bidder_that_uses_mail_and_has_left_wins_no_retry(mesh: Mesh, caplog: pytest.LogCaptureFixture) -> None:
    def make(name: str, bid: float) -> Agent:
        agent = Agent(name)
        agent.on_bid(lambda _: bid)

        @agent.skill(solve)
        async def work(_: str) -> str:
            return await asyncio.sleep(12, name)

        return agent

    second = make("second", 0.85)
    second.on("cfp")(lambda _: None)
    await mesh.start(make("first", 0.9), second, make("third", 0.5))
    parts = {"a": solve.with_input("x")}
    hiring = asyncio.ensure_future(mesh.user.form_coalition("Work", parts, check=lambda result: result != "first"))
    await asyncio.sleep(1)
    await second.stop()

    assert (await hiring).results == {"a": "third"}
    assert "twice" not in caplog.text


async def test_a_bidder_that_uses_mail_wins_a_part_with_a_key(mesh: Mesh) -> None:
    note: Skill[str, str] = Skill("note", "Notes an order", state=State("orders"))
    clerk = Agent("clerk")
    clerk.on("cfp")(lambda _: None)

    @clerk.skill(note)
    async def write(order: str) -> str:
        return f"noted {order}"

    await mesh.start(clerk)
    team = await mesh.user.form_coalition("Order", {"a": note.with_input("tea", key="ada")})
    assert team.results == {"a": "noted tea"}


@pytest.mark.mesh(nodes=2, seed=1, timeout=600)
@pytest.mark.parametrize(("fault", "cure", "run_count"), [("crash", "restart", 2), ("freeze", "thaw", 1)])
async def test_the_requester_warns_if_a_bidder_that_uses_mail_runs_its_part_again(
    mesh: Mesh, caplog: pytest.LogCaptureFixture, fault: str, cure: str, run_count: int
) -> None:
    bank = Agent("bank")
    bank.on("cfp")(lambda _: None)
    runs: list[str] = []

    @bank.skill(pay)
    async def transfer(bill: str) -> str:
        runs.append(bill)
        return await asyncio.sleep(4, "paid")

    await mesh.start_on(1, bank)
    hiring = asyncio.ensure_future(mesh.user.form_coalition("Pay", {"a": pay.with_input("rent")}))
    await asyncio.sleep(2)
    await getattr(mesh, fault)(1)
    await asyncio.sleep(5)
    await getattr(mesh, cure)(1)

    assert (await hiring).results == {"a": "paid"}
    assert (len(runs), "may have run twice" in caplog.text) == (run_count, run_count == 2)


@pytest.mark.parametrize(("part_count", "bid_count"), [(32, 32), (33, 1)])
async def test_only_large_coalitions_share_the_bids_of_equal_inputs(
    mesh: Mesh, part_count: int, bid_count: int
) -> None:
    cut: Skill[str, str] = Skill("cut", "Cuts a plank", bids_see_input=True)
    dealer, calls = Agent("dealer"), []
    dealer.skill(cut)(lambda _: "sold")

    @dealer.on_bid
    async def decline(call: object) -> None:
        calls.append(call)

    await mesh.start(dealer)
    with pytest.raises(AmpError):
        await mesh.user.form_coalition("Build", {f"p{at}": cut.with_input("oak") for at in range(part_count)})
    assert len(calls) == bid_count


async def test_the_bill_of_a_vote_names_a_voter_whose_replica_was_lost(mesh: Mesh) -> None:
    asking: list[str] = []

    def make() -> Agent:
        judge = Agent("judge")

        @judge.on_ballot
        async def vote(_: Ballot) -> str:
            asking.append(judge.did)
            await asyncio.sleep(2)
            await judge.think(ask_provider(False))
            return "yes"

        return judge

    deployment = await mesh.deploy(make, replicas=[1, 2])
    voting = asyncio.ensure_future(mesh.user.decide("Go?", ["yes", "no"], voters=["judge"]))
    await asyncio.sleep(1)
    await mesh.kill(1 + [one.did for one in deployment.replicas].index(asking[0]))
    assert (await voting).usage.unknown == ["judge"]


def test_the_error_of_a_discarded_task_of_a_vote_is_not_reported() -> None:
    reported: list[object] = []

    async def fail() -> None:
        raise AmpError("AMP-1211", "The agent has left the mesh.")

    async def play() -> None:
        asyncio.get_running_loop().set_exception_handler(lambda _, context: reported.append(context))
        task = asyncio.ensure_future(fail())
        await asyncio.sleep(0)
        discard(task)
        del task
        await asyncio.sleep(0)
        gc.collect()

    asyncio.run(play())
    assert reported == []
