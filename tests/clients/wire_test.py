#!/usr/bin/python3
"""Responses of squall-broker that were compared with Apache Kafka's. tests/kafka/differential_test.py makes the full comparison."""

import pathlib
import tempfile
import unittest

from harness import Broker
from ports import free_port
from server_process import until
from wire_batches import GZIP, LZ4, TIMESTAMP, batch, lz4_frame, record
from wire_codec import Client, squall_messages

MESSAGES = squall_messages()
CLUSTER_ID = "c3F1YWxsLXdpcmUtdGVzdA"
SOFTWARE = {"client_software_name": "test", "client_software_version": "1"}
UNKNOWN_TOPIC_OR_PARTITION, REPLICA_NOT_AVAILABLE, MESSAGE_TOO_LARGE, COORDINATOR_NOT_AVAILABLE, INVALID_TOPIC = 3, 9, 10, 15, 17
INVALID_GROUP_ID, UNKNOWN_MEMBER_ID, UNSUPPORTED_VERSION, INVALID_REQUEST, INVALID_RECORD, STALE_MEMBER_EPOCH = 24, 25, 35, 42, 87, 113


def codes(value):
    """All error codes of a response that are not 0, in order."""
    if isinstance(value, list):
        return [code for one in value for code in codes(one)]
    if isinstance(value, dict):
        return [value["error_code"]] if value.get("error_code") else codes(list(value.values()))
    return []


class WireTest(unittest.TestCase):
    def setUp(self):
        self.directory = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        self.controller_port = free_port()

    def start(self, node_id=1, roles="broker,controller", release="4.4", **properties):
        """Starts a node of the cluster whose only controller is node 1. `call` then goes to it."""
        directory = self.directory / str(node_id)
        directory.mkdir()
        controller = f"127.0.0.1:{self.controller_port}"
        node = Broker(directory, node_id=node_id, process_roles=roles, controller_listener_names="CONTROLLER",
                      controller_quorum_voters=f"1@{controller}", offsets_topic_num_partitions=1, **properties)
        listeners = {"broker": node.properties["listeners"], "controller": f"CONTROLLER://{controller}"}
        node.properties["listeners"] = ",".join(listeners[role] for role in roles.split(","))
        node.format_squall("--release-version", release, cluster_id=CLUSTER_ID)
        self.addCleanup(node.kill)
        node.start()
        self.wait_for(lambda: "node-started" in node.output())
        self.call = self.connect(node.port)
        return node

    def connect(self, port):
        client = Client(port, MESSAGES)
        self.addCleanup(client.close)
        return client.call

    def wait_for(self, condition):
        self.assertTrue(until(condition, 30, 0.01), "the expected state was not reached")

    def create(self, name, replicas=(1,), partitions=1, **configs):
        topic = {"name": name, "num_partitions": -1, "replication_factor": -1,
                 "assignments": [{"partition_index": index, "broker_ids": list(replicas)} for index in range(partitions)],
                 "configs": [{"name": key.replace("_", "."), "value": value} for key, value in configs.items()]}
        response = self.call("CreateTopics", 7, topics=[topic])
        self.assertEqual(codes(response), [])
        return response["topics"][0]["topic_id"]

    def describe(self, name, version=12, create=False):
        return self.call("Metadata", version, topics=[{"name": name}], allow_auto_topic_creation=create)["topics"][0]

    def produce(self, topic, records):
        return codes(self.call("Produce", 9, acks=1, topic_data=[{"name": topic, "partition_data": [{"records": records}]}]))

    def list_offsets(self, topic, replica_id=-1, epoch=-1):
        return codes(self.call("ListOffsets", 7, replica_id=replica_id,
                               topics=[{"name": topic, "partitions": [{"timestamp": -1, "current_leader_epoch": epoch}]}]))

    def register_silent_broker(self):
        """Registers and unfences broker 2, which has no PLAINTEXT listener. Returns a function that sends its heartbeat."""
        controller = self.connect(self.controller_port)
        features = [{"name": one["name"], "min_supported_version": one["min_version"], "max_supported_version": one["max_version"]}
                    for one in controller("ApiVersions", 4, **SOFTWARE)["supported_features"]]
        registered = controller("BrokerRegistration", 4, broker_id=2, cluster_id=CLUSTER_ID, incarnation_id=b"i" * 16, features=features,
                                listeners=[{"name": "OTHER", "host": "127.0.0.1", "port": free_port()}], log_dirs=[b"a" * 16, b"b" * 16])
        self.assertEqual(codes(registered), [])

        def heartbeat(**fields):
            epoch = registered["broker_epoch"]
            self.assertEqual(codes(controller("BrokerHeartbeat", 2, broker_id=2, broker_epoch=epoch, current_metadata_offset=epoch, **fields)), [])
        heartbeat()
        return heartbeat


