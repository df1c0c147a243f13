"""Generated values, also of numpy and pandas, arrive equal or are refused with their field's name."""

import json
import math
import os
import random
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from datetime import datetime, timezone
from decimal import Decimal
from typing import Annotated, Any

import numpy as np
import pandas as pd
import pytest
from pydantic import BaseModel, PlainSerializer, PlainValidator

from ampmesh import Agent, AmpError, Skill
from ampmesh.define.models import dump
from ampmesh.testing import Mesh


class Box(BaseModel):
    cargo: Any


@dataclass
class Pair:
    left: Any


echo = Skill("echo", "Returns its input", input=Box, output=Box, read_only=True)

# Each has the value that must arrive.
PLAIN: list[tuple[Any, Any]] = [
    *[(one, one) for one in (None, True, -7, 2**62 + 1, 0.1, "False", "Łódź")],
    (np.False_, False),
    (np.True_, True),
    (np.int8(-3), -3),
    (np.uint64(2**64 - 1), 2**64 - 1),
    (np.float32(0.5), 0.5),
    (np.float64(0.1), 0.1),
    (np.str_("3"), "3"),
    (pd.Series([1, 2]).sum(), 3),
]
# These may be refused.
OTHERS: list[Any] = [
    *(math.nan, -math.inf, np.float32("nan"), b"\xff\x00", b"text", {1: "one"}, {3}, Decimal("1.10"), 1j, object()),
    *(np.arange(2000), np.array([1]), np.array([]), np.eye(2), np.complex64(1j), np.longdouble(1) / 3),
    *(np.datetime64("2026-10-05"), np.timedelta64(5, "ns"), datetime(2026, 10, 5, tzinfo=timezone.utc)),
    *(pd.DataFrame({"n": range(100)}), pd.Series([0.5, None]), pd.NA, pd.NaT, pd.Timestamp(1)),
    *(Box(cargo=np.arange(2000)), Pair(np.arange(2000))),
]


def nest(rng: random.Random, sent: Any, wanted: Any) -> tuple[Any, Any]:
    for _ in range(rng.randrange(4)):
        other, plain = rng.choice(PLAIN)
        if rng.random() < 0.5:
            sent, wanted = {"a": sent, "b": other}, {"a": wanted, "b": plain}
        else:
            sent, wanted = rng.choice([list, tuple])([other, sent]), [plain, wanted]
    return sent, wanted


def describe(value: Any) -> Any:
    """Unlike `==`, it tells 1 from True, and takes NaN for equal."""
    if isinstance(value, dict):
        return {repr(key): describe(field) for key, field in value.items()}
    if isinstance(value, list):
        return [describe(item) for item in value]
    return "nan" if isinstance(value, np.floating) and np.isnan(value) else repr(value)


async def open_ways(mesh: Mesh) -> dict[str, Callable[[Any], Awaitable[Any]]]:
    worker = Agent("worker")
    worker.skill(echo)(lambda box: box)
    worker.serves("echoes")(lambda task: task.value)
    await mesh.start(worker)

    async def by_call(value: Any) -> Any:
        return (await mesh.user.call(echo, Box(cargo=value))).cargo

    async def by_dict(value: Any) -> Any:
        return (await mesh.user.call(echo, {"cargo": value})).cargo

    async def by_coalition(value: Any) -> Any:
        formed = await mesh.user.form_coalition("Echo", {"one": echo.with_input(Box(cargo=value))})
        return formed.results["one"].cargo

    async def by_queue(value: Any) -> Any:
        queue = mesh.user.queue("echoes")
        return (await queue.result(await queue.add({"cargo": value})))["cargo"]

    return {"call": by_call, "dict": by_dict, "coalition": by_coalition, "queue": by_queue}


@pytest.mark.parametrize("way", ["call", "dict", "coalition", "queue"])
async def test_no_value_arrives_changed(mesh: Mesh, way: str) -> None:
    send = (await open_ways(mesh))[way]
    rng = random.Random(int(os.environ.get("AMPMESH_TEST_SEED", "1")))

    for leaf in PLAIN * 2:
        sent, wanted = nest(rng, *leaf)
        assert describe(await send(sent)) == describe(wanted)

    for other in OTHERS * 3:
        # A queue turns keys into text, with a warning, as docs/reference/python.md says.
        has_text_keys = way == "queue" and isinstance(other, dict)
        sent, wanted = nest(rng, other, {str(key): one for key, one in other.items()} if has_text_keys else other)
        try:
            assert describe(await send(sent)) == describe(wanted)
        except AmpError as error:
            assert (error.code, "cargo" in str(error)) == ("AMP-1005", True), sent

    with pytest.raises(AmpError, match=r"cargo\.rows: .*\.tolist\(\)"):
        await send({"rows": np.arange(3)})


def test_a_field_of_arrays_needs_its_own_conversion() -> None:
    class Bare(BaseModel, arbitrary_types_allowed=True):
        rows: list[np.ndarray] | None

    class Converted(BaseModel):
        rows: Annotated[np.ndarray, PlainValidator(lambda rows: np.array(rows)), PlainSerializer(np.ndarray.tolist)]

    with pytest.raises(AmpError, match=r"Bare\.rows .*\.tolist\(\)"):
        Skill("bare", "Takes arrays", input=Bare)
    assert dump("It", Converted, Converted(rows=np.arange(3)), True) == {"rows": [0, 1, 2]}


def test_a_topic_takes_scalars() -> None:
    assert json.dumps(dump("It", Box, Box(cargo=[np.False_, np.int64(3)]))) == '{"cargo": [false, 3]}'
