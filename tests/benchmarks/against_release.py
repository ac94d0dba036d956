#!/usr/bin/python3
"""Compares two builds of squall-broker in alternating rounds: produce, fetch, and a clean start with many segments."""

import argparse
import contextlib
import json
import pathlib
import statistics
import subprocess
import sys
import tempfile
import time

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[1] / "clients"))
from harness import BUILD, Broker
from wire_codec import Client, squall_messages

MESSAGES = squall_messages()


def create_topic(broker, partitions, **configs):
    with contextlib.closing(Client(broker.port, MESSAGES)) as client:
        client.call("CreateTopics", 7, timeout_ms=30_000, topics=[{"name": "load", "num_partitions": partitions, "replication_factor": 1,
                    "configs": [{"name": key.replace("_", "."), "value": str(value)} for key, value in configs.items()]}])


def load(broker, *arguments):
    """Bytes per second."""
    result = json.loads(subprocess.check_output([BUILD / "tests/benchmarks/kafka_load", *map(str, arguments), "--port", str(broker.port)]))
    return result["bytes"] / result["seconds"]


def timed_start(broker, program):
    begun = time.monotonic()
    with subprocess.Popen([program, "--config", broker.write_properties()], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True) as node:
        next(line for line in node.stdout if "event=node-started" in line)
        seconds = time.monotonic() - begun
        node.terminate()
        node.communicate()
    return {"clean start, time": seconds}


@contextlib.contextmanager
def new_broker(program):
    with tempfile.TemporaryDirectory(prefix="squall-release-") as directory, Broker(directory) as broker:
        yield broker.start(program=program)


def throughput(program):
    with new_broker(program) as broker:
        create_topic(broker, 4)
        rates = {"produce": load(broker, "produce", "--megabytes", 300), "fetch": load(broker, "fetch", "--milliseconds", 300)}
        broker.stop()
        rates["first fetch after a restart"] = load(broker.start(program=program), "fetch", "--once")
        rates["produce, one record per request"] = load(broker, "produce", "--batch-records", 1, "--milliseconds", 300)
    return rates


def fill_segments(broker, count):
    create_topic(broker, 100, segment_index_bytes=12)  # the time index is full after one batch
    while sum(1 for _ in broker.log_dir.glob("load-*/*.log")) < count:
        load(broker, "produce", "--batch-records", 1, "--connections", 100, "--rate", 1000, "--milliseconds", 500)
    broker.stop()


def compare(rounds, measure):
    """Prints the median ratios of measure(0) to measure(1)."""
    pairs = [{side: measure(side) for side in (number % 2, 1 - number % 2)} for number in range(rounds)]
    for name in pairs[0][0]:
        low, median, high = statistics.quantiles([pair[0][name] / pair[1][name] for pair in pairs])
        print(f"{name}: {median:.3f} of the baseline (quartiles {low:.3f} to {high:.3f})", flush=True)


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("program", type=pathlib.Path, help="the path of squall-broker")
    parser.add_argument("baseline", type=pathlib.Path, help="a squall-broker to compare with")
    parser.add_argument("--rounds", type=int, default=20)
    parser.add_argument("--segments", type=int, default=10_000)
    options = parser.parse_args()
    programs = [options.program.resolve(), options.baseline.resolve()]
    compare(options.rounds, lambda side: throughput(programs[side]))
    with new_broker(programs[0]) as first, new_broker(programs[1]) as second:
        for broker in (first, second):
            fill_segments(broker, options.segments)
        compare(options.rounds, lambda side: timed_start((first, second)[side], programs[side]))


if __name__ == "__main__":
    main()
