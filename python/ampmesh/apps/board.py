"""The task board of a git repository: add tasks, take one, and hand in commits for the merge queue."""

import asyncio
import posixpath
import re
import secrets
import time
import unicodedata
from collections.abc import Iterable
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from ..connection.connection import Connection
from ..protocol.wire import AmpError, Message, log, new_id
from ..queue.queues import RENEW_SECONDS_MAX, WAIT_MS, Queue
from .git import GitError, create_bundle, find_root_commit, git, has_commit, read_bundle

TRIES = 5
TRACE = {"kind": "edited", "amount": 1, "halfLifeMs": 15 * 60_000}
FRESH_AMOUNT_MIN = 0.25
KEYS_MAX = 100
PATH_CHARS_MAX = 510


@dataclass(frozen=True)
class BoardTask:
    id: str
    state: str
    """The task's state: "ready", "held", "blocked" or "landed"."""
    title: str
    paths: list[str]
    after: list[str]
    reason: str | None
    """Who holds the task, what blocks it, or why it was reopened."""


@dataclass
class HeldTask:
    """A claimed task.

    The lease is renewed until you pass the task on. Methods raise AMP-2008 once the lease has ended.
    """

    id: str
    fencing: int
    text: str
    paths: list[str]
    base: str
    """The commit to start from. Your repository has it."""
    notes: list[str]
    earlier_commit: str | None
    rejection: str | None
    """Why the merge queue reopened the task, with the end of its log."""
    recently_edited: list[str]
    _board: "Board" = field(repr=False)
    _renewal: asyncio.Task[None] = field(repr=False)
    _step: int = field(default=0, repr=False)
    _needs_sandbox: bool = field(default=False, repr=False)

    async def hand_in(self, commit: str = "HEAD") -> None:
        """Pass a branch or commit to the merge queue. The task closes when it lands."""
        self._step += 1
        payload = await self._board._bundle_work(commit)
        # The commits may continue the commits of a sandboxed worker.
        if self._needs_sandbox:
            payload["value"]["needsSandbox"] = True
        await self._board._report("checkpoint", self.id, self.fencing, step=self._step, **payload)
        await self._release(stage="land")

    async def ask(self, question: str) -> None:
        """Give the task back. It stays blocked until somebody adds a note."""
        await self._release(question=question)

    async def give_back(self) -> None:
        await self._release()

    async def _release(self, **fields: str) -> None:
        await self._board._report("release", self.id, self.fencing, **fields)
        self._renewal.cancel()


