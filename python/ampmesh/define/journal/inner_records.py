"""What a step stores while it is under way, as in client/define/journal/inner-records.ts."""

from typing import Any

from ..keyed.texts import derive_id, to_text
from ..scope import Scope, peek_scope
from .journal import Journal, Step
from .step_records import start_of_inner_ids

# The id of a record has at most 36 characters.
HASH_LENGTH = 22


class InnerRecords:
    def __init__(self, journal: Journal, step: Step) -> None:
        self.journal = journal
        self.step = step
        self.retry = journal.init.recorded.retried.get(step.id, 0)
        """The number of the `queue retry` that repeats the step, or 0."""

    async def read(self, *name: str | int) -> Any:
        """What an earlier attempt has written under this name, or `None`."""
        text = self.journal.records.get(self._id_of(name))
        return None if text is None else await self.journal.read(text)

    async def write(self, value: Any, *name: str | int) -> None:
        """Returns when the keepers have the value. A name keeps its first value."""
        self.journal.writer.add_inner(self._id_of(name), to_text("A record", value))
        await self.journal.writer.flush()

    def _id_of(self, name: tuple[str | int, ...]) -> str:
        return start_of_inner_ids(self.step.id) + derive_id(self.step.id, *name).replace("-", "")[-HASH_LENGTH:]


def open_inner_records(journal: Journal | None = None) -> InnerRecords | None:
    """Those of the step that records the running method of the agent. Outside a durable run there are none."""
    scope = peek_scope() or Scope()
    journal = journal or scope.within
    return InnerRecords(journal, scope.step) if journal and scope.step else None
