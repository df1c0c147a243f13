"""Lengths and half characters. docs/reference/limits.md has the rules."""

import json

import pytest
from fakes import raises_code

from ampmesh import Skill
from ampmesh.protocol.auction.machine import OpenPart
from ampmesh.protocol.well_formed import check_options, check_question, count_units, cut_text, find_largest, write_frame


@pytest.mark.parametrize(("character", "count"), [("a", 65_536), ("é", 65_536), ("😀", 32_768)])
def test_a_question_has_at_most_65536_code_units(character: str, count: int) -> None:
    check_question(character * count)
    with raises_code("AMP-1002") as raised:
        check_question(character * count + "?")
    assert raised.value.facts["path"] == "question"


@pytest.mark.parametrize(
    ("text", "length", "cut"),
    [
        ("abc", 2, "ab"),
        ("abc", 3, "abc"),
        ("a😀b", 2, "a"),
        ("a😀b", 3, "a😀"),
        ("a\ud83db", 2, "a\ufffd"),
        ("a\ud83d\ude00", 2, "a"),
    ],
)
def test_a_text_is_cut_between_characters(text: str, length: int, cut: str) -> None:
    assert cut_text(text, length) == cut


def test_an_option_with_half_a_character_is_refused_by_its_position() -> None:
    with raises_code("AMP-1001") as raised:
        check_options(["😀", "no\ud83d"])
    assert raised.value.facts["path"] == "options[1]"


def test_a_frame_has_no_half_character_in_a_text_or_a_key() -> None:
    assert json.loads(write_frame({"a\ud83d": ["\ude00😀"]})) == {"a\ufffd": ["\ufffd😀"]}


def test_keys_that_would_become_equal_are_refused() -> None:
    with raises_code("AMP-1001"):
        write_frame({"value": dict.fromkeys(["a\ud83d", "a\ud83e"])})


def test_the_largest_field_is_named_by_its_path() -> None:
    assert find_largest({"type": "claim", "claim": {"text": "a", "value": ["a" * 99]}}) == "claim.value"
    assert find_largest({"ext": {}}) == "ext"


def test_the_label_of_a_part_with_a_long_key_fits_and_names_its_skill() -> None:
    label = OpenPart("k" * 2000, Skill("draft", "Drafts 😀"), "", "task").label
    assert count_units(label) == 1000
    assert label.endswith("[skill:draft]")
