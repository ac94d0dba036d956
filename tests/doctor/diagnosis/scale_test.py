"""A diagnosis of 10,000 partitions with three replicas. SAMPLES sets the number of scrapes; the cost is printed."""

import json
import os
import resource
import subprocess
import unittest

from synthetic import EPOCH, SQUALL, STEP

SAMPLES = int(os.environ.get("SAMPLES", "6"))
BROKERS = 6
PARTITIONS = 10_000
HOT = 7777


def series(metric, node, labels, first, growth):
    key = f'squall_{metric}{{instance="host-{node % BROKERS}",{labels}}}'
    return "".join(f"{key} {first + growth * i} {EPOCH + STEP * i}\n" for i in range(SAMPLES))


def partition_series(number):
    labels = f'topic="topic-{number // 50}",partition="{number % 50}"'
    group = f'{labels},group="group-{number // 50}"'
    records = 5000 if number == HOT else 500
    nodes = [(number + offset) % BROKERS for offset in range(3)]
    for node in nodes:
        yield series("partition_leader", node, labels, nodes[0], 0)
        yield series("partition_size_bytes", node, labels, 10**6, 100 * records)
        yield series("partition_log_end_offset", node, labels, 1000, records)
    yield series("partition_info", number, f'{labels},replicas="{",".join(map(str, nodes))}"', 1, 0)
    yield series("partition_in_sync_replicas", number, labels, 3, 0)
    yield series("partition_log_start_offset", number, labels, 0, 0)
    yield series("partition_high_watermark", number, labels, 1000, records)
    yield series("partition_produced_bytes_total", number, labels, 0, 100 * records)
    yield series("partition_fetched_bytes_total", number, labels, 0, 100 * records)
    yield series("group_committed_offset", number // 50, group, 990, records)
    yield series("group_lag_records", number // 50, group, 10, 1)
    yield series("group_lag_seconds", number // 50, group, 1, 1)


class Scale(unittest.TestCase):
    def test_one_hot_partition_is_found_within_256_mib(self):
        with subprocess.Popen([SQUALL, "doctor", "--metrics", "-", "--json"], stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              text=True) as doctor:
            for node in range(BROKERS):
                doctor.stdin.write(series("node_info", node, f'node_id="{node}",roles="broker"', 1, 0))
            for number in range(PARTITIONS):
                doctor.stdin.write("".join(partition_series(number)))
            report = json.loads(doctor.communicate("# EOF\n", timeout=240)[0])
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        print(f"{SAMPLES} samples: {usage.ru_utime + usage.ru_stime:.1f} s of CPU, {usage.ru_maxrss // 1024} MiB")
        self.assertEqual((len(report["load"]), len(report["lag"])), (PARTITIONS, PARTITIONS))
        self.assertEqual((report["findings"][0]["cause"], report["findings"][0]["subject"]), ("hot-key", "partition:topic-155/27"))
        self.assertLess(usage.ru_maxrss, 256 * 1024)


if __name__ == "__main__":
    unittest.main()
