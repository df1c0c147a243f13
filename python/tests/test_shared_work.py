"""Requests that share a queue, a thread pool or a lock, and requests that wait. All run in virtual time."""

import asyncio
from collections.abc import AsyncIterator, Awaitable, Callable
from contextlib import nullcontext
from typing import Any
from unittest.mock import Mock

import pytest
from fakes import raises_code

from ampmesh import Agent, AmpError, Offer, Skill, State, Task, Usage
from ampmesh.define.keyed import texts
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=3, seed=1, timeout=10_000)
front: Skill[Any, Any] = Skill("front", "Serves a customer")
look: Skill[Any, Any] = Skill("look", "Looks a record up")
rows: Skill[Any, Any] = Skill("rows", "Lists the rows of a table", stream=True)
turn: Skill[Any, Any] = Skill("turn", "Holds a conversation", state=State("turn"))
plan: Skill[Any, Any] = Skill("plan", "Plans a trip", state=State("plan"))
book: Skill[Any, Any] = Skill("book", "Books a seat", state=State("book"))


@pytest.fixture(autouse=True)
def forget_warnings() -> None:
    texts._warned.clear()


class Pump:
    """A long-lived task, which the first handler starts, runs the jobs of all requests in turn."""

    def __init__(self) -> None:
        self._jobs: asyncio.Queue[tuple[Callable[[], Awaitable[Any]], asyncio.Future[Any]]] = asyncio.Queue()
        self._task: asyncio.Task[None] | None = None

    async def run(self, job: Callable[[], Awaitable[Any]]) -> Any:
        self._task = self._task or asyncio.create_task(self._work())
        self._jobs.put_nowait((job, result := asyncio.get_running_loop().create_future()))
        return await asyncio.shield(result)

    async def _work(self) -> None:
        while True:
            job, result = await self._jobs.get()
            try:
                result.set_result(await job())
            except Exception as error:
                result.set_exception(error)
                result.exception()


async def start_batcher(mesh: Mesh, has_scope: bool = True) -> list[str]:
    """Its input is a name and a number of LLM calls. Returns the prompts that the LLM has answered."""
    worker, pump = Agent("worker"), Pump()
    prompts: list[str] = []

    async def answer(prompt: str) -> dict[str, Any]:
        await asyncio.sleep(1)
        prompts.append(prompt)
        return {"text": "yes", "tokens": 10}

    @worker.skill(front)
    async def serve(text: str, task: Task) -> str:
        name, count = text.split()

        async def job() -> str:
            with task.scope() if has_scope else nullcontext():
                return await worker.llm(name)

        for _ in range(int(count)):
            await pump.run(job)
        return "done"

    mesh.llm = answer
    await mesh.start(worker)
    return prompts


async def end_of(call: Awaitable[Any]) -> Any:
    try:
        return await call
    except AmpError as error:
        return error.code


async def test_behind_a_shared_task_each_request_has_its_own_budget_and_bill(mesh: Mesh) -> None:
    prompts = await start_batcher(mesh)
    bills: dict[str, Usage] = {}

    async def ask(name: str, count: int, limit: int) -> Any:
        terms: Any = {"budget": {"calls": limit}, "on_usage": lambda bill: bills.update({name: bill})}
        return await end_of(mesh.user.call(front, f"{name} {count}", **terms))

    assert await asyncio.gather(ask("ada", 20, 2), ask("bob", 3, 99)) == ["AMP-1407", "done"]
    assert await ask("cy", 1, 1) == "done"
    assert [prompts.count(name) for name in bills] == [bill.calls for bill in bills.values()] == [2, 3, 1]


async def test_a_cancelled_request_ends_its_job_and_the_shared_task_goes_on(mesh: Mesh) -> None:
    prompts = await start_batcher(mesh)
    first = asyncio.ensure_future(mesh.user.call(front, "ada 20"))
    await asyncio.sleep(0.5)
    second = asyncio.ensure_future(mesh.user.call(front, "bob 3"))
    first.cancel()

    assert await second == "done"
    assert prompts == ["bob"] * 3