class Board:
    """Get one with `await agent.board(folder)`."""

    def __init__(self, connection: Connection, folder: str) -> None:
        """Blocks. Raises `AmpError` outside a repository, and in a shallow clone."""
        self._connection = connection
        self.repository = git(folder, "rev-parse", "--show-toplevel")
        if Path(self.repository) == Path.home():
            raise AmpError("AMP-1502", "This git repository is your home folder, which cannot have a task board.")
        self.name = f"board-{find_root_commit(self.repository)[:12]}"
        self._queue, self._branch = Queue(connection, self.name), Queue(connection, f"{self.name}.branch")

    async def add(
        self, text: str, *, id: str | None = None, after: Iterable[str] = (), paths: Iterable[str] = ()
    ) -> str:
        """Add a task and return its id. The first one shares the repository's history with the mesh."""
        if isinstance(after, str) or isinstance(paths, str) or not text.strip():
            raise AmpError("AMP-1502", "A task needs a text, and `after` and `paths` must be lists.")
        id = id or secrets.token_hex(5)
        lists = {"after": list(after), "keys": list(dict.fromkeys(map(_key_of, paths)))}
        task = {"id": id, "label": " ".join(text.split())[:100], "stage": "work", "tries": TRIES}
        await self._ensure_branch()
        terms = {name: items for name, items in lists.items() if items}
        await self._queue._call("add", {"tasks": [{**task, **terms, **await self._queue._pack(text, beside=terms)}]})
        return id

    async def tasks(self) -> list[BoardTask]:
        """All tasks except cancelled ones, the oldest first."""
        found: dict[str, Message] = {}
        for state in ("working", "waiting", "working", "dead", "done"):
            cursor: Message | None = {}
            while cursor is not None:
                page = await self._queue._request("list", {"state": state, **cursor})
                found.update((task["id"], task) for task in page["items"])
                cursor = {"after": page["explain"]["next"]} if "next" in page["explain"] else None
        holders = [
            task for task in found.values() if "endedAt" not in task and ("lease" in task or task.get("isReserved"))
        ]
        reserved = {key: holder["id"] for holder in holders for key in holder.get("keys", [])}
        return [
            _describe(task, reserved) for task in sorted(found.values(), key=lambda t: t.get("firstSeq") or t["seq"])
        ]

    async def take(self, id: str | None = None, *, wait: float = 0) -> HeldTask | None:
        """Claim a ready task with its paths, preferably away from recent edits. Waits up to `wait` seconds."""
        fresh = await self._list_fresh_paths()
        terms = {"stage": "work", "avoid": [f"./{path}" for path in fresh], **({"id": id} if id else {})}
        ends_at = time.monotonic() + wait
        while True:
            wait_ms = round(max(0, min(WAIT_MS, (ends_at - time.monotonic()) * 1000)))
            if claimed := await self._queue._call("claim", {**terms, "waitMs": wait_ms}):
                break
            if time.monotonic() >= ends_at:
                return None
        renewal = self._connection.spawn(self._renew(claimed[0]))
        try:
            return await self._prepare(claimed[0], fresh, renewal)
        except BaseException:
            renewal.cancel()
            self._connection.spawn(self._report("release", claimed[0]["id"], claimed[0]["fencing"]))
            raise

    async def note(self, id: str, text: str) -> None:
        """Add a note to any open task. This also answers its question."""
        await self._queue._call("tell", {"id": id, "about": new_id(), "text": text})

    async def _prepare(self, claimed: Message, fresh: list[str], renewal: asyncio.Task[None]) -> HeldTask:
        base = await self._fetch_branch()
        saved = claimed.get("checkpoint", {})
        work = await self._queue._unpack(saved) if saved.get("files") else {}
        try:
            if work:
                await self._download(saved["files"][0], work["commit"], True)
        except GitError as error:
            work = {"rejection": f"The earlier commits cannot be used. {error}"}
        keys = claimed.get("keys", [])
        return HeldTask(
            id=claimed["id"],
            fencing=claimed["fencing"],
            text=str(await self._queue._unpack(claimed)),
            paths=[key.removeprefix("./") for key in keys],
            base=base,
            notes=[note["text"] for note in claimed.get("notes", [])],
            earlier_commit=work.get("commit"),
            rejection=work.get("rejection"),
            recently_edited=[path for path in fresh if any(_overlap(f"./{path}", key) for key in keys or ["."])],
            _board=self,
            _renewal=renewal,
            _needs_sandbox=work.get("needsSandbox") is True,
        )

    async def _renew(self, claimed: Message) -> None:
        while True:
            await asyncio.sleep(min(RENEW_SECONDS_MAX, claimed["leaseMs"] / 4000))
            try:
                await self._report("renew", claimed["id"], claimed["fencing"])
            except AmpError as error:
                log.warning("the lease of task %s was not renewed: %s", claimed["id"], error)
                if error.code == "AMP-2008":
                    return

    async def _report(self, verb: str, id: str, fencing: int, **fields: Any) -> None:
        [answer] = await self._queue._call(verb, {"tasks": [{"id": id, "fencing": fencing, **fields}]})
        if "refused" in answer:
            raise AmpError("AMP-2008", f"Task {id} is no longer held under the fencing number {fencing}.")

    async def _ensure_branch(self) -> None:
        try:
            await self._branch._call("show", {"id": "branch"})
        except AmpError as error:
            if error.code != "AMP-2002":
                raise
            commit = await self._git("rev-parse", "--verify", "HEAD")
            value = {"format": 1, "links": [{"commit": commit, "count": 0}], "unclosed": []}
            task = {"id": "branch", "stage": "land", "tries": 100, "value": value}
            await self._branch._call("add", {"tasks": [{**task, "files": [await self._upload(commit, None)]}]})

    async def _fetch_branch(self) -> str:
        """Gives the repository the board's commit, as `ampmesh/board`, and returns it."""
        [task] = await self._branch._call("show", {"id": "branch"})
        payload = task.get("saved") or task["input"]
        branch = await self._branch._unpack(payload)
        if branch.get("format") != 1:
            raise AmpError("AMP-1007", f"The queue {self._branch.name} has a format that this release cannot read.")
        commits = [str(link["commit"]) for link in branch["links"]]
        missing_from = len(commits)
        while missing_from > 0 and not await asyncio.to_thread(has_commit, self.repository, commits[missing_from - 1]):
            missing_from -= 1
        for at in range(missing_from, len(commits)):
            await self._download(payload["files"][at], commits[at], at > 0)
        await self._git("update-ref", "refs/ampmesh/board", commits[-1])
        return commits[-1]

    async def _bundle_work(self, revision: str) -> Message:
        commit = await self._git("rev-parse", "--verify", "--end-of-options", f"{revision}^{{commit}}")
        base = await self._fetch_branch()
        fork = await self._git("merge-base", base, commit)
        if fork == commit:
            raise AmpError("AMP-1502", f"{revision} has no commit that the board lacks. Commit your work first.")
        changed = (await self._git("diff-tree", "-r", "--name-only", "-z", fork, commit)).split("\0")
        usable = [path for path in changed if 0 < len(path) <= PATH_CHARS_MAX and path.isprintable()]
        for path in usable[:KEYS_MAX]:
            location = f"{self.name}/{unicodedata.normalize('NFC', path)}"
            await self._connection.request(type="deposit", space="commons", location=location, **TRACE)
        return {"value": {"commit": commit}, "files": [await self._upload(commit, base)]}

    async def _list_fresh_paths(self) -> list[str]:
        prefix = f"{self.name}/"
        sensed = await self._connection.request(type="sense", space="commons", location=prefix, prefix=True)
        paths = [
            trace["location"].removeprefix(prefix)
            for trace in sorted(sensed["traces"], key=lambda trace: -trace["amount"])
            if trace["kind"] == TRACE["kind"]
            and trace["amount"] >= FRESH_AMOUNT_MIN
            and trace["authors"] != [self._connection.did]
        ]
        return [path for path in paths if len(path) <= PATH_CHARS_MAX][:KEYS_MAX]

    async def _upload(self, tip: str, base: str | None) -> Message:
        bundle = await asyncio.to_thread(create_bundle, self.repository, tip, base)
        return await asyncio.to_thread(self._connection.node.keep, f"{tip[:12]}.bundle", bundle)

    async def _download(self, file: Message, tip: str, is_strict: bool) -> None:
        bundle = await asyncio.to_thread(self._connection.node.fetch, "GET", f"/blobs/{file['sha256']}")
        await asyncio.to_thread(read_bundle, self.repository, bundle, tip, is_strict)

    async def _git(self, *args: str) -> str:
        return await asyncio.to_thread(git, self.repository, *args)


