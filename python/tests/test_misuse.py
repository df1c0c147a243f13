"""Wrong arguments and settings are refused before anything is sent."""

import math
from unittest.mock import Mock

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh import Skill
from ampmesh.define.auction.coalition import form_coalition
from ampmesh.graph.graph import Graph
from ampmesh.protocol.environment import list_graph_features
from ampmesh.protocol.wire import Message


@pytest.mark.parametrize(
    "wrong",
    [
        *({"attempts": one} for one in (0, 1.5, True)),
        {"on_part": "print"},
        {"check": True},
        {"check": bool, "prefer": "speed"},
        {"budget": {"calls": 0}},
    ],
)
@with_fake_clock
async def test_a_coalition_refuses_a_wrong_option(wrong: Message) -> None:
    defaults = dict.fromkeys(["seconds", "budget", "attempts", "on_part", "check", "prefer"])
    with raises_code("AMP-1502"):
        await form_coalition(Mock(connection=make_connection()), "A guide", {"text": "Draft it"}, **defaults | wrong)


@pytest.mark.parametrize(
    "wrong",
    [{"subject": "s" * 257}, {"predicate": "p" * 129}, {"predicate": ""}, {"expires_in": 0}, {"expires_in": math.inf}],
)
@with_fake_clock
async def test_a_report_beyond_a_limit_is_refused(wrong: Message) -> None:
    graph = Graph(make_connection("beliefs"))
    longest = {"subject": "s" * 256, "predicate": "p" * 128}
    assert await graph.get(**longest) is None
    with raises_code("AMP-1502"):
        await graph.set(value=1, **longest | wrong)


def test_the_description_of_a_skill_has_at_most_500_characters() -> None:
    Skill("draft", "a" * 500)
    with raises_code("AMP-1502"):
        Skill("draft", "a" * 501)


def test_only_a_named_environment_can_have_its_own_graph(monkeypatch: pytest.MonkeyPatch) -> None:
    def read(environment: str, graph: str) -> list[str]:
        monkeypatch.setenv("AMPMESH_ENVIRONMENT", environment)
        monkeypatch.setenv("AMPMESH_GRAPH", graph)
        return list_graph_features()

    assert [read("staging", graph) for graph in ("own", "common", "")] == [["own-graph"], [], ["any-graph"]]
    for wrong in [("default", "own"), ("staging", "mine")]:
        with raises_code("AMP-1502"):
            read(*wrong)
