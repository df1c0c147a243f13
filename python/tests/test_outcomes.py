"""What a call that has no result says about its effects."""

import asyncio
from contextlib import nullcontext
from typing import Any
from unittest.mock import AsyncMock, Mock

import pytest

from ampmesh import AmpError, Skill, State
from ampmesh.define.directory import Peer
from ampmesh.define.keyed.keyed import KeyedCall, KeyOptions
from ampmesh.define.mail import request_task
from ampmesh.protocol.request_terms import RequestTerms
from ampmesh.queue.queues import Queue


@pytest.mark.parametrize(
    ("end", "outcome"), [("receipt", "unknown"), ("decline", "not-started"), ("failure", "failed")]
)
def test_only_declined_mail_is_safe_to_repeat(end: str, outcome: str) -> None:
    inbox = Mock(get=AsyncMock(return_value={"type": end, "reason": "expired"}))
    connection = Mock(send=AsyncMock(), inbox=lambda _: nullcontext(inbox))
    with pytest.raises(AmpError) as raised:
        asyncio.run(request_task(connection, Peer("did:key:worker", "worker"), "add", "1", 60))
    assert raised.value.facts["outcome"] == outcome


def test_a_keyed_call_whose_attempts_were_lost_may_have_acted(monkeypatch: pytest.MonkeyPatch) -> None:
    dead = AmpError("AMP-2003", "a is dead (10 tries failed, the last: the worker stopped renewing its lease).")
    queue = Mock(Queue, _pack=AsyncMock(return_value={}), result=AsyncMock(side_effect=dead))
    queue._call.return_value = [{"isNew": True}]
    monkeypatch.setattr("ampmesh.define.keyed.keyed.Queue", lambda *_: queue)
    connection: Any = Mock(spawn=asyncio.ensure_future)
    connection.name = "caller"
    request = Mock(skill="add", head={}, terms=RequestTerms(), traceparent=None, consent=None, value=1, seconds=60)
    skill = Skill("add", "Adds a number", state=State("tally", {}))
    with pytest.raises(AmpError) as raised:
        asyncio.run(KeyedCall(connection, skill, request, KeyOptions(key="ada")).run())
    assert (raised.value.code, raised.value.facts["outcome"]) == ("AMP-1430", "unknown")
