"""The values that a receiver of plain JSON gets."""

import math
from unittest.mock import Mock

import pytest
from fakes import raises_code

from ampmesh.calls.values import to_plain_json


def test_scalar_keys_become_text_as_in_json_and_that_is_reported() -> None:
    on_text_keys = Mock()
    plain = to_plain_json("The result", [{2: "a", 0.5: "b", True: "c", None: "d", "e": "e"}], on_text_keys)
    assert plain == [{"2": "a", "0.5": "b", "true": "c", "null": "d", "e": "e"}]
    on_text_keys.assert_called_once_with()


@pytest.mark.parametrize("field", [{1: "a", "1": "b"}, {(1, 2): "a", 3: "b"}, math.nan, b"bytes"])
def test_a_field_that_would_not_arrive_equal_is_named(field: object) -> None:
    with raises_code("AMP-1005") as raised:
        to_plain_json("The result", {"rows": [0, field]}, Mock())
    assert raised.value.facts["path"] == "rows.1"
