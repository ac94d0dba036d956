#!/usr/bin/python3
"""Divides the CPU time of batched produce into its parts, in ns per byte, for a single node and for a follower.

It needs `perf`, permission to profile the kernel, and an idle machine.
"""

import argparse
import collections
import contextlib
import json
import pathlib
import re
import signal
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))
from brokers.cluster import Cluster
from harness import BUILD

GENERATOR = BUILD / "tests/benchmarks/kafka_load"
# A sample belongs to the first part whose pattern matches a function on its stack.
PARTS = {
    "Writing to the page cache": r"vfs_write|sys_pwrite",
    "Receiving": r"sys_recvfrom",
    "Sending": r"sys_sendmsg|sys_sendto|sys_sendfile",
    "Checksum": r"crc32",
    "Validating records": r"RecordReader|validate",
    "Handing over between threads, and polling": r"futex|eventfd|epoll|sem_post|sem_wait|Mailbox|Offload::wake",
    "Allocation": r"malloc|operator new|operator delete|_int_free|exc_page_fault",
    "The rest": r"",
}


@contextlib.contextmanager
def profiled(pid: int, output: pathlib.Path) -> Iterator[None]:
    with subprocess.Popen(["perf", "record", "-q", "-F", "2000", "-g", "-o", str(output), "-p", str(pid)]) as perf:
        time.sleep(0.5)
        try:
            yield
        finally:
            perf.send_signal(signal.SIGINT)


def shares_of(profile: pathlib.Path) -> dict[str, float]:
    text = subprocess.check_output(["perf", "script", "-i", str(profile), "-F", "ip,sym", "--no-inline"], text=True)
    stacks = [stack for stack in text.split("\n\n") if stack.strip()]
    counts = collections.Counter(next(part for part, pattern in PARTS.items() if re.search(pattern, stack)) for stack in stacks)
    return {part: counts[part] / len(stacks) for part in PARTS}


def cpu_nanoseconds(pid: int) -> int:
    return sum(int(path.read_text().split()[0]) for path in pathlib.Path(f"/proc/{pid}/task").glob("*/schedstat"))


def measure(program: pathlib.Path, nodes: int, folder: pathlib.Path, megabytes: int) -> dict[str, float]:
    """Profiles the last node. The first one leads all partitions."""
    with Cluster(folder / str(nodes), nodes, program) as cluster:
        cluster.replicas = lambda _: cluster.nodes  # type: ignore[method-assign,assignment]
        load = [str(GENERATOR), "produce", "--port", str(cluster.nodes[0].port), "--topic", cluster.create_topic(4),
                "--megabytes", str(megabytes), "--milliseconds", "20000"]
        pid = cluster.nodes[-1].process.pid
        subprocess.run(load, check=True, stdout=subprocess.DEVNULL)
        before = cpu_nanoseconds(pid)
        sent = json.loads(subprocess.check_output(load))["bytes"]
        total = (cpu_nanoseconds(pid) - before) / sent  # without the profiler's overhead
        with profiled(pid, folder / "perf.data"):
            subprocess.run(load, check=True, stdout=subprocess.DEVNULL)
    return {part: share * total for part, share in shares_of(folder / "perf.data").items()} | {"Total": total}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=pathlib.Path, help="the path of squall-broker")
    parser.add_argument("--megabytes", type=int, default=400, help="the size of each of three rounds")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        single, follower = (measure(options.program.resolve(), nodes, pathlib.Path(folder), options.megabytes) for nodes in (1, 2))
    print("| Part | Single node | Follower |\n| --- | --- | --- |")
    for part in single:
        print(f"| {part} | {single[part]:.3f} | {follower[part]:.3f} |")


if __name__ == "__main__":
    main()
