#!/usr/bin/python3
"""The share of produce throughput that the scrubber costs at its default rate. Exits with 1 if it is above the goal of 3 %.

Two brokers run side by side with the same closed segments, and only one of them scrubs. librdkafka's load generator produces to each in
turn, while the other broker is frozen. The result is the median ratio of those pairs. Halfway, the brokers restart and change roles.
"""

import argparse
import contextlib
import pathlib
import re
import statistics
import sys
import tempfile
import time
import urllib.request

from rdkafka_load import Generator  # first: it puts tests/clients on the module path

# isort: split
from harness import Broker, free_port
from wire_codec import Client, squall_messages

GOAL = 0.97
DEFAULT_SCRUB_RATE = 4 << 20
MESSAGES = squall_messages()
RECORD_BYTES = 1024
RECORDS = 100_000  # in each measurement
STORED_RECORDS = 150_000


class Node(Broker):
    def __init__(self, directory, program):
        self.program = program
        self.metrics_port = free_port()
        super().__init__(directory, squall_metrics_port=self.metrics_port, log_segment_bytes=32 << 20, log_segment_delete_delay_ms=0,
                         squall_log_scrub_interval_ms=1, replica_high_watermark_checkpoint_interval_ms=200)

    def start_with(self, scrubs):
        self.properties["squall.log.scrub.bytes.per.second"] = None if scrubs else 0
        self.start(program=self.program)

    def scrubbed_bytes(self):
        with urllib.request.urlopen(f"http://127.0.0.1:{self.metrics_port}/metrics", timeout=10) as response:
            found = re.search(r"(?m)^squall_broker_scrub_bytes_total (\d+)", response.read().decode())
        return int(found[1]) if found else 0

    def measure(self, generator):
        """Records per second, and bytes per second that the scrubber read meanwhile."""
        self.resume()
        with contextlib.closing(Client(self.port, MESSAGES)) as client:
            client.call("CreateTopics", 7, topics=[{"name": "measured", "num_partitions": 1, "replication_factor": 1,
                                                    "configs": [{"name": "segment.bytes", "value": str(1 << 30)}]}])
            before, begun = self.scrubbed_bytes(), time.monotonic()
            rate = generator.produce(self.address, "measured", RECORDS, RECORD_BYTES, partition=0)
            scrub_rate = (self.scrubbed_bytes() - before) / (time.monotonic() - begun)
            client.call("DeleteTopics", 5, topic_names=["measured"], timeout_ms=30_000)
        while any(self.log_dir.glob("measured-*")):
            time.sleep(0.01)
        self.pause()
        return rate, scrub_rate


def measure_pairs(generator, scrubbing, idle, seconds):
    """(rate with the scrubber, rate without it, bytes scrubbed per second) of each pair."""
    for node in (scrubbing, idle):
        node.start_with(scrubs=node is scrubbing)
    while scrubbing.scrubbed_bytes() == 0:
        time.sleep(0.05)
    for node in (scrubbing, idle):
        node.measure(generator)  # warms up, and freezes the node
    pairs = []
    end = time.monotonic() + seconds
    while len(pairs) < 2 or time.monotonic() < end:
        order = (scrubbing, idle) if len(pairs) % 2 else (idle, scrubbing)
        rates = {node: node.measure(generator) for node in order}
        pairs.append((rates[scrubbing][0], rates[idle][0], rates[scrubbing][1]))
    for node in (scrubbing, idle):
        node.resume()
        node.stop()
    return pairs


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help="the path of squall-broker")
    parser.add_argument("--seconds", type=float, default=90, help="time spent on measurements")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="squall-scrub-") as directory:
        generator = Generator(pathlib.Path(directory))
        nodes = [Node(pathlib.Path(directory, name), options.program.resolve()) for name in ("one", "two")]
        with nodes[0], nodes[1]:
            for node in nodes:
                node.start_with(scrubs=False)
                generator.produce(node.address, "stored", STORED_RECORDS, RECORD_BYTES, partition=0)
                node.stop()
            pairs = [pair for roles in (nodes, nodes[::-1]) for pair in measure_pairs(generator, *roles, options.seconds / 2)]
    scrubbing, idle, scrub_rate = (statistics.median(values) for values in zip(*pairs, strict=True))
    ratios = sorted(one / other for one, other, _ in pairs)
    ratio = statistics.median(ratios)
    outside = max(int(len(ratios) / 2 - 0.98 * len(ratios) ** 0.5), 0)  # the ranks of a median's 95 % confidence interval
    print(f"{len(pairs)} pairs: {scrubbing:,.0f} records/s while scrubbing {scrub_rate / 2**20:.1f} MiB/s, {idle:,.0f} records/s without")
    print(f"ratio {ratio:.3f} (95 % interval {ratios[outside]:.3f} to {ratios[-1 - outside]:.3f}); "
          f"goal ≥ {GOAL}: {'met' if ratio >= GOAL else 'missed'}")
    if scrub_rate < DEFAULT_SCRUB_RATE * 0.75:
        sys.exit("the scrubber read at less than 75 % of its rate, so the ratio proves nothing")
    return int(ratio < GOAL)


if __name__ == "__main__":
    sys.exit(main())
