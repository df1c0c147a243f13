"""The wait for a place, during which a call or a task may move to an idle replica."""

import math
import time
from collections.abc import Callable
from functools import partial
from typing import Any

from ..calls.limiter import Limiter, Refusal
from ..calls.outgoing import OutgoingCalls
from ..calls.overflow import MovableWork, Overflow, OverflowInit
from ..calls.place_claim import Claim
from ..connection.connection import Connection
from ..connection.instances import is_retiring, list_other_instances
from ..protocol.moves import TASKS_NAME, VACANCY_GUARANTEE
from .directory import list_known_replicas
from .models import find_mismatch, json_schema
from .typed import Skill

# A stopping worker starts work only if it has this many times the usual duration left.
STOP_MARGIN = 2


class SkillOverflow:
    """`skill` names the work at the limiter. It is `None` for the tasks of untyped handlers."""

    def __init__(self, outgoing: OutgoingCalls, init: OverflowInit, limiter: Limiter, skill: str | None) -> None:
        self.name = init.name
        self.stops_at = math.inf
        """By `time.monotonic`: when a stop cancels the running work."""
        self._limiter = limiter
        self._skill = skill
        self._overflow = Overflow(outgoing, init)
        self.vacancies = self._overflow.vacancies
        limiter.watchers.append(self.vacancies)

    async def await_place(
        self, work: MovableWork | None, ends_at: float, queue_max: float, origins: tuple[str | None, ...] = ()
    ) -> Claim:
        """Raises `Refusal` if the work has moved, or would end too late. Without `work`, it stays."""
        claim = Claim(skill=self._skill, origins=origins, on_queued=None if work is None else partial(self._add, work))
        await self._limiter.reserve(claim, ends_at, queue_max)

        # Work that the stop might cut off does not begin, if another replica stays.
        is_at_risk = time.monotonic() + STOP_MARGIN * self._limiter.usual_seconds_of(self._skill) > self.stops_at
        if work is not None and is_at_risk and (successor := self._overflow.find_successor(work)):
            self._limiter.release(claim)
            raise _refuse_as_moved(successor)
        return claim

    def _add(self, work: MovableWork, refuse: Callable[[Refusal], None]) -> Callable[[], None]:
        return self._overflow.add(work, lambda to: refuse(_refuse_as_moved(to)))


def open_skill_overflow(outgoing: OutgoingCalls, skill: Skill[Any, Any], terms: str, limiter: Limiter) -> SkillOverflow:
    connection = outgoing.connection
    init = OverflowInit(
        skill.name,
        terms,
        describe=partial(limiter.describe_for, skill.name),
        list_replicas=partial(_list_replicas, connection, skill),
        is_failing=partial(connection.workload.is_failing, skill.name),
        is_retiring=lambda: all(capability["capability"] != skill.name for capability in connection.capabilities),
    )
    return SkillOverflow(outgoing, init, limiter, skill.name)


def open_task_overflow(outgoing: OutgoingCalls, limiter: Limiter) -> SkillOverflow:
    """A task names no skill, so it moves only between the instances of one agent."""
    connection = outgoing.connection

    async def list_replicas() -> dict[str, bool]:
        return dict.fromkeys(await list_other_instances(connection), True)

    init = OverflowInit(
        TASKS_NAME,
        None,
        describe=partial(limiter.describe_for, None),
        list_replicas=list_replicas,
        is_failing=partial(connection.workload.is_failing, "tasks"),
        is_retiring=partial(is_retiring, connection),
    )
    return SkillOverflow(outgoing, init, limiter, None)


async def _list_replicas(connection: Connection, skill: Skill[Any, Any]) -> dict[str, bool]:
    known = await list_known_replicas(connection, skill, False)
    instances = await list_other_instances(connection) if any("identity" in replica.listed for replica in known) else []
    output = json_schema(skill.output)

    return {
        replica.did: replica.did in instances
        for replica in known
        if not replica.is_suspect
        and VACANCY_GUARANTEE in replica.record.get("guarantees", [])
        and find_mismatch(output, replica.record.get("output", {})) is None
    }


def _refuse_as_moved(to: str) -> Refusal:
    return Refusal("moved", "another replica can start it sooner", to)
