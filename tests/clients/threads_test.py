#!/usr/bin/python3
"""The thread pools of squall-broker: their settings, and a disk that hangs."""

import concurrent.futures
import os
import pathlib
import time
import unittest
from unittest import mock

from harness import BUILD, needs
from metrics_test import Endpoint
from wire_batches import batch, record
from wire_test import WireTest, codes

HUNG_DISK = BUILD / "tests" / "clients" / "libhung_disk.so"
needs(HUNG_DISK, HUNG_DISK.is_file(), "it is not built")
RECORDS = batch([record(0)], timestamp=int(time.time() * 1000))  # young enough for retention


def append(call, topic):
    return codes(call("Produce", 9, acks=-1, timeout_ms=60_000, topic_data=[{"name": topic, "partition_data": [{"records": RECORDS}]}]))


class Threads(WireTest):
    def setUp(self):
        super().setUp()
        self.metrics = Endpoint()

    def fetched_bytes(self, topic):
        response = self.call("Fetch", 12, max_wait_ms=0, topics=[{"topic": topic, "partitions": [{"partition_max_bytes": 1 << 20}]}])
        self.assertEqual(codes(response), [])
        return len(response["responses"][0]["partitions"][0]["records"])

    def test_an_idle_broker_serves_small_requests_on_the_logic_thread(self):
        self.start(squall_metrics_port=self.metrics.port)
        self.create("orders")
        self.assertEqual(append(self.call, "orders"), [])
        self.assertEqual(self.fetched_bytes("orders"), len(RECORDS))
        self.assertEqual([self.metrics.values("pool_threads", pool=pool) for pool in ("network", "job")], [[], []])

    def test_the_pools_have_names_and_obey_their_limits(self):
        node = self.start(squall_metrics_port=self.metrics.port, squall_io_offload="always", num_io_threads=1, num_network_threads=1)
        self.create("orders")
        calls = [self.connect(node.port) for _ in range(8)]
        with concurrent.futures.ThreadPoolExecutor(len(calls)) as pool:
            self.assertFalse(any(pool.map(lambda call: sum((append(call, "orders") for _ in range(20)), []), calls)))
        self.assertEqual(self.fetched_bytes("orders"), 160 * len(RECORDS))
        names = [path.read_text().strip() for path in pathlib.Path(f"/proc/{node.process.pid}/task").glob("*/comm")]
        for pool, name in (("network", "sq-net"), ("job", "sq-job"), ("write", "sq-write-1")):
            self.assertEqual((names.count(name), self.metrics.values("pool_threads", pool=pool)), (1, [1]), name)
            self.assertGreater(self.metrics.values("pool_tasks_total", pool=pool)[0], 0, name)

    def start_with_two_disks(self, **properties):
        """The second one hangs while the file `self.flag` exists."""
        self.first, self.second = self.directory / "first", self.directory / "second"
        self.flag = self.second.with_suffix(".hung")
        environment = {"LD_PRELOAD": str(HUNG_DISK), "SQUALL_HUNG_DIRECTORY": str(self.second), "ASAN_OPTIONS": "verify_asan_link_order=0"}
        with mock.patch.dict(os.environ, environment):
            return self.start(log_dirs=f"{self.second},{self.first}", metadata_log_dir=self.first, squall_metrics_port=self.metrics.port,
                              replica_high_watermark_checkpoint_interval_ms=200, log_retention_check_interval_ms=200, **properties)

    def hung_writes(self):
        return sum(self.metrics.values("pool_pending_tasks", pool="write", dir=str(self.second)))

    def test_a_follower_with_a_hung_disk_goes_on_replicating_to_the_other(self):
        self.start_with_two_disks()
        leader = self.start(2, "broker", replica_lag_time_max_ms=600_000)
        topics = [f"topic{number}" for number in range(4)]
        for topic in topics:
            self.create(topic, replicas=(2, 1), min_insync_replicas="2")
            self.wait_for(lambda topic=topic: append(self.call, topic) == [])
        hung, healthy = (next(topic for topic in topics if (disk / f"{topic}-0").exists()) for disk in (self.second, self.first))
        self.flag.touch()
        with concurrent.futures.ThreadPoolExecutor(1) as pool:
            try:
                stuck = pool.submit(append, self.connect(leader.port), hung)
                self.wait_for(self.hung_writes)
                self.assertEqual([append(self.call, healthy) for _ in range(5)], [[]] * 5)
                self.assertFalse(stuck.done())
            finally:
                self.flag.unlink()
            self.assertEqual(stuck.result(), [])

    def test_a_hung_disk_stops_neither_the_other_disk_nor_heartbeats_nor_the_metadata_log(self):
        session_s = 3
        node = self.start_with_two_disks(log_flush_interval_messages=1, broker_session_timeout_ms=session_s * 1000, broker_heartbeat_interval_ms=100,
                                         queued_max_requests=3)
        topics = [f"topic{number}" for number in range(12)]
        for topic in topics:
            self.create(topic)
            self.assertEqual(append(self.call, topic), [])
        hung = [topic for topic in topics if (self.second / f"{topic}-0").exists()]
        healthy = [topic for topic in topics if topic not in hung]
        self.assertGreater(len(hung), 4, "more than the disk has threads, and more than queued.max.requests")

        self.flag.touch()
        with concurrent.futures.ThreadPoolExecutor(len(hung)) as pool:
            try:
                stuck = [pool.submit(append, self.connect(node.port), topic) for topic in hung]
                self.wait_for(lambda: self.hung_writes() >= len(hung))
                until = time.monotonic() + session_s + 1
                while time.monotonic() < until:
                    self.assertEqual([append(self.call, topic) for topic in healthy], [[]] * len(healthy))
                    self.assertEqual(self.fetched_bytes(hung[0]), len(RECORDS), "cached records stay readable")
                    self.assertEqual(self.metrics.get("/readyz")[0], 200)
                # This needs the metadata log, and retention on the healthy disk.
                expire = {"resource_type": 2, "resource_name": healthy[0], "configs": [{"name": "retention.bytes", "value": "0"}]}
                self.assertEqual(codes(self.call("IncrementalAlterConfigs", 1, resources=[expire])), [])
                self.wait_for(lambda: not (self.first / f"{healthy[0]}-0" / f"{0:020}.log").exists())
                partitions = [self.describe(topic)["partitions"][0] for topic in topics]
                self.assertEqual({(one["leader_id"], one["leader_epoch"]) for one in partitions}, {(1, 0)})
                self.assertFalse(any(one.done() for one in stuck))
            finally:
                self.flag.unlink()
            self.assertEqual([one.result() for one in stuck], [[]] * len(hung))
        self.assertEqual([self.fetched_bytes(topic) for topic in hung], [2 * len(RECORDS)] * len(hung))
        self.assertEqual(node.stop(), 0, node.output())


if __name__ == "__main__":
    unittest.main()