class Replication(WireTest):
    def test_an_auto_created_topic_has_the_brokers_defaults_and_not_the_controllers(self):
        self.start(roles="controller")
        self.start(2, "broker", num_partitions=3, default_replication_factor=2)
        self.assertEqual(codes(self.describe("orders", create=True)), [38], "INVALID_REPLICATION_FACTOR")
        self.start(3, "broker", num_partitions=3, default_replication_factor=2)
        self.assertEqual([len(one["replica_nodes"]) for one in self.describe("orders", create=True)["partitions"]], [2, 2, 2])

    def test_the_offsets_topic_waits_for_the_configured_number_of_brokers(self):
        node = self.start(offsets_topic_replication_factor=2)
        refused = self.call("FindCoordinator", 3, key="billing")
        self.assertEqual(codes(refused), [COORDINATOR_NOT_AVAILABLE])
        reason = "offsets.topic.replication.factor is 2, but only 1 broker(s) are registered"
        self.assertIn(reason, refused["error_message"])
        self.wait_for(lambda: any("coordinator-unavailable" in line and reason in line for line in node.output().splitlines()))
        self.assertEqual(codes(self.describe("__consumer_offsets", create=True)), [UNKNOWN_TOPIC_OR_PARTITION])
        self.start(2, "broker", offsets_topic_replication_factor=2)
        self.assertEqual(codes(self.call("FindCoordinator", 3, key="billing")), [])
        self.assertEqual(len(self.describe("__consumer_offsets")["partitions"][0]["replica_nodes"]), 2)

    def test_the_default_factor_is_capped_with_a_warning(self):
        node = self.start()
        self.assertEqual(codes(self.call("FindCoordinator", 3, key="billing")), [])
        self.wait_for(lambda: "replication-reduced" in node.output())
        self.assertEqual(codes(self.call("FindCoordinator", 6, coordinator_keys=["jobs:AAAAAAAAAAAAAAAAAAAAAg:0"], key_type=2)), [])
        self.assertEqual(len(self.describe("__share_group_state")["partitions"]), 50)
        self.assertEqual(codes(self.call("FindCoordinator", 3, key="payments", key_type=1)), [])
        self.assertEqual(len(self.describe("__transaction_state")["partitions"]), 50)

    def test_a_leader_without_the_listener_is_not_named_and_a_tool_may_read_its_follower(self):
        self.start()
        self.register_silent_broker()
        self.create("orders", replicas=(2, 1))
        for version, error in ((5, 5), (6, 72)):  # LEADER_NOT_AVAILABLE, LISTENER_NOT_FOUND
            partition = self.describe("orders", version)["partitions"][0]
            self.assertEqual((partition["error_code"], partition["leader_id"], partition["offline_replicas"]), (error, -1, [2]))
        partition = self.call("DescribeTopicPartitions", 0, topics=[{"name": "orders"}])["topics"][0]["partitions"][0]
        self.assertEqual((partition["leader_id"], partition["offline_replicas"]), (-1, [2]))
        self.assertEqual(self.list_offsets("orders"), [6], "NOT_LEADER_OR_FOLLOWER")
        self.assertEqual(self.list_offsets("orders", replica_id=-2), [])
        self.assertEqual(codes(self.call("Fetch", 4, replica_id=-2, topics=[{"topic": "orders", "partitions": [{}]}])), [])

    def test_a_broker_whose_directories_are_all_cordoned_gets_no_new_replicas(self):
        self.start()
        heartbeat = self.register_silent_broker()
        for cordoned, errors in (([b"a" * 16], []), ([b"a" * 16, b"b" * 16], [38]), (None, [38]), ([], [])):
            heartbeat(cordoned_log_dirs=cordoned)
            topic = {"name": "orders", "num_partitions": 1, "replication_factor": 2}
            self.assertEqual(codes(self.call("CreateTopics", 7, topics=[topic], validate_only=True)), errors, cordoned)


