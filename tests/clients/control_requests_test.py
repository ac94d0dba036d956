#!/usr/bin/python3
"""Control requests that decode but make no sense do not end a node.

Most fields of a generated request are right for the node's current state, so that it gets past the first checks; the others have
boundary values. All addresses in the requests are those of a socket that the test owns. `tools/test --full` sends five times as many.
"""

import os
import random
import socket
import unittest

from cluster_harness import HOST, Cluster, until
from harness import SEED, BrokerTest
from wire_codec import NO_ID, NUMBERS, Client, squall_messages
from zookeeper_servers import OurServer

FULL = "SQUALL_TEST_FULL" in os.environ
ROUNDS = 5 if FULL else 1
MESSAGES = squall_messages()
METADATA_TOPIC = "__cluster_metadata"
NODES = [1, 2, 3]
LEADERS = [1, 1, 2, -1]


def uuid(number):
    return b"\x01" + number.to_bytes(15, "big")


class Generator:
    """`likely` maps a field name to a list of values, or to a function of the sibling fields that are already chosen."""

    def __init__(self, port):
        self.rng = random.Random(SEED if FULL else 1)
        self.fixed = {"host": HOST, "host_name": HOST, "port": port, "max_wait_ms": 0, "timeout_ms": 200}

    def boundary(self, field):
        if field.type in NUMBERS and field.type != "bool":
            bits = int(field.type.removeprefix("u").removeprefix("int"))
            return self.rng.choice([0, 1, 2, -1, -2, 100, 2 ** (bits - 1) - 1, -2 ** (bits - 1)])
        return self.rng.choice({"bool": [False, True], "uuid": [NO_ID, uuid(1), bytes(15) + b"\1"]}.get(field.type, ["", "..", "x" * 32767]))

    def value(self, field, version, likely, siblings):
        if field.fields is not None:
            return self.struct(field.fields, version, likely)
        if field.name in self.fixed:
            return self.fixed[field.name]
        if self.rng.random() < 0.04:
            return self.boundary(field)
        values = likely.get(field.name, {"bool": [False, False, False, True], "uuid": [uuid(2)], "string": ["a"]}.get(field.type, [0, 0, 1]))
        return self.rng.choice(values(siblings) if callable(values) else values)

    def struct(self, fields, version, likely):
        chosen = {}
        for field in (field for field in fields if version in field.versions):
            if version in field.nullable and self.rng.random() < 0.1:
                chosen[field.name] = None
            elif not field.is_array:
                chosen[field.name] = self.value(field, version, likely, chosen)
            elif field.name in likely and self.rng.random() < 0.8:
                values = likely[field.name]
                chosen[field.name] = self.rng.choice(values(chosen) if callable(values) else values)
            else:
                elements = {key: values for key, values in likely.items() if key != field.name}
                if field.type == "int32":
                    elements[field.name] = NODES
                chosen[field.name] = [self.value(field, version, elements, chosen) for _ in range(self.rng.choice([1] * 9 + [0, 2, 3]))]
        return chosen


