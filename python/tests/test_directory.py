"""How an agent finds others by name, by skill and by meaning."""

import asyncio
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh import Skill
from ampmesh.define.directory import Peer, find_by_meaning, list_agents, list_known_replicas, resolve
from ampmesh.protocol.wire import Message

DRAFT: Skill[str, str] = Skill("draft", "Drafts a text")


def make_agent(name: str, **fields: object) -> Message:
    return {"did": f"did:key:{name}", "name": name, "isOnline": True, "capabilities": ["draft"], **fields}


def make_hit(name: str, similarity: float = 0.9, **fields: object) -> Message:
    found = {"factors": {"similarity": similarity}, "record": {"text": "Drafts", "tags": []}}
    return {"agent": f"did:key:{name}", "capability": "draft", "score": similarity, **found, **fields}


def connect(hits: list[Message], agents: list[Message], via: str = "gossip") -> Mock:
    """Its node answers every search with `hits`."""
    found = {"items": [{"hits": hits}], "complete": True, "explain": {"via": via}}
    connection = make_connection("calls", "crowds")
    connection.directory = {}
    connection.request = AsyncMock(side_effect=lambda what, **_: found if what == "discover" else {"items": agents})
    return connection


@pytest.mark.parametrize(
    ("known", "knows_all", "found"),
    [
        pytest.param({"isHere": True}, False, "did:key:ada", id="one on this node needs no search"),
        pytest.param({"isHere": True, "isOnline": False}, False, "did:key:far", id="one that has left does"),
        pytest.param({}, False, "did:key:far", id="so does one on another node"),
        pytest.param({}, True, "did:key:ada", id="unless the node knows all agents"),
    ],
)
@with_fake_clock
async def test_a_name_is_looked_up_at_other_nodes(known: Message, knows_all: bool, found: str) -> None:
    connection = make_connection()
    connection.request.side_effect = [
        {"items": [make_agent("ada", **known)], "explain": {"knowsAll": knows_all}},
        {"items": [make_agent("ada", did="did:key:far")]},
    ]
    assert (await resolve(connection, "ada")).did == found


@with_fake_clock
async def test_a_name_that_two_agents_have_online_is_refused() -> None:
    twins = [make_agent("ada", isOnline=False), make_agent("ada", did="did:key:twin")]
    assert (await resolve(connect([], twins), "ada")).did == "did:key:twin"

    twins[0]["isOnline"] = True
    with raises_code("AMP-1502"):
        await resolve(connect([], twins), "ada")


@with_fake_clock
async def test_a_found_instance_that_has_left_gives_way_to_another() -> None:
    instances = [make_agent("old", identity="did:key:ada", isOnline=False), make_agent("new", identity="did:key:ada")]
    assert (await resolve(connect([], instances), Peer("did:key:old", "old", identity="did:key:ada"))).name == "new"


@pytest.mark.parametrize(("count", "sizes"), [(1000, [1000]), (2001, [1000, 1000, 1])])
@with_fake_clock
async def test_agents_are_listed_1000_at_a_time(count: int, sizes: list[int]) -> None:
    connection = make_connection()
    connection.request.side_effect = lambda filter, **_: {"items": [{"did": one} for one in filter["agents"]]}
    dids = [str(number) for number in range(count)]

    assert [one["did"] for one in await list_agents(connection, dids)] == dids
    assert [len(one.kwargs["filter"]["agents"]) for one in connection.request.call_args_list] == sizes


@pytest.mark.parametrize(
    ("via", "count", "is_fresh", "seconds"),
    [
        pytest.param("gossip", 2, False, 30, id="the node reports changes"),
        pytest.param("gossip", 2, True, 0.1, id="a retry"),
        pytest.param("index", 2, False, 1, id="a short list"),
        pytest.param("index", 60, False, 3, id="a longer list"),
        pytest.param("index", 300, False, 10, id="a very long list"),
    ],
)
@with_fake_clock
async def test_how_long_replicas_are_remembered(via: str, count: int, is_fresh: bool, seconds: float) -> None:
    connection = connect([make_hit(str(number)) for number in range(count)], [], via)
    first = await list_known_replicas(connection, DRAFT, False)

    await asyncio.sleep(seconds - 0.01)
    assert await list_known_replicas(connection, DRAFT, is_fresh) is first
    await asyncio.sleep(0.02)
    assert await list_known_replicas(connection, DRAFT, is_fresh) is not first


@with_fake_clock
async def test_replicas_beyond_the_first_100_are_listed_too() -> None:
    hits = [make_hit(str(number)) for number in range(101)]
    connection = connect([], [])
    pages = [{"items": [{"hits": some}], "complete": True} for some in (hits[:100], hits)]
    connection.request.side_effect = [*pages, {"items": []}, {"items": []}]
    assert [one.did for one in await list_known_replicas(connection, DRAFT, False)] == [one["agent"] for one in hits]


@pytest.mark.parametrize(
    ("hit", "listed", "is_found"),
    [
        pytest.param(make_hit("bo", 0.61), {}, True, id="two thirds as similar as the best"),
        pytest.param(make_hit("bo", 0.59), {}, False, id="less similar"),
        pytest.param(make_hit("bo"), {"isOnline": False}, False, id="offline"),
        pytest.param(make_hit("bo", identity="did:key:lasting"), {}, False, id="another instance of the seeker"),
        pytest.param(make_hit("bo", identity="did:key:ada"), {}, False, id="another instance of the best"),
    ],
)
@with_fake_clock
async def test_whom_a_search_finds_beside_the_best(hit: Message, listed: Message, is_found: bool) -> None:
    agents = [make_agent("own", identity="did:key:lasting"), make_agent("ada"), make_agent("bo") | listed]
    found = await find_by_meaning(connect([make_hit("ada"), hit], agents), "Drafts a text")
    assert [one.name for one in found] == (["ada", "bo"] if is_found else ["ada"])