class Administration(WireTest):
    def test_api_versions_checks_the_cluster_and_the_node(self):
        self.start()
        for cluster, node, errors in ((CLUSTER_ID, 1, []), (None, -1, []), (CLUSTER_ID, 2, [129]), ("other", 1, [129]),
                                      (None, 1, [INVALID_REQUEST]), (CLUSTER_ID, -1, [INVALID_REQUEST])):
            self.assertEqual(codes(self.call("ApiVersions", 5, cluster_id=cluster, node_id=node, **SOFTWARE)), errors, (cluster, node))

    def test_missing_features_are_named(self):
        self.start()
        for call in (self.call, self.connect(self.controller_port)):
            self.assertEqual(codes(call("SaslHandshake", 1, mechanism="PLAIN")), [34])
            self.assertIn("does not use SASL", call("SaslAuthenticate", 2)["error_message"])
            self.assertIn("No authorizer is configured", call("DescribeAcls", 3)["error_message"])
            self.assertEqual(codes([call("CreateAcls", 3, creations=[{}, {}]), call("DeleteAcls", 3, filters=[{}])]), [54] * 3)
        self.assertIn("needs version 6", self.call("FindCoordinator", 3, key="a", key_type=2)["error_message"])

    def test_descriptions(self):
        self.start()
        topic_id = self.create("orders")
        self.assertEqual(self.produce("orders", batch(producer=(7, 3, 0))), [])
        metadata = self.call("Metadata", 10, topics=[{"name": "orders"}] * 2, include_cluster_authorized_operations=True,
                             include_topic_authorized_operations=True)
        self.assertEqual([metadata["cluster_authorized_operations"], *(one["topic_authorized_operations"] for one in metadata["topics"])],
                         [8096, 3576])
        self.assertEqual(len(self.call("Metadata", 12, topics=[{"name": "orders"}, {"topic_id": topic_id}])["topics"]), 1)
        self.assertEqual(self.call("DescribeTopicPartitions", 0)["topics"][0]["topic_authorized_operations"], 3576)
        self.assertEqual(self.call("DescribeCluster", 2, include_cluster_authorized_operations=True)["cluster_authorized_operations"], 8096)
        producers = self.call("DescribeProducers", 0, topics=[{"name": "orders", "partition_indexes": [0, 1]}])
        self.assertEqual(codes(producers), [UNKNOWN_TOPIC_OR_PARTITION])
        self.assertEqual(producers["topics"][0]["partitions"][0]["active_producers"],
                         [{"producer_id": 7, "producer_epoch": 3, "last_sequence": 1, "last_timestamp": TIMESTAMP, "coordinator_epoch": -1,
                           "current_txn_start_offset": -1}])
        group = {"resource_type": 32, "resource_name": "billing", "configs": [{"name": "consumer.session.timeout.ms", "value": "50000"}]}
        self.assertEqual(codes(self.call("IncrementalAlterConfigs", 1, resources=[group])), [])
        self.assertEqual([tuple(one.values()) for one in self.call("ListConfigResources", 1)["config_resources"]],
                         [("orders", 2), ("1", 4), ("1", 8), ("billing", 32)])
        self.assertEqual(self.call("ListConfigResources", 0)["config_resources"], [])
        self.assertEqual(codes(self.call("ListConfigResources", 1, resource_types=[3])), [UNSUPPORTED_VERSION])
        self.assertEqual(codes(self.call("ListPartitionReassignments", 0, timeout_ms=0)), [])
        self.assertFalse(self.call("DescribeLogDirs", 5)["results"][0]["is_cordoned"])

    def test_a_topic_that_is_given_twice_is_not_changed(self):
        self.start()
        topic_id = self.create("orders")
        for response in (self.call("DeleteTopics", 5, topic_names=["orders"] * 2, timeout_ms=9000),
                         self.call("DeleteTopics", 6, topics=[{"name": "orders"}, {"name": None, "topic_id": topic_id}], timeout_ms=9000),
                         self.call("CreatePartitions", 3, topics=[{"name": "orders", "count": 2}] * 2, timeout_ms=9000)):
            self.assertEqual(codes(response), [INVALID_REQUEST])
        self.assertEqual(len(self.describe("orders")["partitions"]), 1)

    def test_a_controller_is_unregistered_once_and_never_the_active_one(self):
        self.start()
        controller = self.connect(self.controller_port)
        features = [{"name": one["name"], "min_supported_version": one["min_version"], "max_supported_version": one["max_version"]}
                    for one in controller("ApiVersions", 4, **SOFTWARE)["supported_features"]]
        self.assertEqual(codes(controller("ControllerRegistration", 0, controller_id=5, incarnation_id=b"i" * 16, features=features,
                                          listeners=[{"name": "CONTROLLER", "host": "127.0.0.1", "port": free_port()}])), [])
        self.assertEqual([codes(self.call("UnregisterController", 0, controller_id=node)) for node in (5, 5, 1)], [[], [136], [INVALID_REQUEST]])

    def test_unregistering_a_controller_needs_metadata_version_4_4(self):
        self.start(release="4.2")
        self.assertEqual(codes(self.call("UnregisterController", 0, controller_id=5)), [UNSUPPORTED_VERSION])

    def test_a_new_replica_goes_into_the_chosen_directory(self):
        first, second = self.directory / "first", self.directory / "second"
        self.start()
        self.create("orders")
        node = self.start(2, "broker", log_dirs=f"{first},{second}")

        def place(directory, topic="orders"):
            return codes(self.call("AlterReplicaLogDirs", 2, dirs=[{"path": str(directory), "topics": [{"name": topic, "partitions": [0]}]}]))
        self.assertEqual(place(self.directory), [57], "LOG_DIR_NOT_FOUND")
        self.assertEqual(place(second, "missing"), [UNKNOWN_TOPIC_OR_PARTITION])
        self.assertEqual(place(second), [REPLICA_NOT_AVAILABLE])
        self.call("AlterPartitionReassignments", 0, topics=[{"name": "orders", "partitions": [{"replicas": [1, 2]}]}])
        self.wait_for(lambda: place(second) != [REPLICA_NOT_AVAILABLE])
        self.assertEqual(place(second), [])
        self.assertTrue((second / "orders-0").is_dir())
        self.assertNotIn("log-moved", node.output())

    def test_a_dynamic_expiration_of_producer_ids_applies_at_once(self):
        self.start(producer_id_expiration_check_interval_ms=10)
        self.create("orders")
        self.assertEqual(self.produce("orders", batch(producer=(7, 0, 0))), [])

        def producers():
            response = self.call("DescribeProducers", 0, topics=[{"name": "orders", "partition_indexes": [0]}])
            return [one["producer_id"] for one in response["topics"][0]["partitions"][0]["active_producers"]]
        self.assertEqual(producers(), [7])
        resource = {"resource_type": 4, "resource_name": "", "configs": [{"name": "producer.id.expiration.ms", "value": "1"}]}
        self.assertEqual(codes(self.call("IncrementalAlterConfigs", 1, resources=[resource])), [])
        self.wait_for(lambda: not producers())