async def test_a_shared_task_on_a_spent_budget_is_named_with_its_cure(
    mesh: Mesh, caplog: pytest.LogCaptureFixture
) -> None:
    await start_batcher(mesh, has_scope=False)
    assert await end_of(mesh.user.call(front, "ada 20", budget={"calls": 2})) == "AMP-1407"
    assert "task.scope()" not in caplog.text

    assert await end_of(mesh.user.call(front, "bob 1")) == "AMP-1407"
    assert "task.scope()" in caplog.text


@pytest.mark.mesh(nodes=1)
@pytest.mark.parametrize(("has_scope", "count"), [(True, 2), (False, 0)])
async def test_llm_calls_from_a_thread_pool_are_limited_or_refused(
    mesh: Mesh, caplog: pytest.LogCaptureFixture, has_scope: bool, count: int
) -> None:
    worker = Agent("worker")
    prompts: list[str] = []
    bills: list[Usage] = []

    @worker.skill(front)
    async def serve(_: str, task: Task) -> str:
        loop = asyncio.get_running_loop()

        def block() -> None:
            with task.scope() if has_scope else nullcontext():
                for _ in range(5):
                    asyncio.run_coroutine_threadsafe(worker.llm("hello"), loop).result()

        await loop.run_in_executor(None, block)
        return "done"

    mesh.llm = lambda prompt: prompts.append(prompt) or {"text": "yes", "tokens": 10}
    await mesh.start(worker)
    await end_of(mesh.user.call(front, "", budget={"calls": 2}, on_usage=bills.append))
    assert (len(prompts), bills[0].unknown, "task.scope()" in caplog.text) == (count, [], not has_scope)


async def test_steps_behind_a_shared_task_are_recorded_for_their_own_key(mesh: Mesh) -> None:
    charges: list[str] = []

    def make() -> Agent:
        shop, pump = Agent("shop"), Pump()

        @shop.skill(book)
        async def order(name: str, task: Task) -> str:
            async def charge() -> None:
                charges.append(name)

            async def job() -> None:
                with task.scope():
                    await shop.step("charge", charge)

            await pump.run(job)
            await shop.sleep(120)
            return name

        return shop

    await mesh.deploy(make, replicas=[1])
    names = ["a", "b", "c"]
    assert await asyncio.gather(*(mesh.user.call(book, name, key=name) for name in names)) == names
    assert sorted(charges) == names


class NotFound(Exception):
    pass


async def test_a_task_group_passes_a_declared_error_on_but_hides_no_failure(mesh: Mesh) -> None:
    find: Skill[Any, Any] = Skill("find", "Finds an order", errors=[NotFound])
    worker = Agent("worker")

    async def fail(error: Exception) -> None:
        raise error

    @worker.skill(find)
    async def serve(text: str) -> str:
        async with asyncio.TaskGroup() as group:
            group.create_task(fail(NotFound("no such order")))
            if text:
                group.create_task(fail(KeyError(text)))
        return "done"

    await mesh.start(worker)
    with pytest.raises(NotFound, match="no such order"):
        await mesh.user.call(find, "")
    with raises_code("AMP-1407") as raised:
        await mesh.user.call(find, "bug")
    assert raised.value.facts["name"] == "KeyError"


@pytest.mark.parametrize("count", [4, 5, 40])
async def test_handlers_that_call_while_they_hold_a_lock_finish(mesh: Mesh, count: int) -> None:
    desk, records = Agent("desk"), Agent("records")
    lock = asyncio.Lock()

    @desk.skill(front)
    async def serve(text: str) -> str:
        async with lock:
            return str(await desk.call(look, text))

    @records.skill(look)
    async def find(_: str) -> str:
        return "ok"

    await mesh.start(desk, records)
    assert await asyncio.gather(*(mesh.user.call(front, "") for _ in range(count))) == ["ok"] * count


async def test_a_lock_is_freed_in_time_if_its_holder_has_made_no_more_calls_than_the_others(mesh: Mesh) -> None:
    desk, records = Agent("desk"), Agent("records")
    lock = asyncio.Lock()

    @desk.skill(front)
    async def serve(text: str) -> str:
        if text != "holder":
            await desk.call(look, text)
        async with lock:
            return str(await desk.call(look, text))

    @records.skill(look)
    async def find(text: str) -> str:
        await asyncio.sleep(0.5 if text == "holder" else 0)
        return "ok"

    await mesh.start(desk, records)
    assert await asyncio.gather(*(mesh.user.call(front, text) for text in ["holder", *"abcd"])) == ["ok"] * 5


