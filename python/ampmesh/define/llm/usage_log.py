"""The LLM calls of an agent, in one file a day. client/models/usage-log.ts describes the lines."""

import json
import re
import time
from collections.abc import Iterator
from pathlib import Path

from ...protocol.wire import Message
from ..keyed.texts import warn_once


def day_of(at_ms: int) -> str:
    return time.strftime("%Y-%m-%d", time.gmtime(at_ms / 1000))


class UsageLog:
    def __init__(self, home: Path, agent: str) -> None:
        self._folder = home / "llm-usage" / ("agent-" + re.sub(r"[^\w.~-]", "_", agent))

    def append(self, line: Message) -> None:
        try:
            self._folder.mkdir(0o700, parents=True, exist_ok=True)
            with (self._folder / f"{day_of(line['at'])}.jsonl").open("a") as file:
                # The line break comes first, so that a cut line spoils no other.
                file.write(f"\n{json.dumps(line)}")
        except OSError as error:
            warn_once(f"The LLM usage cannot be stored: {error}")

    def read(self, day: str | None) -> Iterator[Message]:
        for file in sorted(self._folder.glob(f"{day or '*'}.jsonl")):
            for text in filter(None, file.read_bytes().splitlines()):
                try:
                    yield json.loads(text)
                except ValueError:
                    warn_once(f"{file} has a damaged line, whose LLM call is not counted.")
