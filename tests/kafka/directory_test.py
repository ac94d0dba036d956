#!/usr/bin/python3
"""Apache Kafka, then Squall, then Kafka again run on one directory, and Kafka's tools decode what Squall wrote."""

import contextlib
import re
import struct
import tempfile
import time
import unittest

import clients
from apache_kafka import CLUSTER_ID, COMPACT_SOON, LAST_WITH_ZOOKEEPER, LATEST, Node, run_tool
from clients import TIMEOUT, admin, confluent_kafka, results
from harness import connect, frame, read_frame, request, text
from wire_codec import Client, squall_messages

CODECS = ("none", "gzip", "snappy", "lz4", "zstd")
# Older than the default retention, so the records survive only under the cluster's dynamic default.
OLD_TIMESTAMP = int((time.time() - 30 * 86400) * 1000)
PROPERTIES = {"log.retention.check.interval.ms": 500, "log.cleaner.backoff.ms": 100, "metadata.log.max.record.bytes.between.snapshots": 1000}
DUMP_LOG = {LATEST: "org.apache.kafka.tools.DumpLogSegments", LAST_WITH_ZOOKEEPER: "kafka.tools.DumpLogSegments"}


def set_cluster_default(node, key, value):
    """IncrementalAlterConfigs v0: librdkafka cannot name the default broker resource."""
    body = struct.pack(">ib", 1, 4) + text("") + struct.pack(">i", 1) + text(key) + b"\0" + text(value) + b"\0"
    with connect(node) as stream:
        stream.sendall(frame(request(44, 0, 1, body)))
        assert read_frame(stream)[12:14] == b"\0\0"