class Records(WireTest):
    def test_batches(self):
        self.start()
        self.create("orders")
        self.create("packed", compression_type="gzip", max_message_bytes="500")
        self.create("__transaction_state")
        two = record(0) + record(1)
        for name, topic, records, errors in (
                ("LZ4", "orders", batch(attributes=LZ4), []),
                ("linked blocks", "orders", batch(attributes=LZ4, payload=lz4_frame(two, linked=True)), [INVALID_RECORD]),
                ("two frames", "orders", batch(attributes=LZ4, payload=lz4_frame(record(0)) + lz4_frame(record(1))), [INVALID_RECORD]),
                ("a wrong CRC is retriable", "orders", batch(attributes=LZ4, payload=lz4_frame(two, linked=True), crc=1), [2]),
                ("base offset", "orders", batch(base_offset=5), [INVALID_RECORD]),
                ("cut short", "orders", batch()[:-1], [INVALID_RECORD]),
                ("before 1970", "orders", batch(timestamp=-5000), []),
                ("before 1970, recompressed", "packed", batch(timestamp=-5000), []),
                ("too large as sent", "packed", batch([record(0, bytes(1000))]), [MESSAGE_TOO_LARGE]),
                ("small as sent", "packed", batch([record(0, bytes(1000))], attributes=GZIP), []),
                ("internal topic", "__transaction_state", batch(), [INVALID_TOPIC])):
            self.assertEqual(self.produce(topic, records), errors, name)
        deletion = [{"name": "__transaction_state", "partitions": [{}]}]
        self.assertEqual(codes(self.call("DeleteRecords", 2, topics=deletion)), [INVALID_TOPIC])
        self.assertEqual(self.list_offsets("orders", epoch=-2), [74], "FENCED_LEADER_EPOCH")
        for half in ({"producer_id": 5}, {"producer_epoch": 0}):
            self.assertEqual(codes(self.call("InitProducerId", 4, transactional_id=None, **half)), [INVALID_REQUEST])


