"""Starts the nodes and workers of the comparison on this machine. Each ends with the given stack."""

import json
import os
import subprocess
import sys
import time
from contextlib import ExitStack
from pathlib import Path

HERE = Path(__file__).parent
NODES = ["n0", "n1", "n2"]


def start_python(stack: ExitStack, log: Path, *words: str, **variables: str) -> subprocess.Popen[bytes]:
    with log.open("w") as file:
        process = subprocess.Popen([sys.executable, *words], stdout=file, stderr=file, env=os.environ | variables)
    stack.callback(process.wait)
    stack.callback(process.terminate)
    return process


def wait_for_line(process: subprocess.Popen[bytes], log: Path, text: str) -> str:
    while process.poll() is None:
        for line in log.read_text().splitlines():
            if text in line:
                return line
        time.sleep(0.2)
    sys.exit(f"{log.stem} has ended:\n{log.read_text()}")


def start_nodes(stack: ExitStack, folder: Path) -> None:
    # This keeps the nodes apart from any other mesh of this machine.
    for name in [one for one in os.environ if one.startswith("AMPMESH_")]:
        del os.environ[name]
    os.environ["AMPMESH_HOME"] = str(folder)

    addresses: list[str] = []
    for name in NODES:
        flags = ["--name", name, "--data", str(folder / name), "--mesh", "model-pool", "--embedder", "builtin"]
        flags += ["--port", "0", "--listen", "/ip4/127.0.0.1/tcp/0"]
        if addresses:
            flags += ["--bootstrap", ",".join(addresses)]

        log = folder / f"{name}.log"
        node = start_python(stack, log, "-m", "ampmesh", "node", *flags)
        addresses += json.loads(wait_for_line(node, log, '"msg":"ready"'))["addresses"]


def start_workers(stack: ExitStack, folder: Path, names: list[str]) -> dict[str, subprocess.Popen[bytes]]:
    workers = {}
    for at, name in enumerate(names):
        # Offline, a load does not ask the hub for updates, which would count against plain calls.
        variables = {"AMPMESH_NODE": NODES[at % len(NODES)], "HF_HUB_OFFLINE": "1", "OMP_NUM_THREADS": "1"}
        workers[name] = start_python(stack, folder / f"{name}.log", str(HERE / "worker.py"), name, **variables)

    for name, process in workers.items():
        wait_for_line(process, folder / f"{name}.log", "joined")
    return workers
