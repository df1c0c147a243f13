"""Replays the table of `test/python/shared-cases/terms.test.ts`."""

import json
from dataclasses import replace
from pathlib import Path
from typing import Any

import pytest

from ampmesh.protocol.request_terms import RequestTerms
from ampmesh.protocol.terms import read_terms, write_terms
from ampmesh.protocol.trace_context import read_trace_context

CASES = json.loads((Path(__file__).parent / "shared_cases/terms.json").read_text(encoding="utf-8"))
SENDER = CASES["sender"]
TRACEPARENT = f"00-{'a' * 32}-{'b' * 16}-01"


def read(**carried: Any) -> RequestTerms:
    return read_terms(carried, SENDER, "desk")


def describe(terms: RequestTerms) -> Any:
    field = write_terms(terms, SENDER, "typed").get("terms")
    return field and {key: value for key, value in field.items() if key != "by"}


@pytest.mark.parametrize("case", CASES["written"], ids=lambda case: case["name"])
def test_a_term_travels_in_both_forms(case: Any) -> None:
    typed = read(terms={"by": SENDER[-8:], **case["terms"]})

    assert describe(typed) == describe(read(tracestate=case["text"])) == case["terms"]
    assert sorted(write_terms(typed, SENDER, "text")["tracestate"].split(",")) == sorted(case["text"].split(","))


@pytest.mark.parametrize("case", CASES["read"], ids=lambda case: case["name"])
def test_a_receiver_reads_only_what_its_sender_may_state(case: Any) -> None:
    assert describe(read(**case["carried"])) == case["terms"]


@pytest.mark.parametrize("form", ["typed", "text", "both"])
def test_a_full_tracestate_costs_no_term(form: Any) -> None:
    terms = read(tracestate=CASES["written"][-1]["text"])
    carried = write_terms(replace(terms, tracestate=f"a={'x' * 254},b={'y' * 253}"), SENDER, form)

    assert len(carried["tracestate"]) <= 512
    assert describe(read(**carried)) == describe(terms)


def test_an_option_sets_no_term() -> None:
    given = f"a=1,{CASES['written'][-1]['text']},b=2"
    assert read_trace_context(TRACEPARENT, given) == (TRACEPARENT, "a=1,b=2")
