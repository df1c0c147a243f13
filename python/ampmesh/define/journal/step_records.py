"""Reads and writes the records of a call's steps. protocol/calls/step-notes.ts describes their notes."""

import asyncio
import json
import math
import re
from collections import Counter, defaultdict
from typing import Any

from ...calls.values import encode, to_json
from ...protocol.wire import Message, log, mask_secrets, now_ms
from ...queue.queues import Attempt
from ..keyed.texts import derive_id, warn_once, without_none, write_text

RECORDS_MAX = 20_000
# Inner records, such as finished parts, count separately. The keepers delete them when their step has succeeded.
INNER_RECORDS_MAX = 20_000
NOTE_CHARS_MAX = 300
# A message has 256 KiB, and its last record can take 180 KiB with escapes.
BATCH_CHARS_MAX = 64 * 1024
BATCH_MAX = 500
UNDO_WANTED = "undo"
UNDO_BEGUN = "halted"
UNDO_ENDED = "undone"
NOTE_START = re.compile(r'\{(?:"amp/single-use":"[^"]*",)?"about":')
HARMLESS_KINDS = re.compile(
    r"llm|sleep|approval|decide|find|discover|broadcast|search|(sources|documents)\..+"
    r"|(graph|memory|traces)\.(get|query|path|sense)"
)


def may_have_effect(note: Message) -> bool:
    """Whether it matters outside the call how often this step runs. The steps inside it have their own notes."""
    if note["kind"] == "fetch":
        return not note["name"].startswith(("GET ", "HEAD "))
    return not note.get("isRead") and not HARMLESS_KINDS.fullmatch(note["kind"])


class RecordedSteps:
    """A step's id is a hash of its name, its input and the number of equal steps before it."""

    def __init__(self, texts: dict[str, str]) -> None:
        self.texts = texts
        self.notes: dict[str, Message] = {}
        """By the id of a step: the note of its outcome, or else of its start."""
        self.retried: dict[str, int] = {}
        """The steps that a retry repeats because they had failed, with the number of that retry."""
        self.retries: list[list[int]] = json.loads(texts["retries"])["value"] if "retries" in texts else []
        self.released_up_to: int = json.loads(texts["released"])["value"] if "released" in texts else 0
        """The steps up to this `order` no longer stop the call."""
        self.expected: dict[str | None, dict[str, Message]] = defaultdict(dict)
        """By their parent: the steps that the code must take again."""
        self.last_order = 0
        self._undone: set[str] = set()
        self._by_match: dict[str, str] = {}
        self._counts: Counter[str] = Counter()

        for id, text in texts.items():
            if found := NOTE_START.match(text):
                self._index(id, json.JSONDecoder().raw_decode(text, found.end())[0])
        for id, note in sorted(self.notes.items(), key=lambda entry: entry[1]["order"]):
            if not any(first <= note["order"] <= last for first, last in self.retries):
                self.expected[note.get("parent")][id] = note

    def may_have_acted(self, id: str) -> bool:
        """Whether this recorded step, or one inside it, may have had an effect."""
        return may_have_effect(self.notes[id]) or any(map(self.may_have_acted, self.expected.get(id, ())))

    def identify(self, scope: str, name: str, input: Any) -> tuple[str, str]:
        """The step's id, and a second hash that ignores the order of keys."""
        payload = encode(f"The input of {name}", input)
        first = derive_id(scope, name, write_text(f"The input of {name}", payload))
        canonical = {"value": _sort_keys(payload["value"])}
        if "types" in payload:
            canonical["types"] = sorted(payload["types"], key=to_json)

        match = self._take_next_id("match", derive_id(scope, name, to_json(canonical)))
        if match in self._by_match:
            return self._by_match[match], match

        while True:
            id = self._take_next_id("id", first)
            # Another system would ignore the idempotency key of a step that was undone.
            while id in self._undone:
                id = derive_id(id, "again")
            if id not in self.notes:
                return id, match

    def _take_next_id(self, kind: str, hash: str) -> str:
        """Returns `hash` the first time, and another id derived from it at each further call."""
        count = self._counts[kind + hash]
        self._counts[kind + hash] += 1
        return derive_id(hash, count) if count else hash

    def _index(self, record: str, note: Message) -> None:
        *past, own = record.split(".")
        id = note.get("begins", own)
        self.last_order = max(self.last_order, note["order"])
        if past[:1] == ["undone"]:
            self._undone.add(id)
        if past[:1] == ["failed"]:
            self.retried[id] = max(int(past[1]), self.retried.get(id, 0))
        if past or note["kind"] == "warning":
            return

        if "begins" not in note or id not in self.notes:
            self.notes[id] = note
        self._by_match[str(note.get("match", id))] = id