class Groups(WireTest):
    def setUp(self):
        super().setUp()
        self.node = self.start()
        self.create("orders", partitions=2)
        self.create("later")
        self.wait_for_coordinator()

    def wait_for_coordinator(self):
        self.wait_for(lambda: not codes([self.call("FindCoordinator", 3, key="billing"), self.call("DescribeGroups", 5, groups=["billing"])]))

    def heartbeat(self, epoch, **fields):
        joining = {"rebalance_timeout_ms": 60_000, "subscribed_topic_names": ["orders"], "topic_partitions": []} if epoch == 0 else {}
        response = self.call("ConsumerGroupHeartbeat", 1, group_id="billing", member_id="a", member_epoch=epoch, **joining, **fields)
        self.assertEqual(codes(response), [])
        return response["member_epoch"]

    def commit(self, epoch, topic="orders", partitions=(0,), member="a"):
        return codes(self.call("OffsetCommit", 9, group_id="billing", member_id=member, generation_id_or_member_epoch=epoch,
                               topics=[{"name": topic, "partitions": [{"partition_index": index} for index in partitions]}]))

    def test_a_commit_of_an_earlier_epoch_is_valid_for_partitions_that_stayed_with_the_member(self):
        old = self.heartbeat(0)
        self.assertEqual(self.commit(old, partitions=(0, 1)), [])
        new = self.heartbeat(old, subscribed_topic_names=["orders", "later"])
        self.assertGreater(new, old)
        self.assertEqual(self.heartbeat(new, subscribed_topic_names=["later", "orders", "later"]), new, "the same subscription")
        self.assertEqual([self.commit(old), self.commit(old)], [[], []])
        self.assertEqual(self.commit(old, "later"), [STALE_MEMBER_EPOCH], "it came with the new epoch")
        self.assertEqual([self.commit(old - 1), self.commit(new + 1)], [[STALE_MEMBER_EPOCH]] * 2)
        self.assertEqual([self.commit(new), self.commit(old)], [[], [STALE_MEMBER_EPOCH]], "a later commit is not overwritten")
        self.node.stop()
        self.node.start()
        self.wait_for(lambda: "node-started" in self.node.output())
        self.call = self.connect(self.node.port)
        self.wait_for_coordinator()
        self.assertEqual([self.commit(old), self.commit(old, partitions=(1,))], [[STALE_MEMBER_EPOCH], []])

    def test_another_assignor_starts_an_epoch_and_an_administrator_removes_the_member(self):
        epoch = self.heartbeat(0)
        self.assertGreater(self.heartbeat(epoch, server_assignor="range"), epoch)
        self.assertEqual(codes(self.call("LeaveGroup", 5, group_id="billing", members=[{"member_id": "a"}])), [])
        group = self.call("ConsumerGroupDescribe", 1, group_ids=["billing"], include_authorized_operations=True)["groups"][0]
        self.assertEqual((group["members"], group["authorized_operations"]), ([], 3400))

    def test_unknown_partitions_and_groups(self):
        self.assertEqual(self.commit(-1, partitions=(0, 2), member=""), [UNKNOWN_TOPIC_OR_PARTITION])
        offsets = self.call("OffsetFetch", 7, group_id="billing", topics=None)["topics"]
        self.assertEqual([one["partition_index"] for one in offsets[0]["partitions"]], [0])
        topics = [{"name": "orders", "partitions": [{"partition_index": 1}, {"partition_index": 2}]}, {"name": "missing", "partitions": [{}]}]
        deleted = self.call("OffsetDelete", 0, group_id="billing", topics=topics)
        self.assertEqual((codes(deleted), len(deleted["topics"])), ([UNKNOWN_TOPIC_OR_PARTITION] * 2, 2))
        self.assertEqual(self.call("DescribeGroups", 5, groups=["billing"], include_authorized_operations=True)["groups"][0]["authorized_operations"], 3400)
        self.assertEqual(codes(self.call("DeleteGroups", 3, groups_names=["billing"] * 2)), [])
        left = self.call("LeaveGroup", 3, group_id="nobody", members=[{"member_id": "a"}, {"member_id": "b"}])
        self.assertEqual((left["error_code"], codes(left)), (0, [UNKNOWN_MEMBER_ID] * 2))
        self.assertEqual(codes(self.call("LeaveGroup", 2, group_id="nobody", member_id="a")), [UNKNOWN_MEMBER_ID])
        for api in ("SyncGroup", "Heartbeat", "LeaveGroup", "OffsetDelete"):
            self.assertEqual(codes(self.call(api, 0, group_id="")), [INVALID_GROUP_ID], api)
        self.assertEqual(codes(self.call("ConsumerGroupDescribe", 1, group_ids=[""])), [INVALID_GROUP_ID])


if __name__ == "__main__":
    unittest.main()
