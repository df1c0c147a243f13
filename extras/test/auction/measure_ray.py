"""Prints the CPU time and the rate of Ray's empty tasks, four at a time. Run it in a namespace with only loopback."""

import json
import time

import psutil
import ray

COUNT = 2_000
AT_ONCE = 4


@ray.remote
def probe(plot: int) -> str:
    return "dry"


def repeat() -> None:
    running = []
    for plot in range(COUNT):
        running.append(probe.remote(plot))
        if len(running) == AT_ONCE:
            done, running = ray.wait(running)
            ray.get(done)
    ray.get(running)


def read_cpu_seconds() -> float:
    own = psutil.Process()
    return sum(sum(one.cpu_times()[:2]) for one in [own, *own.children(recursive=True)])


ray.init(num_cpus=3, include_dashboard=False, object_store_memory=100_000_000, _node_ip_address="127.0.0.1")
repeat()

cpu_before = read_cpu_seconds()
started_at = time.monotonic()
repeat()
rate = COUNT / (time.monotonic() - started_at)
print(json.dumps({"way": "ray", "cpuMs": 1000 * (read_cpu_seconds() - cpu_before) / COUNT, "rate": rate}))
