#!/usr/bin/python3
"""Start-up time, memory, idle CPU and pace of `squall serve` with 3 brokers and 3 controllers. Exits with 1 if it misses a goal.

An outside librdkafka producer writes 100-byte records with acks=all, at a fixed rate, to six partitions with three replicas each.
"""

import argparse
import contextlib
import json
import os
import pathlib
import re
import statistics
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator

from confluent_kafka import Producer

READY_GOAL_S = 0.5
MEMORY_GOAL_MIB = 100
SCENARIO = """title = "Serving an outside producer"
[cluster]
brokers = 3
controllers = 3
[[topic]]
name = "orders"
partitions = 6
replication = 3
config = { min.insync.replicas = 2 }
"""


@contextlib.contextmanager
def serving(program: str, scenario: pathlib.Path) -> Iterator[tuple[subprocess.Popen, str]]:
    command = [program, "serve", str(scenario), "--json", "--timeout", "10m"]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as process:
        try:
            line = process.stderr.readline()
            found = re.match(r"ready: BOOTSTRAP_SERVERS=(\S+)", line)
            if not found:
                raise SystemExit(f"squall serve did not start: {line}")
            yield process, found[1]
        finally:
            process.kill()


def peak_mib(pid: int) -> float:
    return int(re.search(r"VmHWM:\s+(\d+)", pathlib.Path(f"/proc/{pid}/status").read_text())[1]) / 1024


def cpu_seconds(pid: int) -> float:
    fields = pathlib.Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def produce(servers: str, rate: int, seconds: int) -> tuple[list[float], float]:
    """The latencies of the acknowledged records, and the time from the first record to the last acknowledgement."""
    latencies = []

    def delivered(error, message) -> None:
        if error is None:
            latencies.append(message.latency())

    producer = Producer({"bootstrap.servers": servers, "enable.idempotence": True, "linger.ms": 5, "on_delivery": delivered,
                         "queue.buffering.max.messages": rate * seconds + 1})
    producer.produce("orders", b"connect")
    producer.flush(60)
    latencies.clear()
    begun, sent = time.monotonic(), 0
    while sent < rate * seconds:
        for _ in range(min(int((time.monotonic() - begun) * rate), rate * seconds) - sent):
            producer.produce("orders", os.urandom(100), partition=sent % 6)
            sent += 1
        producer.poll(0.001)
    producer.flush(120)
    return latencies, time.monotonic() - begun


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program")
    parser.add_argument("--rate", type=int, default=20_000, help="records per second")
    parser.add_argument("--seconds", type=int, default=10, help="of the idle phase, and of the load")
    arguments = parser.parse_args()
    with tempfile.TemporaryDirectory() as folder:
        scenario = pathlib.Path(folder) / "serve.toml"
        scenario.write_text(SCENARIO)
        starts = []
        for _ in range(5):
            begun = time.monotonic()
            with serving(arguments.program, scenario) as (process, _):
                starts.append((time.monotonic() - begun, peak_mib(process.pid)))
        with serving(arguments.program, scenario) as (process, servers):
            at_start = cpu_seconds(process.pid)
            time.sleep(arguments.seconds)
            after_idle = cpu_seconds(process.pid)
            latencies, took = produce(servers, arguments.rate, arguments.seconds)
            after_load, loaded_mib = cpu_seconds(process.pid), peak_mib(process.pid)
            process.terminate()
            result = json.loads(process.communicate(timeout=120)[0])
    ready, memory = statistics.median(one[0] for one in starts), max(one[1] for one in starts)
    percentiles = statistics.quantiles(latencies, n=100)
    print(f"ready      {ready:.3f} s (median of 5), {memory:.0f} MiB")
    print(f"idle       {100 * (after_idle - at_start) / arguments.seconds:.1f} % of a core")
    print(f"load       {len(latencies) / took:.0f} records/s, {100 * (after_load - after_idle) / took:.0f} % of a core, {loaded_mib:.0f} MiB")
    print(f"latency    p50 {1000 * percentiles[49]:.1f} ms, p99 {1000 * percentiles[98]:.1f} ms, with linger.ms=5")
    print(f"pace       max lag {1000 * result['serve']['lag_max_s']:.1f} ms, {result['serve']['slipped_s']:.1f} s slipped")
    keeps_pace = result["serve"]["slipped_s"] == 0 and len(latencies) == arguments.rate * arguments.seconds and took < arguments.seconds + 1
    return 0 if ready < READY_GOAL_S and memory < MEMORY_GOAL_MIB and keeps_pace and result["verdict"] == "held" else 1


if __name__ == "__main__":
    sys.exit(main())
