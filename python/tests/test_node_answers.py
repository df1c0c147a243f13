"""How the node's answers to a question and to a request for documents become Python values."""

import asyncio
import json
from unittest.mock import Mock

import pytest

from ampmesh.apps.asking import _read_answer
from ampmesh.apps.searching import Documents, Table
from ampmesh.protocol.wire import Message


def make_node(*answers: Message) -> Mock:
    return Mock(fetch=Mock(side_effect=map(json.dumps, answers)))


@pytest.mark.parametrize(
    ("state", "facts", "expected"),
    [
        ("COMPLETED", {}, ("answered", None, [], ())),
        ("FAILED", {"open": ["the date"]}, ("partial", None, ["the date"], ())),
        ("COMPLETED", {"confidence": 0.9}, ("answered", 0.9, [], ())),
        ("COMPLETED", {"outcome": "not-found", "lacks": ["unread"]}, ("not-found", None, [], ("unread",))),
    ],
)
def test_an_answer_says_what_it_lacks(state: str, facts: Message, expected: tuple[object, ...]) -> None:
    task = {"status": {"state": f"TASK_STATE_{state}"}, "artifacts": [{"parts": [{"text": "42"}], "metadata": facts}]}
    answer = _read_answer(Mock(), task, "AMP-1406")
    assert (answer.outcome, answer.confidence, answer.open, answer.lacks) == expected


def test_a_range_of_lines_is_read_page_by_page() -> None:
    first = {"passages": [{"text": "a", "details": ["A copy exists."]}, {"text": "b"}], "matchCount": 3}
    node = make_node(first, {"passages": [{"text": "c"}], "matchCount": 3})

    passages = asyncio.run(Documents(node).read("log.txt", lines=(10, 20)))
    assert [(one.text, one.details) for one in passages] == [("a", ["A copy exists."]), ("b", None), ("c", None)]

    asked = [json.loads(one.args[2])["read"] for one in node.fetch.call_args_list]
    assert asked == [{"file": "log.txt", "line": 10, "lastLine": 20, "offset": offset} for offset in (0, 2)]


@pytest.mark.parametrize(
    ("more", "notices"), [({}, ()), ({"notices": ["A row is left out."]}, ("A row is left out.",))]
)
def test_a_table_has_the_notices_of_its_owner(more: Message, notices: tuple[str, ...]) -> None:
    node = make_node({"columns": ["n"], "rows": [["1"]], "isCut": True, **more})
    table = asyncio.run(Documents(node).query("sales.csv", "SELECT n FROM t"))
    assert table == Table(["n"], [["1"]], True, notices)
