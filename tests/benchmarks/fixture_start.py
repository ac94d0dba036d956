#!/usr/bin/python3
"""Start and stop times of the Python fixtures, and the time to the broker's first transaction and group read.

Exits with 1 if the broker's median start, with one topic, exceeds 100 ms. Use a release build.
"""

import argparse
import collections
import os
import pathlib
import statistics
import sys
import time

from confluent_kafka import Consumer, Producer

sys.path.insert(0, str(pathlib.Path(__file__).resolve().parents[2] / "tools/bindings/python"))
from squall_kafka import Broker, Cluster  # noqa: E402

START_MS_MAX = 100


def write_transaction(servers):
    producer = Producer({"bootstrap.servers": servers, "transactional.id": "benchmark", "log_level": 0})
    producer.list_topics("orders", 60)
    producer.init_transactions(60)
    producer.begin_transaction()
    producer.produce("orders", "1")
    producer.commit_transaction(60)


def read_in_group(servers):
    consumer = Consumer({"bootstrap.servers": servers, "group.id": "benchmark", "auto.offset.reset": "earliest"})
    consumer.subscribe(["orders"])
    assert consumer.poll(60).value() == b"1"
    consumer.close()


def main():
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("squall", type=pathlib.Path, help="the program; squall-broker must be next to it")
    parser.add_argument("--runs", type=int, default=20)
    options = parser.parse_args()
    if options.runs < 1:
        parser.error("--runs must be at least 1")
    os.environ.update(SQUALL=str(options.squall.absolute()), SQUALL_BROKER=str(options.squall.absolute().with_name("squall-broker")))
    samples = collections.defaultdict(list)

    def measure(name, action, *arguments):
        start = time.perf_counter()
        action(*arguments)
        samples[name].append((time.perf_counter() - start) * 1000)

    for _ in range(options.runs):
        broker = Broker(topics=["orders"])
        measure("broker start", broker.start)
        measure("first transaction", write_transaction, broker.bootstrap_servers)
        measure("first group read", read_in_group, broker.bootstrap_servers)
        measure("broker stop", broker.stop)
        cluster = Cluster(topics=["orders"], expect={"requests_min": 0})
        measure("cluster start", cluster.start)
        measure("cluster stop", cluster.stop)
    for name, times in samples.items():
        print(f"{name:18} p50 {statistics.median(times):7.1f} ms   max {max(times):7.1f} ms")
    if statistics.median(samples["broker start"]) > START_MS_MAX:
        sys.exit(f"the broker's median start exceeds {START_MS_MAX} ms")


if __name__ == "__main__":
    main()
