"""Both ends of a call: values, streams, flow control, the choice of a replica, and recovery."""

from importlib import import_module
from typing import Any


def __getattr__(name: str) -> Any:
    """Stored steps name these classes by this package. Importing them at its top would be circular."""
    if name not in ("Coalition", "FinishedPart", "Offer"):
        raise AttributeError(f"module {__name__!r} has no attribute {name!r}")
    return getattr(import_module("ampmesh.work.offers"), name)
