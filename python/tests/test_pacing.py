"""The cases of `client/calls/pacing.test.ts`, and the quick path of plain models."""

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
from ampmesh.calls.stream_window import StreamWindow
from ampmesh.calls.values import encode
from ampmesh.connection.inline_budget import InlineBudget, Passage
from ampmesh.define import models

CASES = json.loads(Path(__file__).with_name("pacing.json").read_text())


@pytest.mark.parametrize("name", CASES["budget"])
def test_the_budget_of_long_messages(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    budget = InlineBudget()
    passages: list[Passage] = []
    for step in CASES["budget"][name]:
        monkeypatch.setattr(time, "monotonic", lambda at=step["at"]: at / 1000)
        if "send" in step:
            passages.append(budget.admit(step["send"]))
            assert passages[-1].is_paced == step["isPaced"]
        else:
            budget.note_arrival(passages[step["arrive"]])


@pytest.mark.parametrize("name", CASES["window"])
def test_the_window_of_a_stream(name: str) -> None:
    case, window = CASES["window"][name], StreamWindow(16)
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
