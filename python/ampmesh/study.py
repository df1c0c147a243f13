"""What agents read from a scenario of the simulator, and report to it. On real nodes, the same file runs unchanged.

settings = study.settings(scouts=10)
study.measure("seconds", time.time() - began)
"""

import math
from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from typing import Any, SupportsFloat

from .define.typed import misuse

__all__ = ["count", "measure", "sample", "script_llm", "settings"]


@dataclass
class _Study:
    given: dict[str, Any] = field(default_factory=dict)
    defaults: dict[str, Any] = field(default_factory=dict)
    record: Callable[[str, str, float], None] = lambda *_: None
    script: Callable[[str], str | Mapping[str, Any]] | None = None
    script_seconds: float = 0


_current = _Study()


def settings(**defaults: str | float | bool) -> dict[str, Any]:
    """Declare settings at the top level of a file. Returns the scenario's `settings`, or else these defaults."""
    for name, value in defaults.items():
        if not isinstance(value, str | int | float):
            raise misuse(f"The setting {name} takes a text, a number or a boolean, not {value!r}.")

    _current.defaults.update(defaults)
    return {name: _current.given.get(name, value) for name, value in defaults.items()}


def measure(name: str, value: SupportsFloat) -> None:
    """Set this machine's value of a metric. A run reports the mean of the machines' last values."""
    _record("measure", name, value)


def count(name: str, amount: SupportsFloat = 1) -> None:
    """Add to a metric. A run reports the sum."""
    _record("count", name, amount)


def sample(name: str, value: SupportsFloat) -> None:
    """Add one observation. A run reports the mean of all observations of all agents."""
    _record("sample", name, value)


def script_llm(answer: Callable[[str], str | Mapping[str, Any]], *, seconds: float = 2) -> None:
    """In a scenario, let a regular function answer each prompt of `agent.llm` after `seconds` of virtual time.

    It returns a text, or a dict with `text` and optionally `tokens` and `cost`.
    """
    if not callable(answer) or seconds < 0:
        raise misuse("`script_llm` takes a function from a prompt to a text, and `seconds` of 0 or more.")

    _current.script = answer
    _current.script_seconds = seconds


def _record(kind: str, name: str, value: SupportsFloat) -> None:
    if not (isinstance(name, str) and hasattr(value, "__float__") and math.isfinite(value)):
        raise misuse(f"`{kind}` takes a name and a finite number, not {name!r} and {value!r}.")
    _current.record(kind, name, float(value))
