"""Tells a node on another host that this process lives, from a thread that a blocked event loop does not stop."""

import threading
from collections import Counter
from collections.abc import Iterator
from contextlib import contextmanager, suppress

from ..protocol.wire import AmpError
from .node import Node

_call_counts: Counter[str] = Counter()
_stops: dict[str, threading.Event] = {}


@contextmanager
def sending_heartbeats(node: Node, id: str) -> Iterator[None]:
    _call_counts[id] += 1
    if id not in _stops:
        _stops[id] = threading.Event()
        threading.Thread(target=_send, args=(node, id, _stops[id]), daemon=True).start()

    try:
        yield
    finally:
        _call_counts[id] -= 1
        if _call_counts[id] == 0:
            del _call_counts[id]
            _stops.pop(id).set()


def _send(node: Node, id: str, stop: threading.Event) -> None:
    while not stop.wait(1):
        # Without heartbeats the lease ends, which the worker then reports.
        with suppress(AmpError):
            node.fetch("POST", f"/heartbeats/{id}")