class ControlRequests(BrokerTest):
    def setUp(self):
        super().setUp()
        self.nobody = socket.socket()  # bound, but refuses connections
        self.addCleanup(self.nobody.close)
        self.nobody.bind((HOST, 0))
        self.generator = Generator(self.nobody.getsockname()[1])
        self.accepted = set()

    def client(self, port):
        client = Client(port, MESSAGES)
        self.addCleanup(client.close)
        return client

    def send(self, node, client, apis, likely):
        """Sends one request of `apis`, in a version that the node serves."""
        api = self.generator.rng.choice(apis)
        message = MESSAGES[api + "Request"]
        request = None
        try:
            served = next(one for one in client.call("ApiVersions", 0)["api_keys"] if one["api_key"] == message.key)
            version = self.generator.rng.randint(served["min_version"], served["max_version"])
            request = self.generator.struct(message.fields, version, likely)
            response = client.call(api, version, **request)
            self.assertIsNotNone(client.call("ApiVersions", 0))
        except (OSError, TypeError, AssertionError) as error:
            self.fail(f"{error!r} after {api} {str(request).replace('x' * 32767, 'LONG')}\n{node.output()[-1500:]}")
        if response is not None and response.get("error_code", 0) == 0:
            self.accepted.add(api)
        return response

    def combined_node(self):
        cluster = Cluster(self.directory, combined=1, brokers=0, default_replication_factor=1, min_insync_replicas=1,
                          broker_session_timeout_ms=600_000, controller_quorum_fetch_timeout_ms=100, controller_quorum_election_timeout_ms=50)
        self.addCleanup(cluster.kill)
        (node,) = cluster.nodes
        node.properties = {"controller.quorum.voters": "", "controller.quorum.bootstrap.servers": f"{HOST}:{node.controller_port}"}
        self.assertEqual(node.format("--standalone").returncode, 0)
        node.start()
        cluster.wait_whole()
        return cluster, node, self.client(node.controller_port)

    def test_quorum_requests(self):
        cluster, node, client = self.combined_node()
        apis = ["Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "Fetch", "FetchSnapshot", "AddRaftVoter", "RemoveRaftVoter", "UpdateRaftVoter"]
        for _ in range(300 * ROUNDS):
            self.assertTrue(until(cluster.quorum, 30, 0.005), node.output()[-1500:])
            state = client.call("DescribeQuorum", 2, topics=[{"topic_name": METADATA_TOPIC, "partitions": [{}]}])["topics"][0]["partitions"][0]
            epochs = [state["leader_epoch"]] * 6 + [state["leader_epoch"] - 1, state["leader_epoch"] + 1]
            offsets = [0, state["high_watermark"], state["high_watermark"], state["high_watermark"] + 1]
            directories = [voter["replica_directory_id"] for voter in state["current_voters"]] * 2 + [uuid(2)]
            likely = {"cluster_id": [cluster.cluster_id], "topic_name": [METADATA_TOPIC], "topic": [METADATA_TOPIC], "topic_id": [bytes(15) + b"\1"],
                      "name": [METADATA_TOPIC, "CONTROLLER"], "partition": [0], "partition_index": [0], "max_bytes": [1000], "max_supported_version": [1],
                      **dict.fromkeys(["replica_id", "voter_id", "leader_id", "candidate_id"], [1, 1, 2]),
                      **dict.fromkeys(["replica_epoch", "leader_epoch", "current_leader_epoch", "last_offset_epoch", "last_fetched_epoch", "epoch"], epochs),
                      **dict.fromkeys(["last_offset", "fetch_offset", "end_offset", "high_watermark"], offsets),
                      **dict.fromkeys(["replica_directory_id", "voter_directory_id", "candidate_directory_id"], directories)}
            self.send(node, client, apis, likely)
        self.assertGreaterEqual(self.accepted, {"Vote", "BeginQuorumEpoch", "EndQuorumEpoch", "Fetch", "UpdateRaftVoter"})
        self.assertEqual(node.stop(), 0, node.output()[-1500:])

    def test_a_voter_with_more_listeners_than_a_record_can_hold(self):
        cluster, node, client = self.combined_node()
        state = client.call("DescribeQuorum", 2, topics=[{"topic_name": METADATA_TOPIC, "partitions": [{}]}])["topics"][0]["partitions"][0]
        listeners = [{"name": f"{number:032000}", "host": HOST, "port": node.controller_port} for number in range(300)]
        response = client.call("UpdateRaftVoter", 0, cluster_id=cluster.cluster_id, current_leader_epoch=state["leader_epoch"], voter_id=1,
                               voter_directory_id=state["current_voters"][0]["replica_directory_id"], listeners=listeners,
                               kraft_version_feature={"max_supported_version": 1})
        self.assertEqual(response and response["error_code"], 42, node.output()[-1500:])
        self.assertEqual(node.stop(), 0, node.output()[-1500:])

    def test_controller_requests(self):
        cluster, node, client = self.combined_node()
        broker = self.client(node.broker_port)
        features = [{"name": one["name"], "max_supported_version": one["max_version"]}
                    for one in client.call("ApiVersions", 4, client_software_name="a", client_software_version="1")["supported_features"]]
        epochs = {}
        for number in (2, 3):
            epochs[number] = client.call("BrokerRegistration", 4, broker_id=number, cluster_id=cluster.cluster_id, incarnation_id=uuid(number),
                                         listeners=[{"name": "PLAINTEXT", "host": HOST, "port": self.generator.fixed["port"]}],
                                         features=features, log_dirs=[uuid(number)])["broker_epoch"]
        apis = ["BrokerRegistration", "BrokerHeartbeat", "ControllerRegistration", "AllocateProducerIds", "AssignReplicasToDirs", "ElectLeaders",
                "AlterPartition", "AlterPartition", "AlterPartitionReassignments", "CreatePartitions", "CreateTopics", "UpdateFeatures"]
        for step in range(600 * ROUNDS):
            if step % 20 == 0:
                for number, epoch in epochs.items():
                    client.call("BrokerHeartbeat", 1, broker_id=number, broker_epoch=epoch, current_metadata_offset=epoch)
                client.call("CreateTopics", 7, topics=[{"name": "t", "num_partitions": 3, "replication_factor": 3}], timeout_ms=1000)
            topic = broker.call("Metadata", 12, topics=[{"name": "t"}], allow_auto_topic_creation=False)["topics"][0]
            likely = {"cluster_id": [cluster.cluster_id], "broker_id": [2, 3], "controller_id": [2], "features": [features], "name": ["t"], "topic": ["t"],
                      "broker_epoch": lambda chosen: [epochs.get(chosen["broker_id"], -1)], "topic_id": [topic["topic_id"]],
                      "incarnation_id": lambda chosen: [uuid(chosen.get("broker_id", 2) % 9)], "current_metadata_offset": [1 << 30],
                      "log_dirs": lambda chosen: [[uuid(chosen["broker_id"] % 9)]], "id": [uuid(2), uuid(3)], "partition_index": [0, 1, 2],
                      "leader_epoch": [one["leader_epoch"] for one in topic["partitions"]] or [0], "partition_epoch": list(range(step // 100 + 3)),
                      "count": [3, 4], "num_partitions": [-1, 1], "replication_factor": [-1, 2], "feature": [one["name"] for one in features],
                      **dict.fromkeys(["new_isr", "replicas", "broker_ids"], [[2], [3], [2, 3], [3, 1], [1, 2, 3]])}
            self.send(node, client, apis, likely)
            if step % 100 == 99:
                client.call("DeleteTopics", 5, topic_names=["t"], timeout_ms=1000)
        self.assertGreaterEqual(self.accepted, set(apis) - {"UpdateFeatures"})
        self.assertEqual(node.stop(), 0, node.output()[-1500:])

    def test_zookeeper_mode_requests(self):
        server = OurServer(self.directory / "zookeeper")
        self.addCleanup(server.kill)
        node = self.make(zookeeper_connect=server.start().address, controlled_shutdown_enable="false")
        del node.properties["process.roles"]
        node.start()
        node.wait_for_output("node-started")
        client = self.client(node.port)
        topic = client.call("CreateTopics", 7, topics=[{"name": "t", "num_partitions": 2, "replication_factor": 1}], timeout_ms=30_000)["topics"][0]
        ids = {"t": topic["topic_id"], "u": uuid(7)}
        apis = ["LeaderAndIsr", "LeaderAndIsr", "LeaderAndIsr", "UpdateMetadata", "StopReplica", "AlterPartition", "ControlledShutdown"]
        for step in range(800 * ROUNDS):
            epoch = step // 20
            likely = {"controller_epoch": [2**31 - 1], "broker_epoch": [-1], "topic_name": list(ids), "is_kraft_controller": [False],
                      "topic_id": lambda chosen: [ids.get(chosen.get("topic_name", "t"), uuid(8))], "leader": LEADERS, "type": [0, 0, 0, 1, 2],
                      "leader_epoch": [epoch] * 8 + [epoch + 1, -2], "partition_epoch": [step], "zk_version": [step], "listener": ["PLAINTEXT"],
                      **dict.fromkeys(["controller_id", "broker_id", "id"], NODES), **dict.fromkeys(["isr", "replicas"], [[1], [2], [1, 2], NODES])}
            self.send(node, client, apis, likely)
        self.assertGreaterEqual(self.accepted, {"LeaderAndIsr", "UpdateMetadata", "StopReplica"})
        self.assertEqual(node.stop(), 0, node.output()[-1500:])


if __name__ == "__main__":
    unittest.main()
