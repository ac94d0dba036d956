"""Clusters of Kafka 3.x."""

import unittest

from hosted import HostedTest, kafka_release

LOAD = """
title = "A broker crashes"
topic = [{ name = "t", replication = 2 }]
workload = [{ produce = "t", rate = "10/s" }, { consume = "t" }]
run = { duration = "10s" }
"""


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

    def test_a_search_leaves_out_newer_topic_settings(self):
        shown = [self.squall("fuzz", "--target", kafka_release(version), "--show", 856093510).stdout for version in ("3.5.1", "3.9.1")]
        self.assertEqual(["compression.lz4.level" in text for text in shown], [False, True])


if __name__ == "__main__":
    unittest.main()
