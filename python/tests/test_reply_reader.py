"""What `model_client` reads from a provider's reply."""

import json

from ampmesh.define.llm.reply_reader import ReplyReader


def test_the_pieces_of_streamed_tool_calls_are_joined_by_their_index() -> None:
    reader = ReplyReader(lambda _: None)
    pieces = [
        {"index": 0, "id": "a", "function": {"name": "weather", "arguments": '{"city":'}},
        {"index": 1, "id": "b", "function": {"name": "time", "arguments": "{}"}},
        {"index": 0, "function": {"arguments": '"Rome"}'}},
    ]
    for piece in pieces:
        reader.take(json.dumps({"choices": [{"index": 0, "delta": {"tool_calls": [piece]}}]}).encode())

    assert list(reader.tool_calls.values()) == [
        {"call": "a", "name": "weather", "input": '{"city":"Rome"}'},
        {"call": "b", "name": "time", "input": "{}"},
    ]
