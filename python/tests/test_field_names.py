"""The names of an output's fields mean nothing to the library, on any path that a result can take."""

import json
import random
from collections.abc import Iterator
from typing import Any

import pytest
from pydantic import RootModel

from ampmesh import Agent, Skill, State
from ampmesh.testing import Mesh

pytestmark = pytest.mark.mesh(nodes=2, seed=1)

NAMES = [
    *["next", "then", "__next__", "__aiter__", "__class__", "model_dump", "root", "keys", "__proto__", "toJSON"],
    *["value", "types", "blob", "error", "items", "name", "data", "done", "type", "files", "question", "text"],
    *["amp/call", "amp/tool", "amp/long", ""],
]
rng = random.Random(1)
OUTPUTS: list[dict[str, Any]] = [
    *({name: "x"} for name in NAMES),
    dict.fromkeys(NAMES),
    *({name: rng.choice([1, [], {"next": None}, True]) for name in rng.sample(NAMES, 3)} for _ in range(10)),
]


class Fields(RootModel[dict[str, Any]]):
    pass


echo = Skill("echo", "Returns its JSON text as a value", output=Fields)
stateful = Skill("stateful", "Returns its JSON text as a value, for a key", output=Fields, state=State("nothing", {}))
once = Skill("once", "Streams its JSON text", output=Fields, stream=True)


async def send(user: Agent, path: str, text: str) -> Any:
    if path == "part":
        return (await user.form_coalition("Repeat", {"only": echo.with_input(text)})).results["only"]
    if path == "key":
        return await user.call(stateful, text, key="one")
    if path.startswith("stream"):
        return [item async for item in user.stream(once, text, durable=path.endswith("mail"))][0]
    return await user.call(echo, text, durable=path == "mail")


@pytest.mark.parametrize("path", ["call", "mail", "key", "stream", "stream by mail", "part"])
async def test_outputs_with_any_field_names_arrive_equal(mesh: Mesh, path: str) -> None:
    def stream(text: str) -> Iterator[Fields]:
        yield Fields.model_validate_json(text)

    desk = Agent("desk")
    desk.skill(echo)(lambda text: Fields.model_validate_json(text))
    desk.skill(stateful)(lambda text: Fields.model_validate_json(text))
    desk.skill(once)(stream)
    await mesh.start(desk)

    for output in OUTPUTS:
        assert (await send(mesh.user, path, json.dumps(output))).root == output
