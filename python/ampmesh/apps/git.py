"""Git for the task board: bundles without refs, and no hooks. Every function blocks."""

import os
import re
import subprocess

from ..protocol.wire import AmpError

COMMIT = re.compile(r"[0-9a-f]{40}([0-9a-f]{24})?")
# Git sets these for its hooks. They would redirect every command to the repository of the hook.
LOCATION = re.compile(r"GIT_(DIR|WORK_TREE|INDEX_FILE|COMMON_DIR|OBJECT_DIRECTORY|PREFIX)")


class GitError(AmpError):
    """Git failed, or cannot use a repository or bundle."""

    def __init__(self, message: str) -> None:
        super().__init__("AMP-1520", message)


def run_git(folder: str, *args: str, stdin: bytes = b"") -> bytes:
    env = {name: value for name, value in os.environ.items() if not LOCATION.fullmatch(name)}
    env.update(GIT_NO_LAZY_FETCH="1", GIT_NO_REPLACE_OBJECTS="1", GIT_OPTIONAL_LOCKS="0")
    settings = ["-c", f"core.hooksPath={os.devnull}", "-c", "core.filesRefLockTimeout=5000"]
    try:
        ended = subprocess.run(["git", "-C", folder, *settings, *args], input=stdin, capture_output=True, env=env)
    except OSError as error:
        raise GitError(f"git could not be started: {error}") from None
    if ended.returncode != 0:
        raise GitError(f"git {args[0]} failed: {ended.stderr.decode(errors='replace').strip()}")
    return ended.stdout


def git(folder: str, *args: str) -> str:
    return os.fsdecode(run_git(folder, *args)).removesuffix("\n")


def find_root_commit(repository: str) -> str:
    root = git(repository, "rev-list", "--first-parent", "--max-parents=0", "HEAD", "--")
    if re.match(r"tree \w+\nparent ", git(repository, "cat-file", "commit", root)):
        raise GitError(f'{repository} is a shallow clone. Run "git fetch --unshallow" there.')
    return root


def has_commit(repository: str, commit: str) -> bool:
    if not COMMIT.fullmatch(commit):
        raise GitError(f"{commit!r} is not the id of a commit.")
    return run_git(repository, "cat-file", "--batch-check=%(objecttype)", stdin=f"{commit}\n".encode()) == b"commit\n"


def create_bundle(repository: str, tip: str, base: str | None) -> bytes:
    """The history of `tip` without the history of `base`."""
    signature = "# v3 git bundle\n@object-format=sha256" if len(tip) == 64 else "# v2 git bundle"
    header = f"{signature}\n" + (f"-{base}\n" if base else "") + f"{tip} HEAD\n\n"
    revisions = f"{tip}\n" + (f"^{base}\n" if base else "")
    flags = ["--revs", "--thin", "--delta-base-offset", "--stdout", "--quiet"]
    return header.encode() + run_git(repository, "pack-objects", *flags, stdin=revisions.encode())


def read_bundle(repository: str, bundle: bytes, tip: str, is_strict: bool) -> None:
    """Adds a bundle's objects. With `is_strict`, git rejects malformed objects and paths such as `.git`."""
    if not re.match(rb"# v[23] git bundle\n", bundle):
        raise GitError("The file is not a git bundle.")
    flags = ["--strict"] if is_strict else []
    run_git(repository, "index-pack", "--stdin", "--fix-thin", *flags, stdin=bundle.partition(b"\n\n")[2])
    if not has_commit(repository, tip):
        raise GitError(f"The git bundle does not contain the commit {tip}.")
