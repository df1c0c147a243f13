"""How an agent's claim replaces its last one, also after a move. docs/reference/graph.md has the rules."""

import asyncio
from contextlib import nullcontext
from typing import Any

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh import AmpError
from ampmesh.graph.beliefs import plan_report
from ampmesh.graph.claims import note_if_expiring
from ampmesh.graph.graph import Graph
from ampmesh.protocol.wire import Message


class ClaimStore:
    """A node that keeps the standing claims of one subject, and lists one claim per page."""

    def __init__(self) -> None:
        self.claims: dict[str, Message] = {}
        self.writes: list[Message] = []
        self.connection = make_connection()
        self.connection.node_did = self.connection.first_node_did
        self.connection.request = self._answer
        self.graph = Graph(self.connection)

    async def claim(self, value: object, text: str = "The dock", expires_in: float | None = None) -> str:
        return await self.graph.claim(text, subject="dock", predicate="state", value=value, expires_in=expires_in)

    def reconnect(self, keeps_claims: bool) -> None:
        self.connection.own_entries.connection += 1
        self.writes.clear()
        if not keeps_claims:
            self.claims.clear()

    async def _answer(self, **message: Any) -> Message:
        if message["type"] == "query":
            wanted = message["filter"]
            ids = [id for id in sorted(self.claims) if id > wanted.get("after", "") and id in wanted.get("ids", [id])]
            return {"items": [self.claims[id] for id in ids[:1]], "explain": {"isCut": len(ids) > 1}}

        self.writes.append(message)
        if message["type"] == "claim":
            id = f"{self.connection.did}/{message['claim']['id']}"
            known = {"id": id, "author": self.connection.did, "status": "hypothesis", "body": message["claim"]}
            self.claims[id] = known | ({"expiresAt": message["expiresAt"]} if "expiresAt" in message else {})
            for retracted in message.get("retracts") or []:
                del self.claims[retracted]
            return {"items": [{"entity": id}]}

        if self.claims.pop(message["entity"], None) is None:
            raise AmpError("AMP-1706", "The claim is unknown.")
        return {"items": [{"entity": message["entity"]}]}


@pytest.mark.parametrize(
    ("first", "second", "is_kept"),
    [
        ({"value": {"a": 1, "b": [2]}}, {"value": {"b": (2,), "a": 1.0}}, True),
        ({"value": False}, {"value": False}, True),
        ({"value": 1}, {"value": True}, False),
        ({"value": 1}, {"value": 1, "text": "The pier"}, False),
        ({"value": 1}, {"value": 1, "expires_in": 60}, False),
        ({"value": 1, "expires_in": 60}, {"value": 1}, False),
    ],
)
@with_fake_clock
async def test_only_a_lasting_repeat_keeps_the_earlier_claim(first: Message, second: Message, is_kept: bool) -> None:
    store = ClaimStore()
    earlier = await store.claim(**first)
    later = await store.claim(**second)
    assert (later == earlier, list(store.claims)) == (is_kept, [later])


@with_fake_clock
async def test_a_claim_replaces_only_own_claims_and_keeps_what_they_have_ended() -> None:
    store = ClaimStore()
    ends = {"untilMs": 7, "earlierMs": 3}
    store.claims["a"] = {"id": "a", "author": "stranger", "body": {"value": "busy"}}
    store.claims["b"] = {"id": "b", "author": store.connection.did, "body": {"value": "busy"}}
    store.claims["c"] = {"id": "c", "author": store.connection.did, "body": {"value": "shut", "endsClaims": ends}}

    id = await store.claim("free")
    assert list(store.claims) == ["a", id]
    assert store.claims[id]["body"]["endsClaims"] == ends


@pytest.mark.parametrize(
    ("event", "seconds", "resent"),
    [
        ("nothing", 59, [60_000]),
        ("nothing", 60, []),
        ("the next node has it", 1, []),
        ("another author", 1, []),
        ("retracted", 1, []),
    ],
)
@with_fake_clock
async def test_the_next_node_gets_the_last_claim_with_its_expiry_if_that_still_stands(
    event: str, seconds: int, resent: list[int]
) -> None:
    store = ClaimStore()
    earlier = await store.claim("busy", expires_in=60)
    if event == "retracted":
        await store.graph.retract(earlier)
    if event == "another author":
        store.connection.did = "did:key:hosted"

    await asyncio.sleep(seconds)
    store.reconnect(keeps_claims=event == "the next node has it")
    later = await store.claim("free")

    assert [one["expiresAt"] for one in store.writes if one.get("claim", {}).get("value") == "busy"] == resent
    assert list(store.claims) == [later]


@pytest.mark.parametrize("end", ["lose", "retract", "erase"])
@with_fake_clock
async def test_a_repeat_after_a_move_does_not_return_a_resent_or_ended_claim(end: str) -> None:
    store = ClaimStore()
    earlier = await store.claim("busy")
    outdated = dict(store.claims)
    if end != "lose":
        await getattr(store.graph, end)(earlier)
        store.claims = outdated

    store.reconnect(keeps_claims=end != "lose")
    later = await store.claim("busy")
    assert later != earlier
    assert list(store.claims) == [later]


@pytest.mark.parametrize(
    ("value", "ended_ms", "own_at", "until_ms", "is_needless"),
    [
        pytest.param("busy", 20, 21, 20, True, id="an own claim after the last change"),
        pytest.param("busy", 20, 20, 20, False, id="an own claim that the last change has ended"),
        pytest.param("busy", 19, 21, 20, False, id="a rival that still counts"),
        pytest.param("free", 20, 21, 30, False, id="a new value"),
    ],
)
def test_a_report_ends_the_claims_up_to_the_newest_other_value(
    value: str, ended_ms: int, own_at: int, until_ms: int, is_needless: bool
) -> None:
    present = {"ends": {"lastValue": "busy", "lastMs": 30, "otherMs": 20, "endedMs": ended_ms}}
    own = {"provenance": {"at": own_at}}

    planned = plan_report(value, present, [own])
    assert planned.ends_claims == {"untilMs": until_ms, "earlierMs": ended_ms}
    assert planned.same == (own if is_needless else None)


@pytest.mark.parametrize(
    ("expiry", "code", "fails"),
    [({"expiresAt": 1}, "AMP-1706", False), ({}, "AMP-1706", True), ({"expiresAt": 1}, "AMP-1505", True)],
)
@with_fake_clock
async def test_only_a_verdict_on_an_expired_claim_is_dropped(expiry: Message, code: str, fails: bool) -> None:
    connection = make_connection()
    connection.request.side_effect = [{"items": []}, AmpError(code, "The node refuses.")]
    note_if_expiring(connection, {"id": "claim", **expiry})

    with raises_code(code) if fails else nullcontext():
        await Graph(connection).attest("claim", "support")


@pytest.mark.parametrize(
    ("similarity", "score", "is_listed"), [(0.25, 0.1, True), (0.1, 0.25, True), (0.24, 0.24, False)]
)
@with_fake_clock
async def test_a_query_lists_claims_that_match_by_words_or_by_meaning(
    similarity: float, score: float, is_listed: bool
) -> None:
    known = {"id": "a", "author": "ada", "status": "fact", "support": 2, "dispute": 0, "body": {"text": "The dock"}}
    connection = make_connection()
    items = [{**known, "similarity": similarity, "score": score}]
    connection.request.return_value = {"items": items, "explain": {"isCut": True}}

    found = await Graph(connection).query(text="dock")
    assert [(one.similarity, one.score) for one in found] == [(similarity, score)] * is_listed
    assert found.is_cut == is_listed
