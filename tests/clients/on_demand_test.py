#!/usr/bin/python3
"""squall-broker serves before it has opened all its logs."""

import os
import shutil
import time
import unittest

from wire_batches import batch, record
from wire_test import WireTest, codes

PARTITIONS = 600
LAST = PARTITIONS - 1


class OnDemand(WireTest):
    def setUp(self):
        super().setUp()
        self.node = self.start(squall_log_start_open_max=0, metadata_log_dir=self.directory / "metadata")
        self.create("orders", partitions=PARTITIONS)
        self.assertEqual(self.write(range(PARTITIONS)), [0] * PARTITIONS)
        self.node.stop()

    def write(self, indexes, producer=(-1, -1, -1)):
        """Returns the base offsets."""
        records = batch([record(0)], timestamp=int(time.time() * 1000), producer=producer)
        data = [{"name": "orders", "partition_data": [{"index": index, "records": records} for index in indexes]}]
        response = self.call("Produce", 9, acks=-1, timeout_ms=30_000, topic_data=data)
        return [one["base_offset"] for one in response["responses"][0]["partition_responses"]]

    def restart(self):
        self.node.start()
        self.call = self.connect(self.node.port)

    def test_the_first_request_waits_for_its_log(self):
        for offset, end in enumerate((self.node.stop, self.node.kill, self.node.stop), 1):
            self.restart()
            self.assertEqual(self.write([LAST]), [offset])
            end()
        self.restart()
        (directory,) = self.call("DescribeLogDirs", 4, topics=None)["results"]
        self.assertEqual(sum(one["partition_size"] > 0 for one in directory["topics"][0]["partitions"]), PARTITIONS)
        self.assertEqual(self.write(range(PARTITIONS)), [1] * LAST + [4])

    def test_requests_are_served_while_the_background_opening_hangs(self):
        blocker = self.node.log_dir / "orders-0" / "partition.metadata"
        blocker.unlink()
        os.mkfifo(blocker)
        self.restart()
        self.addCleanup(self.node.kill)
        producer = self.call("InitProducerId", 4, transactional_id=None, producer_id=-1, producer_epoch=-1)["producer_id"]
        self.assertGreaterEqual(producer, 0)
        for index in (LAST, LAST - 1, LAST - 2):
            self.assertNotIn(f"partition=orders-{index} ", self.node.output())
        self.assertEqual(self.write([LAST], (producer, 0, 0)), [1])
        wanted = {"partition": LAST - 1, "current_leader_epoch": -1, "last_fetched_epoch": -1, "partition_max_bytes": 1000}
        fetched = self.call("Fetch", 12, replica_id=-1, max_bytes=1000, session_epoch=-1, topics=[{"topic": "orders", "partitions": [wanted]}])
        self.assertEqual(fetched["responses"][0]["partitions"][0]["high_watermark"], 1)
        wanted = {"partition_index": LAST - 2, "current_leader_epoch": -1, "timestamp": -1}
        listed = self.call("ListOffsets", 7, replica_id=-1, topics=[{"name": "orders", "partitions": [wanted]}])
        self.assertEqual(listed["topics"][0]["partitions"][0]["offset"], 1)

    def test_a_lost_segment_is_found_before_the_log_is_served(self):
        (segment,) = (self.node.log_dir / f"orders-{LAST}").glob("*.log")
        segment.unlink()
        self.restart()
        self.assertEqual(self.write([0, LAST]), [1, -1])
        self.assertIn(f"event=log-damaged partition=orders-{LAST}", self.node.output())

    def test_a_topic_is_deleted_with_its_unopened_logs(self):
        self.restart()
        self.assertEqual(codes(self.call("DeleteTopics", 5, topic_names=["orders"], timeout_ms=30_000)), [])
        self.wait_for(lambda: all(path.name.endswith("-delete") for path in self.node.log_dir.glob("orders-*")))

    def test_with_a_second_broker_only_a_shutdown_stores_the_bound_for_producer_ids(self):
        def has_bound():
            return "\nproducers " in (self.node.log_dir / "directory-manifest").read_text()
        self.restart()
        self.call("InitProducerId", 4, transactional_id=None, producer_id=-1, producer_epoch=-1)
        self.assertTrue(has_bound())
        self.register_silent_broker()
        self.wait_for(lambda: not has_bound())
        self.node.stop()
        self.assertTrue(has_bound())

    def test_a_reused_producer_id_is_no_duplicate(self):
        metadata, backup = self.directory / "metadata", self.directory / "backup"
        shutil.copytree(metadata, backup)
        for offset in (1, 2, 3):
            self.restart()
            producer = self.call("InitProducerId", 4, transactional_id=None, producer_id=-1, producer_epoch=-1)["producer_id"]
            self.assertEqual(self.write([LAST], (producer, 0, 0)), [offset])
            self.node.kill()
            shutil.rmtree(metadata)
            shutil.copytree(backup, metadata)


if __name__ == "__main__":
    unittest.main()
