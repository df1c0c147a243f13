"""How a caller follows a worker's suggestion. docs/reference/calls.md has the rules."""

import asyncio
from contextlib import nullcontext
from unittest.mock import AsyncMock, Mock, patch

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh import AmpError
from ampmesh.calls.failover import call_replicas
from ampmesh.calls.outgoing import OutgoingCalls, Request
from ampmesh.define.directory import Replica
from ampmesh.define.mail import request_any_instance
from ampmesh.protocol.wire import Message


def refuse_as_moved(to: str) -> AmpError:
    return AmpError("AMP-1407", "It has moved.", {"refusal": {"kind": "moved", "to": to}, "reason": "it is busy"})


@pytest.mark.parametrize(
    ("suggestions", "health_of_b", "path"),
    [
        pytest.param({"a": "b"}, {}, "ab", id="a healthy replica"),
        pytest.param({"a": "b"}, {"reason": "slow", "slowdown": 2}, "ab", id="a slow replica"),
        pytest.param({"a": "b"}, {"reason": "failing"}, "aaa", id="a failing replica"),
        pytest.param({"a": "c"}, {}, "aaa", id="an unknown replica"),
        pytest.param({"a": "b", "b": "a"}, {}, "ababababa", id="at most eight moves"),
    ],
)
@with_fake_clock
async def test_a_call_moves_only_to_a_known_healthy_replica(
    suggestions: Message, health_of_b: Message, path: str
) -> None:
    connection = make_connection()
    replicas = [
        Replica("a", "a", {}, is_here=True, needs_mail=True),
        Replica("b", "b", {}, health=health_of_b, needs_mail=True),
    ]
    visits: list[tuple[str, float]] = []

    async def send(replica: Replica, seconds_left: float, scope: str | None) -> None:
        visits.append((replica.did, seconds_left))
        await asyncio.sleep(1)
        if scope and replica.did in suggestions:
            raise refuse_as_moved(suggestions[replica.did])

    request = Request("report", "", 60, {}, move_scope="any")
    await call_replicas(connection, OutgoingCalls(connection), request, AsyncMock(return_value=replicas), send, Mock())
    assert visits == [(did, 60 - at) for at, did in enumerate(path)]


@pytest.mark.parametrize(
    ("own", "other", "moves"), [("team", "team", True), ("team", "rival", False), (None, None, False)]
)
@with_fake_clock
async def test_a_task_moves_only_to_an_instance_of_the_same_agent(
    own: str | None, other: str | None, moves: bool
) -> None:
    listed = [{"did": "a", "name": "a", "identity": own}, {"did": "b", "name": "b", "identity": other}]
    send = AsyncMock(side_effect=[refuse_as_moved("b"), "done"])

    with patch.multiple("ampmesh.define.mail", request_task=send, list_agents=AsyncMock(return_value=listed)):
        with nullcontext() if moves else raises_code("AMP-1407"):
            await request_any_instance(make_connection(), Mock(did="a"), "Count", "text", 60)
    assert send.call_args.args[1].did == ("b" if moves else "a")


@pytest.mark.parametrize(("first", "outcome"), [("unknown", "unknown"), ("overloaded", "not-started")])
@with_fake_clock
async def test_a_later_refusal_does_not_hide_that_a_call_may_have_run(first: str, outcome: str) -> None:
    connection = make_connection("calls")
    outgoing = OutgoingCalls(connection)
    replies = [{"error": {"kind": kind, "message": "no result"}} for kind in (first, "overloaded")]
    replicas = AsyncMock(return_value=[Replica("a", "a", {}), Replica("b", "b", {})])
    request = Request("report", "", 60, {}, is_idempotent=True)

    with patch.object(outgoing, "attempt", AsyncMock(side_effect=replies)), raises_code("AMP-1431") as raised:
        await call_replicas(connection, outgoing, request, replicas, AsyncMock(), Mock())
    assert raised.value.facts["outcome"] == outcome
