"""The cases that test/client/llm/rules/model-apis.test.ts replays too."""

import json
from pathlib import Path

import pytest

from ampmesh import Message
from ampmesh.define.llm.measure_reply import measure_reply
from ampmesh.define.llm.read_prompt import read_prompt
from ampmesh.define.llm.reply_reader import open_reply_reader

TABLE = json.loads(Path(__file__).with_name("model_apis.json").read_text(encoding="utf-8"))


@pytest.mark.parametrize("case", TABLE["replies"], ids=lambda case: f"{case['route']}: {case['name']}")
def test_a_reply_is_read_and_billed(case: Message) -> None:
    body = case["body"].encode()
    for pieces in ([body], [bytes([byte]) for byte in body.replace(b"\n", b"\r\n")]):
        deltas: list[str] = []
        reader = open_reply_reader(case["route"], deltas.append)
        if case["isStream"]:
            passed = [sent for piece in pieces for sent, _ in reader.read(piece)]
            assert b"".join(passed) + reader.end() == b"".join(pieces)
        else:
            reader.read_whole(body)

        read = {"text": "".join(deltas), "calls": [*reader.calls.values()], "finishReason": reader.finish_reason}
        assert {**read, "isBroken": reader.is_broken} == case["read"]

        bill = measure_reply(reader, case["server"])
        assert bill == {name: pytest.approx(one) if name == "cost" else one for name, one in case["bill"].items()}


@pytest.mark.parametrize("case", TABLE["prompts"], ids=lambda case: case["route"])
def test_a_prompt_is_read(case: Message) -> None:
    assert read_prompt(case["route"], case["fields"]) == (case["prompt"].get("system"), case["prompt"]["messages"])
