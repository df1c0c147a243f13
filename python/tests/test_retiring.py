"""What happens to the tasks of a replica that is busy or retires. docs/reference/calls.md has the rules."""

import asyncio
import time
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import make_connection, open_idle_account, with_fake_clock

from ampmesh.apps.launch.retiring import retire
from ampmesh.calls.limiter import Limiter, Refusal
from ampmesh.calls.outgoing import OutgoingCalls
from ampmesh.connection.instances import PROOF_CAPABILITY
from ampmesh.define.skill_overflow import open_task_overflow
from ampmesh.protocol.moves import MOVABLE_MARK, REFUSAL_MARK
from ampmesh.protocol.wire import Message
from ampmesh.work.tasks import Task, Tasks


class Worker:
    """An agent with one place, whose tasks take 10 s."""

    def __init__(self, is_typed: bool = False, error: Exception | None = None) -> None:
        self.connection = make_connection()
        self.connection.capabilities = []
        self.connection.confirm = AsyncMock()
        self.connection.withdraw = AsyncMock()
        self._error = error

        limiter = Limiter(1)
        self.overflow = open_task_overflow(OutgoingCalls(self.connection), limiter)
        self.tasks = Tasks(self.connection, self._work, limiter, self.overflow, lambda _: is_typed, open_idle_account)

    def award(self, task: str, **fields: object) -> None:
        self.tasks.start({"type": "award", "id": task, "from": "requester", "task": task, "fencing": 1, **fields})

    async def retire(self, seconds: float) -> None:
        agent = Mock(_joined=self.connection, _tasks=self.tasks, _overflows=[self.overflow], drain=self._drain)
        await retire(agent, seconds)

    def list_answers(self) -> list[tuple[str, str, Message | None]]:
        sent = [one.kwargs for one in self.connection.send.call_args_list if one.kwargs["type"] != "progress"]
        return [(one["task"], one["type"], (one.get("ext") or {}).get(REFUSAL_MARK)) for one in sent]

    async def _drain(self) -> None:
        self.connection.workload.draining.set()

    async def _work(self, _: Task) -> str:
        if self._error is not None:
            raise self._error
        await asyncio.sleep(10)
        return "done"


@with_fake_clock
async def test_a_retiring_replica_withdraws_all_but_its_proof_and_finishes_its_queue() -> None:
    worker = Worker()
    worker.connection.capabilities = [{"capability": "count"}, {"capability": PROOF_CAPABILITY}]
    worker.award("a")
    worker.award("b")

    await worker.retire(60)
    worker.connection.withdraw.assert_awaited_once_with("count")
    assert worker.list_answers() == [("a", "result", None), ("b", "result", None)]
    assert (time.monotonic(), worker.overflow.stops_at) == (20, 60)


@with_fake_clock
async def test_the_limit_for_queued_work_does_not_depend_on_the_date() -> None:
    worker = Worker()
    with patch.object(time, "time", return_value=1_800_000_000):
        await worker.retire(60)
    assert worker.overflow.stops_at == 60


@with_fake_clock
async def test_at_its_limit_it_declines_the_tasks_that_cannot_have_begun() -> None:
    worker = Worker()
    worker.award("running")
    worker.award("queued")
    worker.award("resumed", delivery={"redelivered": True})

    await worker.retire(5)
    assert worker.list_answers() == [("queued", "decline", {"kind": "stopping"})]

    await asyncio.sleep(60)
    assert worker.list_answers()[1:] == [("running", "result", None), ("resumed", "result", None)]


@pytest.mark.parametrize(("is_retiring", "ends_at"), [(True, 7), (False, 6)])
@with_fake_clock
async def test_only_a_retiring_replica_waits_two_seconds_for_further_tasks(is_retiring: bool, ends_at: int) -> None:
    worker = Worker(error=ValueError("no input"))
    worker.tasks.is_retiring = is_retiring
    await asyncio.sleep(5)
    worker.award("a")

    await asyncio.sleep(1)
    await worker.tasks.finish()
    assert time.monotonic() == ends_at


@pytest.mark.parametrize(
    ("is_typed", "fields", "running_count"),
    [
        (True, {"ext": {MOVABLE_MARK: "any"}}, 2),
        (False, {"ext": {MOVABLE_MARK: "any"}}, 1),
        (True, {}, 1),
        (True, {"ext": {MOVABLE_MARK: "any"}, "delivery": {"redelivered": True}}, 1),
    ],
)
@with_fake_clock
async def test_only_a_movable_task_of_a_typed_skill_skips_the_place_of_tasks(
    is_typed: bool, fields: Message, running_count: int
) -> None:
    worker = Worker(is_typed)
    worker.award("a", **fields)
    worker.award("b", **fields)

    await asyncio.sleep(11)
    assert len(worker.list_answers()) == running_count


@pytest.mark.parametrize(
    ("refusal", "type", "mark"),
    [
        (Refusal("moved", "it is busy", "other"), "decline", {"kind": "moved", "to": "other"}),
        (Refusal("overloaded", "it is busy"), "decline", {"kind": "overloaded"}),
        (Refusal("invalid", "it needs a number"), "failure", None),
    ],
)
@with_fake_clock
async def test_a_task_is_declined_if_another_replica_may_take_it(
    refusal: Refusal, type: str, mark: Message | None
) -> None:
    worker = Worker(error=refusal)
    worker.award("a")

    await asyncio.sleep(1)
    assert worker.list_answers() == [("a", type, mark)]
    assert not worker.tasks.is_working()
