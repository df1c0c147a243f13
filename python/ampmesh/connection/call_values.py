"""Transfers the large values of direct calls. A node holds them only in memory, so the sender can upload them again."""

import asyncio
import contextvars
import hashlib
import math
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from dataclasses import dataclass
from functools import partial

from ..protocol.wire import AmpError
from .inline_budget import InlineBudget
from .node import Node

SENT_BYTES_MAX = 64 * 1024 * 1024
"""The size of the values that are retained for `restore`. The oldest are dropped first."""
RETRY_SECONDS = (0.5, 1, 1.5, 2, 2.5, 3)
"""The pauses between tries. Meanwhile a restarted node gets a value from its sender again."""
PASSING_CODES = ("AMP-1334", "AMP-1335", "AMP-1503")
LIFE_MS_MAX = 2**31 - 1
BURST_PAUSE_SECONDS = 10
"""After the node has refused a value of a burst, the next ones travel in messages for this long."""
FETCHES_MAX = 24
"""As many as a node transfers at once."""


@dataclass(eq=False)
class _Sent:
    sha256: str
    data: bytes
    ends_at: float


class CallValues:
    def __init__(self, find_node: Callable[[], Node], reports_arrivals: Callable[[], bool]) -> None:
        self._reports_arrivals = reports_arrivals
        self.budget = InlineBudget()
        self._bursts_refused_at = -math.inf
        # A slow download must not occupy the threads in which handlers run.
        self._fetchers: ThreadPoolExecutor | None = None
        self._find_node = find_node
        self._sent: dict[_Sent, asyncio.TimerHandle] = {}
        self._sent_bytes = 0

    async def pace(self, text: str, ends_at: float) -> str | None:
        """Waits for the turn of a long payload. Returns its blob, or nothing if it should travel in its message."""
        may_upload = time.monotonic() - self._bursts_refused_at > BURST_PAUSE_SECONDS
        left_seconds = ends_at - time.monotonic() if self._reports_arrivals() else 0
        if not may_upload or await self.budget.admit(len(text), left_seconds):
            return None

        try:
            return await self.keep(text.encode(), ends_at)
        except AmpError:
            # A node without room for values still passes messages.
            self._bursts_refused_at = time.monotonic()
            return None

    async def keep(self, data: bytes, ends_at: float) -> str:
        """Uploads a value for one read, and returns its SHA-256. `ends_at` is its call's monotonic deadline."""
        value = _Sent(hashlib.sha256(data).hexdigest(), data, ends_at)
        await self._upload(value)

        self._sent[value] = asyncio.get_running_loop().call_later(ends_at - time.monotonic(), self._drop, value)
        self._sent_bytes += len(data)
        while self._sent_bytes > SENT_BYTES_MAX:
            self._drop(next(iter(self._sent)))
        return value.sha256

    async def fetch(self, sha256: str, sender: str) -> bytes:
        self._fetchers = self._fetchers or ThreadPoolExecutor(FETCHES_MAX)
        return await self._request("GET", f"/blobs/{sha256}?from={sender}&value", threads=self._fetchers)

    def forget(self, sha256: str) -> None:
        """Leaves a value out of `restore`, because its call has ended."""
        if value := next((sent for sent in self._sent if sent.sha256 == sha256), None):
            self._drop(value)

    async def restore(self) -> None:
        # The newest are the most likely to be unread.
        for value in list(reversed(self._sent)):
            await self._upload(value)

    def close(self) -> None:
        for value in list(self._sent):
            self._drop(value)
        if self._fetchers is not None:
            self._fetchers.shutdown(wait=False)
            self._fetchers = None

    def _drop(self, value: _Sent) -> None:
        self._sent.pop(value).cancel()
        self._sent_bytes -= len(value.data)

    async def _upload(self, value: _Sent) -> None:
        life_ms = math.ceil(min(LIFE_MS_MAX, max(0, 1000 * (value.ends_at - time.monotonic()))))
        await self._request("PUT", f"/blobs/{value.sha256}?value={life_ms}", value.data)

    async def _request(
        self, method: str, path: str, body: bytes | None = None, threads: ThreadPoolExecutor | None = None
    ) -> bytes:
        loop = asyncio.get_running_loop()
        pauses = iter(RETRY_SECONDS)
        while True:
            try:
                fetch = partial(self._find_node().fetch, method, path, body, "application/octet-stream")
                return await loop.run_in_executor(threads, contextvars.copy_context().run, fetch)
            except AmpError as error:
                pause = next(pauses, None)
                if pause is None or error.code not in PASSING_CODES:
                    raise
            await asyncio.sleep(pause)
