"""What `rate` and `record` send to the node, and what they refuse. docs/checks.md has the rules."""

import math
from typing import Any
from unittest.mock import Mock

import pytest
from fakes import make_connection, raises_code, with_fake_clock

from ampmesh.define.directory import Replica
from ampmesh.define.rate_work import check_record, find_author, mark_version, open_receipt, rate_work
from ampmesh.protocol.wire import Message

HEAD = {"mesh": "test", "environment": "", "subject": "A guide"}
TEXT = {"task": "t1", "skill": "draft", "agent": "ada", "version": "2"}
COALITION = {**HEAD, "parts": {"text": TEXT, "map": {"task": "t2", "skill": "draw", "agent": "bo"}}}
VOTE = {**HEAD, "task": "v", "record": "triage", "options": ["yes", "no"], "answers": {"ada": 0, "bo": 1}}


async def rate(work: object, verdict: Any) -> list[Message]:
    connection = make_connection("ratings")
    await rate_work(connection, work, verdict)
    return [one.kwargs for one in connection.request.call_args_list]


@pytest.mark.parametrize("score", [False, 0, 0.25, 1, True])
@with_fake_clock
async def test_one_score_rates_each_part_under_its_skill(score: float) -> None:
    sent = {one["name"]: one["ratings"] for one in await rate(COALITION, score)}
    assert sent == {
        "draft": [{"task": "t1", "members": [{"agent": "ada", "version": "2", "score": score}]}],
        "draw": [{"task": "t2", "members": [{"agent": "bo", "score": score}]}],
    }
    assert not isinstance(sent["draw"][0]["members"][0]["score"], bool)


@pytest.mark.parametrize("work", [COALITION, {"receipt": COALITION}, Mock(receipt=COALITION)])
@with_fake_clock
async def test_scores_by_key_rate_only_those_parts(work: object) -> None:
    [sent] = await rate(work, {"map": 1})
    assert (sent["kind"], sent["name"], sent["subject"]) == ("skill", "draw", "A guide")


@with_fake_clock
async def test_each_part_of_a_large_coalition_is_rated_once() -> None:
    parts = {str(at): {**TEXT, "task": str(at)} for at in range(101)}
    batches = [one["ratings"] for one in await rate({**HEAD, "parts": parts}, 1)]
    assert [len(one) for one in batches] == [50, 50, 1]
    assert [one["task"] for batch in batches for one in batch] == list(parts)


@with_fake_clock
async def test_only_the_voters_of_the_right_option_score() -> None:
    [sent] = await rate(VOTE, "no")
    members = [{"agent": "ada", "answer": 0, "score": 0}, {"agent": "bo", "answer": 1, "score": 1}]
    assert (sent["kind"], sent["name"], sent["ratings"]) == ("vote", "triage", [{"task": "v", "members": members}])


@pytest.mark.parametrize(
    ("work", "verdict"),
    [
        *((COALITION, one) for one in (-0.01, 1.01, math.nan, "good", None, {}, {"other": 1}, {"text": 1, "map": 2})),
        ({**COALITION, "mesh": "other"}, 1),
        ({**COALITION, "environment": "staging"}, 1),
        (VOTE, "maybe"),
        (HEAD, 1),
        (None, 1),
    ],
)
@with_fake_clock
async def test_a_wrong_verdict_or_receipt_rates_nothing(work: object, verdict: Any) -> None:
    connection = make_connection("ratings")
    with raises_code("AMP-1502"):
        await rate_work(connection, work, verdict)
    connection.request.assert_not_called()


@pytest.mark.parametrize("rule", ["majority", "approval", "ranked"])
def test_a_record_takes_a_name_of_40_characters_and_31_voters(rule: str) -> None:
    check_record("a_-1" * 10, rule, 31)


@pytest.mark.parametrize(
    "wrong",
    [*({"record": one} for one in ("", "a" * 41, "1a", "a b", "aé", 1)), {"rule": "byzantine"}, {"voter_count": 32}],
)
def test_any_other_record_is_refused(wrong: Message) -> None:
    with raises_code("AMP-1502"):
        check_record(**{"record": "triage", "rule": "majority", "voter_count": 3, **wrong})


def test_a_receipt_has_its_environment_and_the_start_of_its_goal(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("AMPMESH_ENVIRONMENT", "staging")
    assert open_receipt(Mock(mesh="test"), "a" * 300) == {**HEAD, "environment": "staging", "subject": "a" * 256}


def test_a_rating_belongs_to_the_shared_identity_and_its_version() -> None:
    deployed = Replica("did", "ada", {"guarantees": [mark_version("2"), "amp/bids"]}, listed={"identity": "team"})
    assert find_author(deployed) == {"agent": "team", "version": "2"}
    assert find_author(Replica("did", "ada", {})) == {"agent": "did"}