class RecordWriter:
    def __init__(self, attempt: Attempt, recorded: RecordedSteps, skill: str, version: str | None) -> None:
        self.is_durable = True
        """False once a step could not be recorded. The call then keeps its worker while it waits."""
        self._attempt = attempt
        self._connection = attempt.queue._connection
        self._recorded = recorded
        self._skill = skill
        self._version = version
        self._inner_counts = Counter(id.partition(":")[0] + ":" for id in recorded.texts if ":" in id)
        """By the start of their ids: the inner records of the steps that have not succeeded."""
        self._inner_total = self._inner_counts.total()
        self._count = len(recorded.texts) - self._inner_total
        self._warnings: set[str] = set()
        self._deferred: list[tuple[str, str]] = []
        self._lock = asyncio.Lock()

    def add(self, id: str, text: str = "{}", note: Message | None = None) -> int:
        """Adds a record for the next `flush` to send. Returns the record's `order`."""
        self._recorded.last_order += 1
        order = self._recorded.last_order
        if note is not None:
            texts = {name: shorten(note[name]) for name in ("name", "error", "summary") if note.get(name)}
            about = {**note, **texts, "order": order, "at": now_ms(), "by": self._connection.name}
            rest = "}" if text == "{}" else f",{text[1:]}"
            text = '{"about":' + to_json(without_none({**about, "version": self._version})) + rest

        self._count += 1
        if self._count > RECORDS_MAX:
            self.stop(f"a call has at most {RECORDS_MAX} records")
        if self.is_durable:
            self._deferred.append((id, text))
        return order

    def add_inner(self, id: str, text: str) -> None:
        """Like `add`, for an inner record. These never take the room of steps."""
        if self._inner_total >= INNER_RECORDS_MAX:
            limit = f"keeps at most {INNER_RECORDS_MAX} parts of open or failed coalitions"
            self.warn(f"{limit}, so further ones repeat after a crash")
        elif self.is_durable:
            self._inner_counts[id.partition(":")[0] + ":"] += 1
            self._inner_total += 1
            self._deferred.append((id, text))

    def end_inner(self, step: str) -> bool:
        """Call this when a step has succeeded.

        Returns whether the step has inner records, which the keepers then delete.
        """
        count = self._inner_counts.pop(start_of_inner_ids(step), 0)
        self._inner_total -= count
        return count > 0

    def warn(self, text: str) -> None:
        """Writes a line to the agent's log and the call's history, once for each call."""
        call = self._attempt.id
        if (id := derive_id(call, "warning", text)) not in self._recorded.texts and id not in self._warnings:
            self._warnings.add(id)
            key = self._attempt.claimed["key"]
            log.warning('The call of %s for "%s" %s. See "ampmesh why %s".', self._skill, key, text, call)
            self.add(id, note={"kind": "warning", "name": text})

    async def flush(self) -> None:
        """A request may carry the records of other steps, so a cancellation does not end it."""
        if self._deferred or self._lock.locked():
            await asyncio.shield(self._send_deferred())
        if self._attempt.refused is not None:
            raise asyncio.CancelledError

    def stop(self, why: str) -> None:
        self.is_durable = False
        warn_once(f"Steps of {self._connection.name} are not recorded, and may repeat after a crash: {why}.")

    async def _send_deferred(self) -> None:
        async with self._lock:
            while self._deferred and self.is_durable:
                terms = {"tasks": await self._take_batch()}
                self._attempt.heed((await self._attempt.queue._call("record", terms, seconds=math.inf))[-1])

    async def _take_batch(self) -> list[Message]:
        batch: list[Message] = []
        length = 0
        while self._deferred and length < BATCH_CHARS_MAX and len(batch) < BATCH_MAX:
            id, text = self._deferred.pop(0)
            batch.append({**self._attempt.fenced, "step": id, **await self._attempt.queue._pack(text)})
            length += len(json.dumps(batch[-1]))
        return batch


def start_of_inner_ids(step: str) -> str:
    return f"{step[-12:]}:"


def shorten(given: str, length_max: int = NOTE_CHARS_MAX) -> str:
    text = mask_secrets(given)
    return (f"{text[:length_max]}…" if len(text) > length_max else text).encode(errors="replace").decode()


def _sort_keys(value: Any) -> Any:
    if isinstance(value, dict):
        return {key: _sort_keys(value[key]) for key in sorted(value)}
    return [_sort_keys(item) for item in value] if isinstance(value, list) else value
