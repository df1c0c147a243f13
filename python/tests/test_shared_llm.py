"""One request to a shared model. "An agent's own calls" in docs/reference/model-apis.md has the rules."""

import asyncio
import json

import pytest
from fakes import raises_code

from ampmesh.connection.http_post import Response
from ampmesh.define.llm.meter import Bill
from ampmesh.define.llm.shared_llm import LlmRequest, call_shared_llm
from ampmesh.protocol.wire import AmpError, Message

MODELS = [{"name": "vectors", "kind": "embeddings"}, {"name": "small", "price": {"in": 1e6, "out": 2e6}}]
ANSWER = {"message": {"content": "Lisbon"}}
BILLED = {"x-ampmesh-bill": '{"tokens": 7, "cost": 0.5}'}


def respond(headers: Message, status: int = 200, choice: Message = ANSWER) -> Response:
    body = {"choices": [choice], "usage": {"prompt_tokens": 3, "completion_tokens": 1}}
    return Response(status, headers, json.dumps(body).encode())


class ScriptedNode:
    def __init__(self, *responses: Response) -> None:
        self.bill = Bill("default")
        self.node = self
        self.name = "writer"
        self.requests: list[tuple[Message, Message]] = []
        self._responses = iter(responses)

    def fetch(self, *_: str) -> str:
        return json.dumps(MODELS)

    async def post(self, _path: str, body: bytes, headers: Message) -> Response:
        self.requests.append((json.loads(body), headers))
        return next(self._responses)

    def ask(self, model: str | None = None, schema: Message | None = None) -> str:
        return asyncio.run(call_shared_llm(self, LlmRequest("Where?", None, model, schema), self.bill))


@pytest.mark.parametrize(
    ("named", "sent", "mode", "billed"), [(None, "", "any", "qwen3:8b"), ("large", "large", "named", "large")]
)
def test_the_node_chooses_the_model_unless_the_call_names_one(
    named: str | None, sent: str, mode: str, billed: str
) -> None:
    node = ScriptedNode(respond({"x-ampmesh-model": "qwen3%3A8b"}))
    assert node.ask(named) == "Lisbon"

    [(body, headers)] = node.requests
    assert (body["model"], headers, node.bill.model) == (
        sent,
        {"x-ampmesh-agent": "writer", "x-ampmesh-checked": mode},
        billed,
    )


@pytest.mark.parametrize(("headers", "used"), [(BILLED, {"tokens": 7, "cost": 0.5}), ({}, {"tokens": 4, "cost": 0})])
def test_the_usage_in_a_reply_counts_only_if_the_node_states_no_bill(headers: Message, used: Message) -> None:
    node = ScriptedNode(respond(headers))
    node.ask()
    assert node.bill.calls == [used]


@pytest.mark.parametrize(
    "response",
    [
        respond(BILLED, choice={**ANSWER, "finish_reason": "length"}),
        Response(400, BILLED, b"AMP-2704"),
    ],
)
def test_a_reply_that_is_no_answer_fails_and_is_billed(response: Response) -> None:
    node = ScriptedNode(response)
    with raises_code("AMP-2704"):
        node.ask()
    assert node.bill.calls == [{"tokens": 7, "cost": 0.5}]


@pytest.mark.parametrize("status", [400, 422])
def test_a_refused_schema_is_left_out_of_a_second_request(status: int) -> None:
    node = ScriptedNode(respond({}, status), respond({}))
    assert node.ask(schema={"type": "string"}) == "Lisbon"
    assert ["response_format" in body for body, _ in node.requests] == [True, False]


@pytest.mark.parametrize(
    ("headers", "after_ms"), [({}, 0), ({"retry-after": "2"}, 2000), ({"x-should-retry": "false"}, None)]
)
def test_a_failed_request_costs_nothing_and_says_when_to_retry(headers: Message, after_ms: int | None) -> None:
    node = ScriptedNode(respond(headers, 500))
    with raises_code("AMP-2704") as raised:
        node.ask()
    assert (raised.value.facts.get("retryAfterMs"), node.bill.calls) == (after_ms, [])


@pytest.mark.parametrize(
    ("status", "body", "code"),
    [
        (400, b"too long", "AMP-2704"),
        (429, b"no credit", "AMP-2704"),
        (403, b'{"error": {"code": "AMP-1212", "message": "AMP-1212 Not for you."}}', "AMP-1212"),
    ],
)
def test_a_refusal_of_the_provider_has_the_code_of_llms_and_one_of_the_node_keeps_its_own(
    status: int, body: bytes, code: str
) -> None:
    with raises_code(code):
        ScriptedNode(Response(status, {}, body)).ask()


@pytest.mark.parametrize(
    ("sampling", "remedy"), [({"max_tokens": 20}, "Raise `max_tokens`, which is 20"), ({}, "shorter reply")]
)
def test_a_reply_that_is_cut_off_names_its_remedy(sampling: Message, remedy: str) -> None:
    node = ScriptedNode(respond({}, choice={**ANSWER, "finish_reason": "length"}))

    with pytest.raises(AmpError, match=remedy):
        asyncio.run(call_shared_llm(node, LlmRequest("Where?", sampling=sampling), node.bill))
