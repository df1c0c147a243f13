"""Special values, recorded results, the errors of providers, and introspection of the exports."""

import asyncio
import inspect
import json
import math
import pickle
import typing
from typing import Any

import pytest
from pydantic import BaseModel, Field, TypeAdapter

import ampmesh
from ampmesh import Agent, AmpError, Belief, Offer, Skill, State
from ampmesh.connection.http_post import Response
from ampmesh.define.llm.meter import Bill
from ampmesh.define.llm.shared_llm import LlmRequest, call_shared_llm
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1)
EXPORTED_CLASSES = [one for name in ampmesh.__all__ if inspect.isclass(one := getattr(ampmesh, name))]


class Series(BaseModel):
    values: list[float]


class Aliased(BaseModel):
    values: list[float] = Field(alias="v")


class Counts(BaseModel):
    values: list[int | float]


async def echo(mesh: Mesh, value: BaseModel) -> Any:
    skill = Skill(type(value).__name__, "Returns its input", input=type(value), output=type(value))
    worker = Agent(f"echo-{skill.name.lower()}")
    worker.skill(skill)(lambda given: given)
    await mesh.start(worker)
    return await mesh.user.call(skill, value)


async def test_long_lists_of_numbers_keep_their_special_values(mesh: Mesh) -> None:
    plain = [at / 7 for at in range(2000)]

    series = await echo(mesh, Series(values=[*plain, math.inf, 1e300, 5e-324, math.nan]))
    assert series.values[:-1] == [*plain, math.inf, 1e300, 5e-324]
    assert math.isnan(series.values[-1])

    assert (await echo(mesh, Counts(values=[*plain, 2**53 + 1]))).values == [*plain, 2**53 + 1]
    assert (await echo(mesh, Aliased(v=plain))).values == plain


async def test_the_graph_keeps_the_numbers_that_it_returned_unchanged(mesh: Mesh) -> None:
    values = [2**53 - 1, -(2**53) + 1, 2**53, 10**18, 1e18, 1e300, True, str(2**53 + 1), {"bytes": [10**16]}]
    for at, value in enumerate(values):
        await mesh.user.graph.set(f"disk {at}", "size", value)
        belief = await mesh.user.graph.get(f"disk {at}", "size")
        assert belief and belief.value == value


async def test_an_agent_keeps_its_own_members_count_and_sample(mesh: Mesh) -> None:
    class Sampler(Agent):
        def __init__(self) -> None:
            super().__init__("sampler")
            self.count = 0

        def sample(self, text: str) -> str:
            self.count += 1
            return text * self.count

    draw: Skill[str, str] = Skill("draw", "Draws a sample")
    sampler = Sampler()
    sampler.skill(draw)(sampler.sample)
    await mesh.start(sampler)

    assert [await mesh.user.call(draw, "a") for _ in range(2)] == ["a", "aa"]


async def test_a_resumed_run_gets_its_recorded_results_with_their_classes(mesh: Mesh) -> None:
    inspect_door: Skill[str, str] = Skill("inspect", "Inspects a door", state=State("visits"), replay="strict")
    guard = Agent("guard")

    @guard.skill(inspect_door)
    async def look(door: str) -> str:
        belief = await guard.graph.get(door, "state")
        [claim] = await guard.graph.query(subject=door)
        await guard.sleep(120)
        assert isinstance(belief, Belief) and isinstance(claim, ampmesh.Claim)
        return f"{belief.value} {claim.value}"

    await mesh.user.graph.set("door", "state", "open")
    await mesh.start(guard)
    assert await mesh.user.call(inspect_door, "door", key="a", timeout=300) == "open open"


async def test_a_budget_for_one_bid_and_ten_parts_with_equal_inputs_suffices(mesh: Mesh) -> None:
    draft: Skill[str, str] = Skill("draft", "Drafts a slogan", bids_see_input=True)
    writer = Agent("writer", at_once=16)
    mesh.llm = lambda _: "0.9"

    @writer.skill(draft)
    async def write(text: str) -> str:
        return await writer.llm(text)

    @writer.on_bid
    async def bid(_: object) -> float:
        return float(await writer.llm("How well can you do this?"))

    await mesh.start(writer)
    parts = {str(at): draft.with_input("Tea") for at in range(10)}
    assert len((await mesh.user.form_coalition("Sample", parts, budget={"calls": 11})).results) == 10


def test_the_functions_and_methods_of_the_exports_have_their_source() -> None:
    for one in (ampmesh.start_mesh, Agent.call, Skill.with_input):
        assert f"def {one.__name__}" in inspect.getsource(one)


@pytest.mark.xfail(reason="`inspect` looks for a class in the file of its `__module__`, which is `ampmesh`.")
def test_the_exported_classes_have_their_source() -> None:
    for one in EXPORTED_CLASSES:
        if one.__name__ not in ("Claim", "Content"):
            assert f"class {one.__name__}" in inspect.getsource(one)


def test_the_exports_work_in_annotations() -> None:
    for one in EXPORTED_CLASSES:
        typing.get_type_hints(one)

    assert "rivals" in TypeAdapter(Belief).json_schema()["properties"]


def test_a_pickle_that_names_an_inner_module_loads() -> None:
    stored = b"campmesh.work.offers\nOffer\n(Vtea\nF0.5\ntR."

    assert pickle.loads(stored) == Offer("tea", 0.5)


def test_assigning_a_handler_is_an_error() -> None:
    with pytest.raises(AmpError):
        Agent("careless").on_start = lambda: None


class RefusingNode:
    def __init__(self, status: int, error: dict[str, str]) -> None:
        self._response = Response(status, {"retry-after": "7"}, json.dumps({"error": error}).encode())
        self.node = self
        self.name = "writer"

    def fetch(self, *_: str) -> str:
        return json.dumps([{"name": "small"}])

    async def post(self, *_: object) -> Response:
        return self._response

    def ask(self) -> AmpError:
        with pytest.raises(AmpError) as raised:
            asyncio.run(call_shared_llm(self, LlmRequest("Where?", None, None), Bill("default")))
        return raised.value


def test_a_rate_limit_of_a_provider_names_its_reason_and_its_wait() -> None:
    error = RefusingNode(429, {"message": "Slow down"}).ask()

    assert "Slow down" in str(error)
    assert error.facts["retryAfterMs"] == 7000


@pytest.mark.parametrize(("status", "code"), [(403, "AMP-1212"), (404, "AMP-2201"), (429, "AMP-2203")])
def test_a_refusal_of_the_node_itself_keeps_its_code(status: int, code: str) -> None:
    assert RefusingNode(status, {"message": f"{code} The node refuses.", "code": code}).ask().code == code
