"""The finished parts of a coalition. A durable run records each, as in client/define/auction/part-records.ts."""

from collections.abc import Callable, Iterable
from dataclasses import asdict, dataclass
from itertools import count
from typing import Any

from ...protocol.auction.machine import OpenPart
from ...protocol.wire import Message, new_id
from ...thinking.account import Account
from ..journal.inner_records import InnerRecords
from ..keyed.texts import derive_id, without_none

# Gets a part's key, its worker and its result, before that is parsed.
OnFinished = Callable[[str, str, Any], object]


@dataclass(frozen=True)
class KeyedAward:
    """The award of a part with a key."""

    number: int
    """Counts the part's winners, from 1."""
    winner: str
    """The winner's identity, or else its DID."""
    name: str
    version: str | None = None


class PartRecords:
    def __init__(self, records: InnerRecords | None, account: Account, on_finished: OnFinished | None) -> None:
        self.done: dict[str, Message] = {}
        """By part: the worker's `name`, and the output as `value`."""
        self.authors: dict[str, Message] = {}
        """By part: the `agent` behind its latest output, and the `version` of its code."""
        self.awards: dict[str, KeyedAward] = {}
        """By part with a key: its latest award."""
        self.refused: dict[str, list[Message]] = {}
        """By part: the results that the check has refused, the oldest first."""
        self.given_up: set[str] = set()
        """The parts that get no attempt after their last refusal."""
        self.unchecked: dict[str, Message] = {}
        """By part: a result that an earlier attempt has not finished checking, and that must not be made again."""
        self.price: float | None = None
        """The sum of the winners' prices, if any has named one."""
        self.is_resumed = False
        """An earlier attempt has started parts."""
        self.journal = records.journal if records else None
        self.retry = records.retry if records else 0
        """A `queue retry` keeps the finished parts, and gives the others new awards and the whole budget."""
        self._records = records
        self._account = account
        self._on_finished = on_finished or (lambda *_: None)
        self._has_begun = False

        # The steps that `on_part` takes depend on this one.
        if records is not None and on_finished is not None:
            records.journal.add_start(records.step)

    def id_of(self, key: str) -> str:
        """In a durable run, it is the same in each attempt."""
        return derive_id(self._records.step.id, "part", key) if self._records else new_id()

    async def load(self, keys: Iterable[str], is_checked: bool) -> None:
        """Reads what earlier attempts have recorded, and continues their bill."""
        if (records := self._records) is None:
            return
        self.is_resumed = self._has_begun = await records.read("begun", self.retry) is not None
        if self.is_resumed:
            self._account.resume({})

        for key in keys:
            if result := await records.read("result", key):
                if result["retry"] == self.retry:
                    self._note_sums(result)
                self.done[key] = {"name": result["name"], "value": result["value"]}
                self.authors[key] = result["author"]
                self._on_finished(key, result["name"], result["value"])
            elif is_checked:
                await self._load_checks(records, key)

            for number in count(1):
                if (award := await records.read("award", self.retry, key, number)) is None:
                    break
                self.awards[key] = KeyedAward(**award)

    async def _load_checks(self, records: InnerRecords, key: str) -> None:
        for number in count(1):
            if key in self.given_up or (record := await records.read("refusal", self.retry, key, number)) is None:
                break
            self._add_refusal(key, record["refusal"], record["isLast"])
            self._note_sums(record)

        if key not in self.given_up and (held := await records.read("unchecked", self.retry, key)):
            self.unchecked[key] = held
            self.authors[key] = held["author"]
            self._note_sums(held)

    def _note_sums(self, record: Message) -> None:
        self._account.resume(record["spent"])
        if record.get("price") is not None:
            self.price = max(record["price"], self.price or 0)

    @property
    def _sums(self) -> Message:
        return without_none({"spent": self._account.spent, "price": self.price})

    async def hold(self, part: OpenPart, name: str, value: Any) -> None:
        """Keeps a result while it is checked, so that a crash repeats only the check."""
        if self._records is not None and part.key not in self.unchecked:
            held = {"name": name, "value": value, "author": self.authors[part.key], **self._sums}
            await self._records.write(held, "unchecked", self.retry, part.key)

    async def refuse(self, part: OpenPart, refusal: Message, is_last: bool) -> None:
        number = self._add_refusal(part.key, refusal, is_last)
        if self._records is not None:
            record = {"refusal": refusal, "isLast": is_last, **self._sums}
            await self._records.write(record, "refusal", self.retry, part.key, number)

    def _add_refusal(self, key: str, refusal: Message, is_last: bool) -> int:
        """Returns the part's number of refusals."""
        self.refused[key] = [*self.refused.get(key, []), refusal]
        if is_last:
            self.given_up.add(key)
        return len(self.refused[key])

    async def begin(self) -> None:
        """Await it before a part starts."""
        if self._records is None:
            return
        if self._has_begun:
            return await self._records.journal.writer.flush()

        self._has_begun = True
        await self._records.write(True, "begun", self.retry)

    async def award(self, part: OpenPart, award: KeyedAward) -> None:
        self.awards[part.key] = award
        if self._records is not None:
            await self._records.write(asdict(award), "award", self.retry, part.key, award.number)

    async def finish(self, part: OpenPart, name: str, value: Any, must_repeat: bool = False) -> None:
        """A part that `must_repeat` is not recorded, so a later attempt runs it again."""
        if part.key in self.done:
            return
        self.done[part.key] = {"name": name, "value": value}

        if self._records is not None and not must_repeat:
            record = {**self.done[part.key], "author": self.authors[part.key], **self._sums, "retry": self.retry}
            await self._records.write(record, "result", part.key)
        self._on_finished(part.key, name, value)
