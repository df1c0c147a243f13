"""`agent.runs`. The agent's node stores and reads the runs, with the permissions of the agent's token."""

import asyncio
import json
from collections.abc import AsyncIterator, Callable, Iterable, Mapping, Sequence
from typing import Any, Literal
from urllib.parse import quote, urlencode

from ..calls.values import to_plain_json
from ..connection.node import Node
from ..define.typed import Skill, dump, misuse
from ..protocol.environment import read_environment
from ..protocol.wire import log
from .asking import Budget

Run = dict[str, Any]
InputState = Literal["waiting", "running", "done", "failed", "unknown"]

# The node answers a wait after this time at the latest.
WAIT_MS = 50_000
PAGE_SIZE = 2_000
# Storing 100,000 large inputs takes a while.
TIMEOUT_SECONDS = 600
# These pauses end as soon as a worker, a model or free space is back.
PASSING_CAUSES = ("worker", "service", "store", "feeder")


class Runs:
    """Each result has the fields of docs/reference/runs.md. A run is named by its id or its name."""

    def __init__(self, find_node: Callable[[], Node]) -> None:
        self._find_node = find_node

    async def start_batch(
        self,
        skill: Skill[Any, Any] | str,
        inputs: Iterable[Any],
        *,
        name: str | None = None,
        budget: Budget | None = None,
        concurrency: int | None = None,
        keys: Sequence[str] | None = None,
        kept: Sequence[dict[str, Any]] | None = None,
        repeat: int | None = None,
        reuse: str | None = None,
        timeout: float | None = None,
        cron: str | None = None,
        timezone: str | None = None,
        force: bool = False,
    ) -> str:
        """Store a batch that calls the skill for each input, and return its id. A bad input starts nothing.

        With `cron`, it stores a schedule. That keeps its inputs, so a skill with effects needs `force`.
        """
        if isinstance(inputs, str | bytes | dict):
            raise misuse("`start_batch` takes a skill, and then a list.", "batches")

        values = [_to_json(skill, f"Input {number}", value) for number, value in enumerate(inputs, 1)]
        body = {
            "inputs": values,
            "name": name,
            "budget": budget,
            "concurrency": concurrency,
            "keys": keys and [*keys],
            "kept": kept and [*kept],
            "repeat": repeat,
            "reuse": reuse,
            "timeoutMs": None if timeout is None else round(timeout * 1_000),
            "cron": cron,
            "timezone": timezone,
            "force": force or None,
        }
        path = f"/skills/{quote(skill if isinstance(skill, str) else skill.name, safe='')}/batches"
        return str(json.loads(await self._send("POST", path, body))["id"])

    async def list(self) -> Sequence[Run]:
        """The runs of this token, the latest first."""
        return [*json.loads(await self._send("GET", "/runs"))["runs"]]

    async def show(self, run: str) -> Run:
        return dict(json.loads(await self._send("GET", _path_of(run))))

    async def follow(self, run: str) -> Run:
        """Wait until the run has ended, or has paused for a reason that does not pass by itself."""
        while True:
            shown = dict(json.loads(await self._send("GET", _path_of(run), query={"waitMs": WAIT_MS})))
            will_pass = shown.get("batch", {}).get("pause", {}).get("cause") in PASSING_CAUSES
            has_stopped = "endedAt" in shown or ("batch" in shown and shown["state"] == "cancelled")
            if has_stopped or (shown["state"] == "paused" and not will_pass):
                return shown
            run = shown["id"]

    async def results(self, batch: str, *, states: Sequence[InputState] = ()) -> AsyncIterator[dict[str, Any]]:
        """The inputs of a batch with their results so far, in their order. `states` lists only some."""
        path = f"{_path_of((await self.show(batch))['id'])}/results"
        query: dict[str, object] = {"count": PAGE_SIZE, "states": ",".join(states)}
        while True:
            page = [json.loads(line) for line in (await self._send("GET", path, query=query)).splitlines()]
            for record in page:
                yield record
            if len(page) < PAGE_SIZE:
                return
            query["after"] = page[-1]["number"]

    async def judge(
        self,
        batches: Sequence[str],
        skill: str,
        *,
        expect: str | None = None,
        field: str | None = None,
        budget: Budget | None = None,
    ) -> str:
        """Start a batch in which the skill judges the results. Once it ends, give its id to `score` as `verdicts`."""
        body = {"runs": [*batches], "expect": expect, "field": field, "budget": budget}
        return str(json.loads(await self._send("POST", f"/skills/{quote(skill, safe='')}/verdicts", body))["id"])

    async def score(
        self,
        batches: Sequence[str],
        *,
        expect: str | None = None,
        field: str | None = None,
        by: str | None = None,
        verdicts: str | None = None,
    ) -> dict[str, Any]:
        """Each batch's accuracy and its difference from the first, and the first 100 cases in which they differ."""
        query = {"runs": ",".join(batches), "expect": expect, "field": field, "by": by, "verdicts": verdicts}
        return dict(json.loads(await self._send("GET", "/scores", query=query)))

    async def cancel(self, run: str) -> None:
        """A batch keeps its results."""
        await self._send("POST", f"{_path_of(run)}/cancel", {})

    async def retry(
        self, run: str, *, budget: Budget | None = None, concurrency: int | None = None, force: bool = False
    ) -> str:
        """Repeat what has failed, and continue after a pause. Returns the id under which the run continues.

        A batch keeps the limits that are not named. With effects, only `force` repeats an unknown input.
        """
        changes = {"budget": budget, "concurrency": concurrency, "force": force or None}
        reply = json.loads(await self._send("POST", f"{_path_of(run)}/retry", changes))
        if count := reply.get("unknownCount"):
            log.warning("The retry leaves inputs whose outcome is unknown: %d. Only `force=True` repeats those.", count)
        return str(reply["id"])

    async def delete(self, batch: str) -> None:
        """Delete a batch that has ended, with its inputs and results. It takes an id, or the name of an own batch."""
        await self._send("DELETE", _path_of(batch))

    async def _send(
        self, method: str, path: str, body: Mapping[str, Any] | None = None, query: Mapping[str, object] | None = None
    ) -> bytes:
        terms = {name: value for name, value in {**(query or {}), "environment": read_environment()}.items() if value}
        fields = None if body is None else {name: value for name, value in body.items() if value is not None}
        sent = None if fields is None else json.dumps(fields).encode()

        def send() -> bytes:
            with self._find_node().open(
                method, f"{path}?{urlencode(terms)}", sent, timeout=TIMEOUT_SECONDS
            ) as response:
                return response.read()

        return await asyncio.to_thread(send)


def _path_of(run: str) -> str:
    return f"/runs/{quote(run, safe='')}"


def _to_json(skill: Skill[Any, Any] | str, what: str, given: Any) -> Any:
    return to_plain_json(what, given) if isinstance(skill, str) else dump(what, skill.input, given)
