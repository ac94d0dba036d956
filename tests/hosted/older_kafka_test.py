"""Clusters of earlier Kafka releases."""

import unittest

from hosted import HostedTest, kafka_release

LOAD = """
title = "A broker crashes"
topic = [{ name = "t", replication = 2 }]
workload = [{ produce = "t", rate = "10/s" }, { consume = "t" }]
run = { duration = "10s" }
"""
WITHOUT_FAULTS = """
title = "No faults"
topic = [{ name = "t", replication = 2 }, { name = "ledger", replication = 2 },
         { name = "table", replication = 2, config = { cleanup.policy = "compact", segment.ms = 2000 } }]
workload = [{ produce = "t", rate = "10/s" }, { consume = "t", group = "g" }, { transactions = "ledger", rate = "2/s" },
            { table = "table", rate = "10/s", keys = "uniform(1, 5)" }]
run = { duration = "8s" }
[cluster]
brokers = 2
config = { offsets.topic.num.partitions = 1, transaction.state.log.num.partitions = 1, log.cleaner.backoff.ms = 1000 }
"""


class WithoutFaults(HostedTest):
    def passes(self, versions, metadata="controllers = 1\ncombined = true"):
        for version in versions.split():
            with self.subTest(version):
                result = self.run_on(kafka_release(version), WITHOUT_FAULTS + metadata)
                self.assertEqual((result["server_evidence"]["failures"], result["server_evidence"]["exceptions"]), ([], []))

    def test_kafka_3(self):
        self.passes("3.4.1 3.5.2 3.6.2 3.7.1 3.8.0 3.9.1")

    def test_kafka_3_with_zookeeper(self):
        self.passes("3.4.1 3.9.1", "ensemble = 1")

    def test_kafka_4(self):
        self.passes("4.0.2 4.1.2 4.2.1 4.3.1 4.4.0")


class Clusters(HostedTest):
    def test_a_restarted_zookeeper_controller_is_not_active_while_its_old_session_lasts(self):
        result = self.run_on(kafka_release("3.9.1"), LOAD + """
cluster = { brokers = 2, ensemble = 1, config = { zookeeper.session.timeout.ms = 4000 } }
fault = [{ at = "1s", crash = { node = "controller.active", for = "1s" } }]
""")
        self.assertGreater(result["latency"]["failover_s"], 2)
        self.assertIn(len(result["server_evidence"]["failures"]), (1, 2))

    def test_the_oldest_release_with_a_separate_metadata_directory(self):
        result = self.run_on(kafka_release("3.5.1"), LOAD + """
cluster = { brokers = 2, controllers = 1, combined = true, config = { metadata.log.dir = "/metadata" } }
fault = [{ at = "1s", crash = { node = "broker.2" } }]
""")
        self.assertEqual(result["server_evidence"]["failures"], [])

    def test_a_snapshot_of_migrated_partitions_equals_the_log(self):
        result = self.run_on(kafka_release("3.9.1"), LOAD.replace("replication = 2", "replication = 1") + """
cluster = { brokers = 1, controllers = 1, ensemble = 1, config = { metadata.log.max.record.bytes.between.snapshots = 300 } }
migration = { at = "1s" }
""")
        self.assertGreater(next(one["compared"] for one in result["checks"] if one["name"] == "metadata_state_committed"), 0)

    def test_a_search_gives_tiered_storage_one_disk(self):
        shown = [self.squall("fuzz", "--target", "kafka-sim:3.7.0", "--focus", "tiered", "--show", seed).stdout
                 for seed in range(887000001, 887000021)]
        tiered = [text for text in shown if "remote.storage.enable" in text]
        self.assertTrue(tiered)
        for text in tiered:
            self.assertNotIn("\ndisks = 2", text)

    def test_a_search_leaves_out_newer_topic_settings(self):
        shown = [self.squall("fuzz", "--target", kafka_release(version), "--show", 856093510).stdout for version in ("3.5.1", "3.9.1")]
        self.assertEqual(["compression.lz4.level" in text for text in shown], [False, True])


if __name__ == "__main__":
    unittest.main()
