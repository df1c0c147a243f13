"""Admits the LLM calls of an agent under its own budget, as client/models/own-budget.ts does."""

import asyncio
from collections import Counter
from collections.abc import Callable
from dataclasses import dataclass

from ...connection.connection import Connection
from ...protocol.grants import SIZE_KINDS, Amounts, is_cut, narrow_grant
from ...protocol.tally import Tally
from ...protocol.wire import AmpError, Message, new_id, now_ms, remember
from ...queue.queues import Queue
from ...thinking.thinking import Thought
from ..directory import list_agents
from ..keyed.texts import warn_once, without_none
from .usage_log import day_of

# No event tells that another replica's call has ended.
HELD_SECONDS = 0.2
DAY_MS = 86_400_000


@dataclass(frozen=True)
class AdmittedCall:
    grant: Amounts | None
    """The grant for the node that serves the call."""
    settle: Callable[[Amounts], None]
    fall_short: Callable[[], AmpError | None]
    """Call this if the grant did not cover the call.

    Returns that budget's error, unless the grant was all that the call wanted.
    """


class OwnBudget:
    def __init__(
        self, connection: Connection, limits: Amounts, per: str, read_spent: Callable[[str], Counter[str]]
    ) -> None:
        self.limits_size = any(kind in limits for kind in SIZE_KINDS)
        self._connection = connection
        self._limits = limits
        self._per = per
        self._read_spent = read_spent
        self._is_lasting = per in ("day", "ever")
        self._tallies: dict[str, Tally] = {}
        self._is_replica: bool | None = None

    def name_period(self, job: str) -> str:
        """A UTC day, "ever", or the job."""
        return {"day": day_of(now_ms()), "ever": "ever"}.get(self._per, job)

    async def admit(self, job: str, demand: Amounts | None, thought: Thought) -> AdmittedCall:
        """Asks this budget first, and then the requester's. Raises AMP-2102 if either is used up."""
        own, settle = await self._hold(job, demand, thought) if self._limits else (None, lambda _: None)
        try:
            given = await thought.admit(demand and {**demand, **(own or {})})
        except BaseException:
            settle({})
            raise
        grant = narrow_grant(given or {}, own or {}) or None

        def fall_short() -> AmpError | None:
            if demand is None or grant is None or not is_cut(demand, grant):
                return None
            return self._refuse("does not cover this call") if own and not is_cut(own, grant) else thought.fall_short()

        return AdmittedCall(grant, settle, fall_short)

    async def _hold(
        self, job: str, demand: Amounts | None, thought: Thought
    ) -> tuple[Amounts | None, Callable[[Amounts], None]]:
        id = new_id()
        period = self.name_period(job)
        if period not in self._tallies:
            remember(self._tallies, period, Tally(self._read_spent(period) if self._is_lasting else Counter()))
        tally = self._tallies[period]
        wants = narrow_grant(demand, {}) if demand and self.limits_size else None
        request = without_none({"id": id, "period": period, "limit": self._limits, "wants": wants})

        is_announced = False
        while True:
            shared = await self._ask_keepers({**request, "known": dict(tally.spent)})
            answer = shared or tally.hold(id, self._limits, wants)
            if answer["state"] == "used-up":
                raise self._refuse(f"is used up ({answer['kind']}: {self._limits[answer['kind']]})")
            if answer["state"] == "open":
                break
            if not is_announced:
                is_announced = True
                await thought.report("alive")
            await asyncio.sleep(HELD_SECONDS)

        def settle(used: Amounts) -> None:
            if shared is None:
                return tally.settle(id, used)
            self._connection.spawn(self._keepers._call("spend", {"id": id, "period": period, "used": used}))

        return wants and answer["grant"], settle

    async def _ask_keepers(self, request: Message) -> Message | None:
        """Returns `None` if this process counts for itself."""
        connection = self._connection
        if self._is_lasting and self._is_replica is None:
            self._is_replica = any("identity" in agent for agent in await list_agents(connection, [connection.did]))
        if not self._is_replica:
            return None

        try:
            return (await self._keepers._call("spend", request))[0]
        except AmpError as error:
            # The keepers do not know this request.
            if error.code != "AMP-1005":
                raise
            warn_once(f"Until the keepers run 0.13.0, each replica of {connection.name} has the whole budget.")
            return None

    @property
    def _keepers(self) -> Queue:
        return Queue(self._connection, None)

    def _refuse(self, why: str) -> AmpError:
        period = "" if self._per == "ever" else f" for the {self._per}"
        what = f"The agent's budget{period} {why}."

        # A budget for each job stops only that job, so the input is at fault.
        cause: Message = {"fault": "account", "reason": what}
        if self._per == "day":
            cause["resetsAt"] = (now_ms() // DAY_MS + 1) * DAY_MS
        return AmpError("AMP-2102", what, {"cause": cause} if self._per in ("day", "ever") else {})
