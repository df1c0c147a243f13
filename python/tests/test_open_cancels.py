"""A cancellation that a node has dropped is repeated."""

import asyncio
import json
import time

import pytest
from fakes import make_connection, with_fake_clock

from ampmesh.calls.outgoing import Attempt, OutgoingCalls, Request


@pytest.mark.parametrize(
    ("answer", "types"),
    [
        ({"type": "call_reply", "error": {"kind": "cancelled"}}, ["call_probe"]),
        ({"type": "call_status", "state": "alive", "ids": []}, ["call_probe", "call_cancel"]),
        ({"type": "call_status", "state": "offline", "ids": []}, ["call_probe"] * 30),
    ],
)
@with_fake_clock
async def test_a_cancellation_is_repeated_once_its_worker_answers(answer: dict[str, object], types: list[str]) -> None:
    connection = make_connection()
    connection.configure_mock(is_up=True, is_draining=False, features=[])
    outgoing = OutgoingCalls(connection)
    attempt = Attempt(Request("work", 1, 600, {}), {}, time.monotonic() + 600, True, lambda: False)
    call = asyncio.create_task(outgoing.attempt(outgoing.view("worker"), attempt))
    await asyncio.sleep(0)

    call.cancel()
    await asyncio.sleep(0.75)
    outgoing.receive({"from": "worker", "id": attempt.id, **answer})
    await asyncio.sleep(60)
    assert [json.loads(post.args[0])["type"] for post in connection.post.mock_calls] == ["call", "call_cancel", *types]
