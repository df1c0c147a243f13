"""Failures that are no fault of a queue's task or worker.

`test/node/queues/queue-failures.test.ts` has the same cases.
"""

import asyncio
from typing import Any

import pytest
from pydantic import BaseModel

from ampmesh import Agent, AmpError, QueuedTask, Skill, State, Task
from ampmesh.calls.failure_cause import mark_cause
from ampmesh.protocol.wire import log
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=1, seed=1)


@pytest.fixture(autouse=True)
def allow_failed_tasks(monkeypatch: pytest.MonkeyPatch) -> None:
    """The mesh of a test ends at an error that a queue's handler logs."""
    monkeypatch.setattr(log, "error", log.info)


class Company(BaseModel):
    name: str


analyse = Skill("analyse", "Analyses a company", input=Company, output=Company, state=State("analyse", {"count": 0}))


async def start_analyst(mesh: Mesh) -> None:
    analyst = Agent("analyst")

    @analyst.skill(analyse)
    async def work(company: Company, task: Task) -> Company:
        if company.name == "none":
            raise ValueError("no data")
        task.state["count"] += 1
        return Company(name=f"{company.name} {task.state['count']}")

    await mesh.start(analyst)


async def test_a_call_with_a_key_needs_only_the_name_of_its_skill(mesh: Mesh) -> None:
    await start_analyst(mesh)

    assert await mesh.user.call(analyse, Company(name="a"), key="acme") == Company(name="a 1")
    assert await mesh.user.call("analyse", {"name": "b"}, key="acme") == {"name": "b 2"}
    with pytest.raises(AmpError, match="nmae"):
        await mesh.user.call("analyse", {"name": "c", "nmae": "c"}, key="acme")
    with pytest.raises(AmpError, match="no description"):
        await mesh.user.call("Analyses a company", "", key="acme")
    with pytest.raises(AmpError, match="No agent has the skill analyze"):
        await mesh.user.call("analyze", "", key="acme", timeout=2)


async def test_a_repeated_failure_says_so_and_does_not_count_against_the_worker(mesh: Mesh) -> None:
    await start_analyst(mesh)
    worker = Agent("worker")

    @worker.serves("nightly")
    async def work(_: QueuedTask) -> Any:
        return await worker.call(analyse, Company(name="none"), key="acme", idempotency_key="night")

    await mesh.start(worker)
    queue = mesh.user.queue("nightly")
    with pytest.raises(AmpError, match=r"3 tries failed.*no data.*repeats.*ampmesh run retry \w+"):
        await queue.result(await queue.add(""))
    assert [row["failed"] for row in worker._connection.workload.report("")] == [1]


@pytest.mark.parametrize(("whose", "is_done"), [("The common", True), ("Your", False)])
async def test_a_task_outlasts_the_spent_common_budget_of_a_model(mesh: Mesh, whose: str, is_done: bool) -> None:
    worker = Agent("worker")
    attempts = []

    @worker.serves("nightly")
    async def work(task: QueuedTask) -> str:
        attempts.append(task.attempt)
        if not returned.is_set():
            raise mark_cause(RuntimeError("It is spent."), {"fault": "account", "isCommon": whose == "The common"})
        return "done"

    returned = asyncio.Event()
    await mesh.start(worker)
    queue = mesh.user.queue("nightly")
    id = await queue.add("")
    await asyncio.sleep(200)
    assert len(attempts) == (4 if is_done else 3)

    returned.set()
    [end] = await asyncio.gather(queue.result(id), return_exceptions=True)
    assert (end == "done") == is_done