class RoundTrip(unittest.TestCase):
    def create_node(self, version, dynamic):
        self.node = self.enterContext(Node(self.enterContext(tempfile.TemporaryDirectory(prefix="squall-test-")), PROPERTIES, version))
        if dynamic:
            self.node.properties |= {"controller.quorum.voters": None, "controller.quorum.bootstrap.servers": self.node.controller_address}
        self.address = self.node.address
        self.protocols = ["classic", "consumer"] if version == LATEST else ["classic"]
        self.records = []
        self.topics = {}  # name -> (partitions, max.message.bytes)
        self.offsets = {}  # group -> offset in orders-0
        self.open_transaction = None
        self.payments = []  # the committed values
        self.table = {}  # the latest value of each key in the compacted topic

    def start(self, start_server):
        start_server()
        self.admin = clients.admin_client(self.address)  # an older client would first fail on its stale connection

    def write(self, writer):
        """Adds records, topics, settings and committed offsets, each named after the server that stores them."""
        if not self.topics:
            set_cluster_default(self.node, "log.retention.ms", "-1")
            results(self.admin.create_topics([admin.NewTopic("orders", 1, 1, config={"max.message.bytes": "123456"})]))
            self.topics["orders"] = (1, "123456")
        results(self.admin.create_topics([admin.NewTopic(name, 1, 1) for name in (writer, "deleted")]))
        results(self.admin.create_partitions([admin.NewPartitions(writer, 2)]))
        results(self.admin.delete_topics(["deleted"]))
        clients.set_config(self.admin, "topic", writer, "max.message.bytes", "54321")
        self.topics[writer] = (2, "54321")
        for codec in CODECS:
            producer = clients.producer(self.address, {"compression.type": codec})
            for _ in range(20):
                number = len(self.records)
                record = (b"key-%d" % number, f"{writer} {codec} ".encode() * 5, [("writer", writer.encode())], OLD_TIMESTAMP + number)
                producer.produce("orders", key=record[0], value=record[1], headers=record[2], timestamp=record[3])
                self.records.append(record)
            producer.produce(writer, b"in a new log", partition=0)
            self.assertEqual(producer.flush(TIMEOUT), 0)
        for protocol in self.protocols:
            for group in (f"shared-{protocol}", f"{writer}-{protocol}"):
                with clients.consumer(self.address, group, {"group.protocol": protocol}) as consumer:
                    consumer.subscribe(["orders"])
                    message = consumer.poll(TIMEOUT)
                    self.assertEqual(message.offset(), self.offsets.get(group, 0))
                    consumer.commit(message, asynchronous=False)
                    self.offsets[group] = message.offset() + 1
        self.write_transactions()
        self.write_table(writer)

    def write_transactions(self):
        """Commits the previous server's open transaction. Then commits one, aborts one and leaves one open, each with a record and an offset."""
        if self.open_transaction is None:
            results(self.admin.create_topics([admin.NewTopic("payments", 1, 1)]))
            self.topics["payments"] = (1, "1048588")
        else:
            self.open_transaction.commit_transaction(TIMEOUT)
            self.payments.append(self.payments[-1] + 2)
        # A new client, because librdkafka may never reconnect to the group coordinator for send_offsets_to_transaction.
        producer = clients.transactional_producer(self.address, "payments", {"transaction.timeout.ms": 900_000})
        first = len(self.records)
        with clients.consumer(self.address, "transactional") as consumer:
            for offset, end in enumerate((producer.commit_transaction, producer.abort_transaction, producer.flush), first):
                producer.begin_transaction()
                producer.produce("payments", b"%d" % offset)
                producer.flush(TIMEOUT)
                producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("orders", 0, offset)],
                                                     consumer.consumer_group_metadata(), TIMEOUT)
                end(TIMEOUT)
        self.payments.append(first)
        self.offsets["transactional"] = first
        self.open_transaction = producer

    def write_table(self, writer):
        """Overwrites and deletes keys in every codec, and waits until this server has compacted the topic."""
        if not self.table:
            results(self.admin.create_topics([admin.NewTopic("table", 1, 1, config=COMPACT_SOON)]))
            self.topics["table"] = (1, "1048588")
        for codec in CODECS:
            producer = clients.transactional_producer(self.address, "table", {"compression.type": codec})
            first = max(len(self.table) - 5, 0)
            for end in (producer.commit_transaction, producer.abort_transaction):
                records = {b"%d" % key: None if key % 7 == 0 else f"{writer} {end.__name__} ".encode() * 5 for key in range(first, first + 10)}
                producer.begin_transaction()
                for key, value in records.items():
                    producer.produce("table", value, key)
                producer.flush(TIMEOUT)
                end(TIMEOUT)
                if end == producer.commit_transaction:
                    self.table |= records
        clients.assert_eventually(sorted(self.table.items()), lambda: self.read_table("read_uncommitted"))

    def read_table(self, isolation):
        messages = clients.read_after_roll(self.address, "table", {"isolation.level": isolation})
        return sorted(((message.key(), message.value()) for message in messages), key=lambda record: record[0])

    def verify(self):
        metadata = self.admin.list_topics(timeout=TIMEOUT)
        self.assertEqual(metadata.cluster_id, CLUSTER_ID)
        topics = {name: (len(topic.partitions), clients.topic_config(self.admin, name)["max.message.bytes"])
                  for name, topic in metadata.topics.items() if not name.startswith("__")}
        self.assertEqual(topics, self.topics)
        self.assertEqual(clients.topic_config(self.admin, "orders")["retention.ms"], "-1")
        self.assertEqual({group: clients.committed_offset(self.address, group, "orders") for group in self.offsets}, self.offsets)
        read = [(message.key(), message.value(), message.headers(), message.timestamp()[1])
                for message in clients.read_partition(self.address, "orders", 0)]
        self.assertEqual(read, self.records)
        self.assertEqual(self.read_table("read_committed"), sorted(self.table.items()))
        self.assertEqual([int(message.value()) for message in clients.read_partition(self.address, "payments", 0)], self.payments)
        with contextlib.closing(Client(self.node.port, squall_messages())) as client:
            latest = [{"name": "payments", "partitions": [{"timestamp": -1}]}]
            (stable,) = client.call("ListOffsets", 2, replica_id=-1, isolation_level=1, topics=latest)["topics"][0]["partitions"]
        self.assertEqual(stable["offset"], 3 * len(self.payments) + 1)  # each server adds six offsets and two payments

    def dump_log(self, option, *patterns):
        files = [path for pattern in patterns for path in sorted(self.node.data.glob(pattern))]
        self.assertTrue(files, patterns)
        result = run_tool(DUMP_LOG[self.node.version], option, "--files", ",".join(map(str, files)), version=self.node.version)
        self.assertNotRegex(result.stdout + result.stderr, r"Error at offset|Exception|[Uu]nknown record|isvalid: false|[Mm]ismatch")
        return result.stdout

    def assert_kafka_decodes_the_files(self, dynamic):
        metadata = self.dump_log("--cluster-metadata-decoder", "__cluster_metadata-0/*.log", "__cluster_metadata-0/*.checkpoint")
        self.assertLessEqual({"REGISTER_BROKER_RECORD", "TOPIC_RECORD", "PARTITION_RECORD", "CONFIG_RECORD", "PARTITION_CHANGE_RECORD",
                              "REMOVE_TOPIC_RECORD", "FEATURE_LEVEL_RECORD", "PRODUCER_IDS_RECORD", "BROKER_REGISTRATION_CHANGE_RECORD",
                              "NO_OP_RECORD", "REGISTER_CONTROLLER_RECORD"}, set(re.findall(r'"type":"(\w+)"', metadata)))
        for control_record in ["LeaderChange|LEADER_CHANGE", "SnapshotHeader", "SnapshotFooter"] + ["KRaftVersion", "KRaftVoters"] * dynamic:
            self.assertRegex(metadata, control_record)
        groups = self.dump_log("--offsets-decoder", "__consumer_offsets-0/*.log")
        types = set(re.findall(r'key: \{"type":"(\d+)","data":\{"group(?:Id)?":"squall-', groups))
        self.assertEqual(types, {"1", "2", "3", "5", "6", "7", "8"} if "consumer" in self.protocols else {"1", "2"})
        self.assertIn("payments", self.dump_log("--transaction-log-decoder", "__transaction_state-0/*.log"))
        self.assertIn("deleteHorizonMs: OptionalLong[", self.dump_log("--deep-iteration", "table-0/*.log"))

    def run_squall(self, dynamic):
        self.start(self.node.start_squall)
        if self.topics:
            self.verify()
        self.write("squall")
        self.verify()
        self.assertIn("passed sanity check", self.dump_log("--index-sanity-check", "squall-0/*index", "orders-0/*index"))
        self.assertEqual(self.node.stop(), 0, self.node.output())
        self.assert_kafka_decodes_the_files(dynamic)

    def run_kafka_after_squall(self):
        self.start(self.node.start_kafka)
        self.verify()
        errors = [line for line in self.node.output().splitlines() if "] ERROR " in line]
        self.assertEqual(errors, [])
        self.write("kafka-again")
        self.verify()

    def round_trip(self, version, dynamic):
        self.create_node(version, dynamic)
        self.node.format(*["--standalone"] * dynamic)
        self.start(self.node.start_kafka)
        self.write("kafka")
        self.node.stop()
        self.run_squall(dynamic)
        self.assertNotIn("event=feature-not-implemented feature=transaction.version", self.node.output())
        self.run_kafka_after_squall()

    def test_4_4_static_quorum(self):
        self.round_trip(LATEST, dynamic=False)

    def test_4_4_dynamic_quorum(self):
        self.round_trip(LATEST, dynamic=True)

    def test_3_9_static_quorum(self):
        self.round_trip(LAST_WITH_ZOOKEEPER, dynamic=False)

    def test_3_9_dynamic_quorum(self):
        self.round_trip(LAST_WITH_ZOOKEEPER, dynamic=True)

    def test_squall_runs_first_on_a_directory_that_kafka_formatted(self):
        self.create_node(LATEST, dynamic=False)
        self.node.format()
        self.run_squall(dynamic=False)
        self.assertIn("feature=streams.version finalized=1", self.node.output())
        self.run_kafka_after_squall()

    def test_kafka_opens_a_cluster_that_squall_created(self):
        self.create_node(LATEST, dynamic=True)
        self.node.format_squall("--standalone")
        self.run_squall(dynamic=True)
        self.run_kafka_after_squall()


if __name__ == "__main__":
    unittest.main()
