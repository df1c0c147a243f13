"""The cases of `client/calls/pacing.test.ts`, and the quick path of plain models."""

import asyncio
import json
import math
import time
from datetime import UTC, datetime
from enum import Enum
from pathlib import Path
from typing import Any

import pytest
from pydantic import BaseModel, Field, SecretStr, computed_field

from ampmesh import AmpError
from ampmesh.calls.stream_window import StreamAcks, StreamWindow
from ampmesh.calls.values import encode
from ampmesh.connection.inline_budget import InlineBudget
from ampmesh.define import models

CASES = json.loads(Path(__file__).with_name("pacing.json").read_text())


@pytest.mark.parametrize("name", CASES["budget"])
def test_the_budget_of_long_messages(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    async def pass_turns() -> None:
        for _ in range(3):
            await asyncio.sleep(0)

    async def replay() -> None:
        budget = InlineBudget()
        payloads: list[asyncio.Task[bool]] = []
        for step in CASES["budget"][name]:
            monkeypatch.setattr(time, "monotonic", lambda at=step["at"]: at / 1000)
            await pass_turns()
            if "arrived" in step:
                budget.note_arrivals(step["arrived"], step["room"], step.get("isSlow", False))
            left_seconds = step.get("leftMs", 60_000) / 1000
            payloads += [asyncio.create_task(budget.admit(size, left_seconds)) for size in step.get("send", [])]

            await pass_turns()
            assert "".join("bm"[task.result()] if task.done() else "?" for task in payloads) == step["decided"]

    asyncio.run(replay())


@pytest.mark.parametrize("name", CASES["acks"])
def test_the_acknowledgements_of_a_stream(name: str) -> None:
    case = CASES["acks"][name]
    reader = StreamAcks()
    sent = []
    waiting_counts = [waiting for count in case["arrived"] for waiting in reversed(range(count))]
    for index, waiting_count in enumerate(waiting_counts):
        reader.note_offered(index * case["itemMs"] / 1000)
        if reader.note_taken(waiting_count, (index + 1) * case["itemMs"] / 1000):
            sent.append(index + 1)
    assert sent == case["acks"]


@pytest.mark.parametrize("name", CASES["window"])
def test_the_window_of_a_stream(name: str) -> None:
    case = CASES["window"][name]
    window = StreamWindow(16, case.get("followsReader", False))
    for step in case["steps"]:
        for count in step.get("taken", []):
            window.note_taken(count, step["at"] / 1000)

        sent = 0
        while not window.is_full:
            window.note_sent(case["chars"], step["at"] / 1000)
            sent += 1
        assert sent == step["sent"]


class Colour(str, Enum):  # noqa: UP042 (programs define such enums too)
    RED = "red"


class Row(BaseModel):
    type: str = "row"
    note: str | None = None
    label: str = Field(default="", alias="Label")


class Table(BaseModel):
    numbers: list[float] = []
    rows: list[Row] = []
    cargo: Any = None
    at: datetime | None = None


class Raw(BaseModel):
    data: bytes


class Secret(BaseModel):
    key: SecretStr


class Computed(BaseModel):
    side: int

    @computed_field  # type: ignore[prop-decorator]
    @property
    def area(self) -> int:
        return self.side**2


class Lenient(BaseModel):
    cargo: Any

    def __eq__(self, other: object) -> bool:
        return True


MOMENT = datetime(2026, 1, 1, tzinfo=UTC)
CARGOES = [None, 1, 2**70, -0.0, math.inf, math.nan, "null", b"x", (1, 2), {1}, {1: 2}, MOMENT, Colour.RED, Row()]
VALUES = [
    *[Table(numbers=[0.5, one]) for one in (1, 1e308, math.inf, -math.inf, math.nan)],
    *[model(cargo=one) for model in (Table, Lenient) for one in CARGOES],
    Table(rows=[Row(), Row(note=None), Row(Label="Łódź"), Row(note="\ud800")], at=MOMENT),
    Table.model_construct(numbers=["3"]),
    Raw(data=b"text"),
    Secret(key=SecretStr("key")),
    Computed(side=2),
]


def send(value: BaseModel) -> str:
    try:
        return repr(encode("It", models.dump("It", type(value), value, is_for_call=True)))
    except AmpError as error:
        return str(error)


@pytest.mark.filterwarnings("ignore:Pydantic serializer warnings")
@pytest.mark.parametrize("at", range(len(VALUES)))
def test_pydantic_alone_sends_and_refuses_the_same(at: int, monkeypatch: pytest.MonkeyPatch) -> None:
    quickly = send(VALUES[at])
    monkeypatch.setattr(models, "_is_plain", lambda _: False)
    monkeypatch.setattr(models, "is_plain_json", lambda _: False)
    assert quickly == send(VALUES[at])


def test_a_plain_model_takes_no_step_for_each_element(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.delattr(models, "_find_difference")
    table = Table(numbers=[0.5] * 1000, rows=[Row(note="a")])
    assert models.parse("It", Table, models.dump("It", Table, table, is_for_call=True)) == table


@pytest.mark.parametrize("cargo", [*CARGOES[:-1], 1e16, 1.0, 5e-324, "\ud800", [{"a": [0.5, 1]}, None]], ids=ascii)
def test_pydantic_alone_receives_the_same(cargo: Any, monkeypatch: pytest.MonkeyPatch) -> None:
    def receive() -> str:
        try:
            return ascii(models.parse("It", Table, {"cargo": cargo}))
        except AmpError as error:
            return str(error)

    quickly = receive()
    monkeypatch.setattr(models, "is_plain_json", lambda _: False)
    assert quickly == receive()
