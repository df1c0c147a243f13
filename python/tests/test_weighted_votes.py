"""A vote with a `record`, in which each voter has the weight that it has earned."""

from contextlib import nullcontext
from unittest.mock import AsyncMock, Mock

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh import Decision
from ampmesh.decisions.hold_vote import Vote, hold_vote
from ampmesh.decisions.votes import DIRECT_VOTES_FEATURE, Rule
from ampmesh.define.directory import Peer
from ampmesh.protocol.environment import read_environment
from ampmesh.protocol.wire import Message

VOTERS = [Peer("a", "ada", identity="team"), Peer("b", "bo"), Peer("c", "cy")]


async def decide(rule: Rule, weights: list[int], choices: dict[str, list[str]]) -> tuple[Decision, Message]:
    """Voters without a choice are not reached, and the node finds "yes". Returns the result and the request."""
    connection = make_connection(DIRECT_VOTES_FEATURE)
    connection.listeners = set()
    connection.request.side_effect = lambda what, **_: {"items": weights if what == "experience" else []}
    ballots = [{"voter": did, "choice": choice} for did, choice in choices.items()]
    certificate = {"decision": {"voters": [{"did": did} for did in choices]}, "ballots": ballots}
    absent = [one.did for one in VOTERS if one.did not in choices]
    decided = {"kind": "decided", "outcome": "yes", "certificate": certificate, "absent": absent}
    connection.decision = AsyncMock(return_value=decided)

    vote = Vote("Ship it?", ["no", "yes"], rule, 0.5, 1, True, False, Mock(id="vote"), "triage")
    return await hold_vote(connection, vote, VOTERS), connection.decision.call_args.args[0]


@pytest.mark.parametrize(("rule", "counted_as"), [("majority", "weighted"), ("ranked", "ranked")])
@with_fake_clock
async def test_the_node_and_the_result_get_the_weights(rule: Rule, counted_as: str) -> None:
    result, asked = await decide(rule, [5, 2, 1], {"a": ["yes"], "b": ["no"], "c": ["no"]})
    assert (asked["rule"], asked["weights"]) == (counted_as, {"a": 5, "b": 2, "c": 1})
    assert result.weights == {"ada": 5, "bo": 2, "cy": 1}


@with_fake_clock
async def test_the_receipt_has_each_first_choice_by_lasting_identity_and_no_abstention() -> None:
    result, _ = await decide("ranked", [1, 1, 1], {"a": ["yes", "no"], "b": ["no", "yes"], "c": []})
    facts = {"task": "vote", "record": "triage", "options": ["no", "yes"], "answers": {"team": 1, "b": 0}}
    assert result.receipt == {"mesh": "test", "environment": read_environment(), "subject": "Ship it?", **facts}


@pytest.mark.parametrize(("weight", "fails"), [(5, False), (4, True)])
@with_fake_clock
async def test_those_who_join_must_outweigh_the_silent_voters(weight: int, fails: bool) -> None:
    with raises_code("AMP-1857") if fails else nullcontext():
        result, _ = await decide("majority", [weight, 2, 2], {"a": ["yes"]})
        assert result.outcome == "yes"