async def test_a_given_limit_stays_exclusive_beside_a_slow_handler(mesh: Mesh) -> None:
    desk, records = Agent("desk"), Agent("records")
    events: list[str] = []

    @desk.skill(front, concurrency=1)
    async def serve(text: str) -> str:
        await (desk.call(look, text) if text == "caller" else asyncio.sleep(10))
        events.append(text)
        return "ok"

    @records.skill(look)
    async def find(_: str) -> str:
        await asyncio.sleep(1)
        return "ok"

    await mesh.start(desk, records)
    await asyncio.gather(mesh.user.call(front, "caller"), mesh.user.call(front, "slow"))
    assert events == ["slow", "caller"]


async def test_a_failure_counts_before_its_place_is_offered_to_other_replicas(mesh: Mesh) -> None:
    desk = Agent("desk")
    seen: list[bool] = []

    @desk.skill(front)
    async def fail(_: str) -> str:
        raise ValueError("broken")

    await mesh.start(desk)
    watcher = Mock(note_free=lambda: seen.append(desk._connection.workload.is_failing(front.name)))
    desk._typed[0].limiter.watchers.append(watcher)
    assert (await end_of(mesh.user.call(front, "")), seen[0]) == ("AMP-1407", True)


def make_store(table: list[int]) -> Agent:
    store = Agent("store", at_once=1)

    @store.skill(rows)
    async def export(_: str) -> AsyncIterator[str]:
        for at in range(len(table)):
            yield str(table[at])

    @store.skill(look)
    async def transfer(_: str) -> str:
        table[0] -= 5
        table[-1] += 5
        return "ok"

    return store


async def test_with_default_limits_a_stream_loop_holds_no_place(mesh: Mesh) -> None:
    source, relay = Agent("source"), Agent("relay")

    @source.skill(rows)
    async def export(_: str) -> AsyncIterator[str]:
        for at in range(10):
            yield str(at)

    @relay.skill(front)
    async def read(_: str) -> str:
        async for _row in relay.stream(rows, ""):
            await asyncio.sleep(1)
        return "ok"

    await mesh.start(source, relay)
    assert await asyncio.gather(*(mesh.user.call(front, "", timeout=15) for _ in range(40))) == ["ok"] * 40


async def test_under_a_given_limit_a_loop_that_has_begun_goes_before_new_ones(mesh: Mesh) -> None:
    relay = Agent("relay")

    @relay.skill(front, concurrency=2)
    async def read(_: str) -> str:
        async for _row in relay.stream(rows, ""):
            await asyncio.sleep(1)
        return "ok"

    await mesh.start(make_store([10] * 10), relay)
    ends = await asyncio.gather(*(end_of(mesh.user.call(front, "")) for _ in range(20)))
    assert ends.count("ok") >= 10


async def test_one_place_guards_a_balance_around_a_broadcast(mesh: Mesh) -> None:
    buyer, seller = Agent("buyer", at_once=1), Agent("seller")
    account = {"balance": 100}

    @buyer.skill(front)
    async def buy(_: str) -> str:
        seen = account["balance"]
        await buyer.broadcast("Who sells planks?")
        account["balance"] = seen - 30
        return "ok"

    @buyer.skill(look)
    async def deposit(_: str) -> str:
        account["balance"] += 50
        return "ok"

    @seller.on_broadcast
    async def offer(_: object) -> Offer:
        await asyncio.sleep(1.5)
        return Offer("oak", 1)

    await mesh.start(buyer, seller)
    buying = asyncio.ensure_future(mesh.user.call(front, ""))
    await asyncio.sleep(0.5)
    await asyncio.gather(buying, mesh.user.call(look, ""))
    assert account["balance"] == 120


