"""This release, and the oldest one whose nodes it can use."""

import re
from collections.abc import Iterable

RELEASE = "0.14.0"
OLDEST_RELEASE = "0.13.0"


def states_supported_release(features: Iterable[str]) -> bool:
    """Whether the features of a node state a supported release. Those before 0.13.0 state none."""
    stated = next((feature for feature in features if feature.startswith("release/")), "")
    return _read_numbers(stated) >= _read_numbers(OLDEST_RELEASE)


def _read_numbers(text: str) -> list[int]:
    return [int(number) for number in re.findall(r"[0-9]+", text)]