def _key_of(given: str) -> str:
    """All keys begin with ".", so that "." reserves the whole repository. A pattern stands for its folder."""
    path = unicodedata.normalize("NFC", given).replace("\\", "/")
    path = posixpath.normpath(re.sub(r"[^/]*\*.*", "", path, flags=re.DOTALL))
    if not given or re.match(r"/|\.\.(/|$)|\w:/", path):
        raise AmpError("AMP-1502", f"{given!r} is not a path inside the repository, relative to its top folder.")
    return path if path == "." else f"./{path}"


def _overlap(a: str, b: str) -> bool:
    return f"{a}/".startswith(f"{b}/") or f"{b}/".startswith(f"{a}/")


def _describe(task: Message, reserved: dict[str, str]) -> BoardTask:
    state, reason = _judge(task, reserved)
    paths = [key.removeprefix("./") for key in task.get("keys", [])]
    return BoardTask(task["id"], state, task.get("label", ""), paths, task.get("after", []), reason)


def _judge(task: Message, reserved: dict[str, str]) -> tuple[str, str | None]:
    if task["state"] == "done":
        return "landed", None
    if task["state"] == "dead":
        return "blocked", f"failed ({task.get('reason')})"
    if task.get("stage") == "land":
        return "held", "handed in"
    if "lease" in task:
        return "held", f"by {task['lease']['name']}"
    if "question" in task:
        return "blocked", f"has a question (answer with a note): {task['question']}"
    if "blockedBy" in task:
        return "blocked", f"after {', '.join(task['blockedBy'])}"
    for key in task.get("keys", []):
        for other, holder in reserved.items():
            if _overlap(key, other):
                return "blocked", f"{key.removeprefix('./')} is reserved by {holder}"
    error = task["attempts"][-1].get("error") if task["attempts"] else None
    return "ready", error and f"reopened: {error}"