async def test_one_place_guards_a_table_while_a_slow_reader_streams_it(mesh: Mesh) -> None:
    teller = Agent("teller")
    await mesh.start(make_store([10] * 40), teller)
    total = 0
    moving = None

    async for row in mesh.user.stream(rows, ""):
        moving = moving or asyncio.ensure_future(teller.call(look, ""))
        total += int(row)
        await asyncio.sleep(0.1)
    assert (total, moving and await moving) == (400, "ok")


async def test_the_reader_of_a_stream_can_call_back_through_a_third_agent(mesh: Mesh) -> None:
    auditor = Agent("auditor")

    @auditor.skill(front)
    async def check(_: str) -> str:
        return str(await auditor.call(look, ""))

    await mesh.start(make_store([10] * 40), auditor)
    assert [await mesh.user.call(front, "") async for _ in mesh.user.stream(rows, "")] == ["ok"] * 40


async def test_a_second_stream_inside_the_loop_of_the_first_names_the_deadlock(mesh: Mesh) -> None:
    await mesh.start(make_store([10] * 40))
    with pytest.raises(AmpError, match="a paused stream holds the place"):
        async for _ in mesh.user.stream(rows, ""):
            await anext(mesh.user.stream(rows, "", timeout=20))


class Desk:
    """A durable lead gives a budget of 5 calls to a planner. Its booker waits, and then asks an LLM 30 times."""

    def __init__(self, mesh: Mesh, waits_for: str) -> None:
        self.llm_count = 0
        self.bills: list[Usage] = []
        self.bookings: list[str] = []
        self._mesh = mesh
        self._waits_for = waits_for
        mesh.llm = self._answer

    def _answer(self, _: str) -> dict[str, Any]:
        self.llm_count += 1
        return {"text": "yes", "tokens": 100}

    def make_lead(self) -> Agent:
        lead = Agent("lead")

        @lead.skill(turn)
        async def serve(text: str) -> str:
            return str(await lead.call(plan, text, key="trip", budget={"calls": 5}, on_usage=self.bills.append))

        return lead

    async def start_workers(self) -> None:
        planner, booker = Agent("planner"), Agent("booker")

        @planner.skill(plan)
        async def make_plan(text: str) -> str:
            await planner.llm("plan")
            return str(await planner.call(book, text, key="trip"))

        @booker.skill(book)
        async def make_booking(text: str) -> str:
            await (booker.sleep(120) if self._waits_for == "time" else booker.approval("Pay?"))
            self.bookings.append(text)
            for at in range(int(text)):
                await booker.llm(str(at))
            return "booked"

        await self._mesh.start_on(0, planner, booker)


@pytest.mark.parametrize(("count", "end", "calls"), [(2, "booked", 3), (30, "AMP-1407", 5)])
async def test_a_budget_and_a_bill_outlast_a_wait_two_hops_down(mesh: Mesh, count: int, end: str, calls: int) -> None:
    desk = Desk(mesh, "time")
    await desk.start_workers()
    await mesh.start_on(1, desk.make_lead())

    assert await end_of(mesh.user.call(turn, str(count), key="ada")) == end
    assert (desk.llm_count, desk.bills) == (calls, [Usage(calls, 100 * calls, 0, [])])


@pytest.mark.parametrize("fault", ["crash", "upgrade"])
async def test_a_budget_outlasts_the_replica_that_holds_it(mesh: Mesh, fault: str) -> None:
    desk = Desk(mesh, "person")
    await desk.start_workers()
    leads = await mesh.deploy(desk.make_lead, replicas=[1])
    calling = asyncio.ensure_future(end_of(mesh.user.call(turn, "30", key="ada")))
    await asyncio.sleep(100)

    await (mesh.crash(1) if fault == "crash" else leads.upgrade(desk.make_lead))
    await mesh.answer("approve")
    if fault == "crash":
        await mesh.restart(1)
    assert (await calling, desk.llm_count) == ("AMP-1407", 5)


async def test_a_cancelled_request_ends_the_wait_of_its_nested_worker(mesh: Mesh) -> None:
    desk = Desk(mesh, "time")
    await desk.start_workers()
    await mesh.start_on(1, desk.make_lead())
    calling = asyncio.ensure_future(mesh.user.call(turn, "1", key="ada"))
    await asyncio.sleep(30)

    calling.cancel()
    await asyncio.sleep(200)
    assert desk.bookings == []
