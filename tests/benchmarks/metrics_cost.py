#!/usr/bin/python3
"""The cost of metrics: the time of a scrape of 10,000 partitions, and produce throughput as a ratio. Exits with 1 if a goal is missed.

For the ratio, librdkafka produces to two brokers in turn while the other is frozen. One has a metrics port and is scraped every second.
The other has none, and is the --baseline program if one is given. Counting cannot be switched off, so only a baseline that was built
without the instrumentation shows its cost.
"""

import argparse
import contextlib
import http.client
import pathlib
import statistics
import sys
import tempfile
import threading
import time

from rdkafka_load import Generator  # first: it puts tests/clients on the module path

# isort: split
from harness import Broker, free_port
from wire_codec import Client, squall_messages

SCRAPE_GOAL_S = 0.1
RATIO_GOAL = 0.98
MESSAGES = squall_messages()
# Records per measurement, their size, and librdkafka's settings. The second is the worst case: the cost is per request.
LOADS = {"1 KiB records in batches": (100_000, 1024, ["linger.ms=5"]),
         "one 100-byte record per request": (30_000, 100, ["linger.ms=0", "batch.num.messages=1"])}


def scrape(port):
    with contextlib.closing(http.client.HTTPConnection("127.0.0.1", port, timeout=30)) as connection:
        connection.request("GET", "/metrics")
        return connection.getresponse().read()


def create_topic(client, name, partitions):
    topics = [{"name": name, "num_partitions": partitions, "replication_factor": 1}]
    if error := client.call("CreateTopics", 7, topics=topics, timeout_ms=60_000)["topics"][0]["error_code"]:
        sys.exit(f"cannot create topic {name}: error {error}")


def measure_scrape(directory, program, partitions):
    """One broker leads all partitions, in topics of 100, and coordinates a group with an offset in each."""
    port = free_port()
    with Broker(directory, squall_metrics_port=port, offsets_topic_num_partitions=1) as broker:
        broker.start(program=program)
        names = [f"application.events.{index}" for index in range(partitions // 100)]
        with contextlib.closing(Client(broker.port, MESSAGES)) as client:
            for name in names:
                create_topic(client, name, 100)
            client.call("FindCoordinator", 3, key="readers")
            for name in names:
                offsets = [{"name": name, "partitions": [{"partition_index": index, "committed_offset": 0} for index in range(100)]}]
                deadline = time.monotonic() + 30
                while client.call("OffsetCommit", 8, group_id="readers", topics=offsets)["topics"][0]["partitions"][0]["error_code"]:
                    if time.monotonic() > deadline:
                        sys.exit("the broker does not accept commits")
        times = []
        for _ in range(21):
            began = time.perf_counter()
            page = scrape(port)
            times.append(time.perf_counter() - began)
    if page.count(b"\nsquall_group_lag_seconds{") != len(names) * 100:
        sys.exit("the page lacks partitions, so its time proves nothing")
    median = statistics.median(times)
    print(f"scrape of {len(names) * 100:,} partitions ({len(page.splitlines()):,} lines, {len(page) / 1e6:.1f} MB): p50 {median * 1e3:.0f} ms, "
          f"max {max(times) * 1e3:.0f} ms; goal < {SCRAPE_GOAL_S * 1e3:.0f} ms: {'met' if median < SCRAPE_GOAL_S else 'missed'}")
    return median < SCRAPE_GOAL_S


class Node(Broker):
    def __init__(self, directory, metrics_port):
        super().__init__(tempfile.mkdtemp(dir=directory), squall_metrics_port=metrics_port, log_segment_delete_delay_ms=0)
        self.metrics_port = metrics_port

    def keep_scraping(self, done):
        while self.metrics_port:
            scrape(self.metrics_port)
            if done.wait(1):
                return

    def measure(self, generator, load):
        """Records per second. The broker is frozen afterwards."""
        records, size, settings = load
        self.resume()
        with contextlib.closing(Client(self.port, MESSAGES)) as client:
            create_topic(client, "measured", 1)
            done = threading.Event()
            scraper = threading.Thread(target=self.keep_scraping, args=(done,), daemon=True)
            scraper.start()
            rate = generator.run(rf" {records} delivered \(offset \d+, 0 failed\) in \d+ms: (\d+) msgs/s", "-P", "-b", self.address,
                                 "-t", "measured", "-p", 0, "-c", records, "-s", size, "-a", 1,
                                 *(word for setting in settings for word in ("-X", setting)))
            done.set()
            scraper.join()
            client.call("DeleteTopics", 5, topic_names=["measured"], timeout_ms=30_000)
        while any(self.log_dir.glob("measured-*")):
            time.sleep(0.01)
        self.pause()
        return rate


def measure_ratio(generator, nodes, name, seconds):
    pairs = []
    end = time.monotonic() + seconds
    while len(pairs) < 3 or time.monotonic() < end:
        rates = {node: node.measure(generator, LOADS[name]) for node in nodes[::1 if len(pairs) % 2 else -1]}
        pairs.append([rates[node] for node in nodes])
    ratios = sorted(one / other for one, other in pairs[1:])  # the first pair warms up
    ratio = statistics.median(ratios)
    outside = max(int(len(ratios) / 2 - 0.98 * len(ratios) ** 0.5), 0)  # the ranks of a median's 95 % confidence interval
    with_metrics, without = map(statistics.median, zip(*pairs[1:], strict=True))
    print(f"{name}: {with_metrics:,.0f} against {without:,.0f} records/s in {len(ratios)} pairs, ratio {ratio:.3f} (95 % interval "
          f"{ratios[outside]:.3f} to {ratios[-1 - outside]:.3f}); goal ≥ {RATIO_GOAL}: {'met' if ratio >= RATIO_GOAL else 'missed'}")
    return ratio >= RATIO_GOAL


def main():
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("program", type=pathlib.Path, help="the path of squall-broker")
    parser.add_argument("--baseline", type=pathlib.Path, help="a squall-broker to compare with (default: the same program)")
    parser.add_argument("--partitions", type=int, default=10_000, help="for the scrape; rounded down to hundreds")
    parser.add_argument("--seconds", type=float, default=60, help="time spent on each load; 0: measure only the scrape")
    options = parser.parse_args()
    with tempfile.TemporaryDirectory(prefix="squall-metrics-") as directory:
        met = [measure_scrape(directory, options.program.resolve(), options.partitions)]
        if options.seconds > 0:
            generator = Generator(pathlib.Path(directory))
            with Node(directory, free_port()) as scraped, Node(directory, 0) as plain:
                nodes = [scraped.start(program=options.program.resolve()), plain.start(program=(options.baseline or options.program).resolve())]
                met += [measure_ratio(generator, nodes, name, options.seconds) for name in LOADS]
    return int(not all(met))


if __name__ == "__main__":
    sys.exit(main())
