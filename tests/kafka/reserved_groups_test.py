#!/usr/bin/python3
"""Share and streams groups of Apache Kafka: check-cluster names the latter, Squall keeps the ids of both, and Kafka loads them again."""

import json
import subprocess
import tempfile
import unittest

from apache_kafka import CLUSTER_ID, PROGRAM, Node
from cluster_harness import until
from wire_codec import Client, squall_messages

INCONSISTENT_PROTOCOL, GROUP_NOT_FOUND, MEMBER_ID_REQUIRED = 23, 69, 79
TYPES = {"shared": "share", "running": "streams", "stopped": "streams"}


class ReservedGroupsTest(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Node(self.enterContext(tempfile.TemporaryDirectory()), {"offsets.topic.num.partitions": 1}))
        self.client = Client(self.node.port, squall_messages())
        self.addCleanup(self.client.close)

    def code(self, api, version, **values):
        return self.client.call(api, version, **values)["error_code"]

    def join(self, group):
        return self.code("JoinGroup", 5, group_id=group, session_timeout_ms=30000, rebalance_timeout_ms=30000, protocol_type="consumer",
                         protocols=[{"name": "range", "metadata": b""}])

    def assert_reserved(self, types):
        self.client.close()

        def listed():
            return {one["group_id"]: one["group_type"] for one in self.client.call("ListGroups", 5)["groups"]}

        self.assertTrue(until(lambda: listed() == types, 60, 0.1), (listed(), self.node.output()[-3000:]))
        for group in types:
            self.assertEqual(self.code("ConsumerGroupHeartbeat", 1, group_id=group, member_id="m", rebalance_timeout_ms=1000,
                                       subscribed_topic_names=["in"], topic_partitions=[]), GROUP_NOT_FOUND)
        self.assertEqual([self.join("shared"), self.join("running")], [INCONSISTENT_PROTOCOL] * 2)

    def check_cluster(self):
        result = subprocess.run([PROGRAM, "check-cluster", "--bootstrap-server", self.node.address, "--json"], capture_output=True, timeout=120, check=False)
        return result.returncode, {one["name"]: one["kind"] for one in json.loads(result.stdout)["findings"]}

    def create_groups(self):
        self.client.call("CreateTopics", 5, topics=[{"name": "in", "num_partitions": 1, "replication_factor": 1}], timeout_ms=30000)
        self.client.call("FindCoordinator", 1, key="shared")
        self.assertTrue(until(lambda: self.code("ShareGroupHeartbeat", 1, group_id="shared", member_id="m", subscribed_topic_names=["absent"]) == 0, 60, 0.2))
        topology = {"subtopologies": [{"subtopology_id": "0", "source_topics": ["in"]}]}
        for group in ("running", "stopped"):
            self.assertEqual(self.code("StreamsGroupHeartbeat", 0, group_id=group, member_id="m", rebalance_timeout_ms=30000, topology=topology,
                                       process_id="p", active_tasks=[], standby_tasks=[], warmup_tasks=[]), 0)
        self.assertEqual(self.code("StreamsGroupHeartbeat", 0, group_id="stopped", member_id="m", member_epoch=-1), 0)

    def test_the_way_back_to_kafka_stays_open(self):
        self.node.format()
        self.node.start_kafka()
        self.assertEqual(self.check_cluster(), (0, {}))
        self.client.call("IncrementalAlterConfigs", 1, resources=[{"resource_type": 16, "resource_name": "all", "configs": [{"name": "metrics", "value": "*"}]}])
        self.create_groups()
        self.assert_reserved(TYPES)
        self.assertEqual(self.check_cluster(), (1, {"all": "client-metrics", "running": "streams-group", "stopped": "streams-group"}))
        self.node.stop()
        self.node.start_squall()
        self.assert_reserved(TYPES)
        self.assertEqual(self.join("stopped"), MEMBER_ID_REQUIRED)
        self.assertEqual(self.node.stop(), 0)
        self.node.properties["delegation.token.secret.key"] = CLUSTER_ID
        self.node.start_kafka()
        self.assert_reserved({"shared": "share", "running": "streams"})
        self.assertEqual(self.check_cluster()[1]["delegation.token.secret.key"], "setting")


if __name__ == "__main__":
    unittest.main()
