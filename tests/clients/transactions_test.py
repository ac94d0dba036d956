#!/usr/bin/python3
"""librdkafka's transactional producer and read_committed consumer, against a KRaft node and a ZooKeeper-mode broker."""

import pathlib
import sys
import unittest

from harness import BUILD, BrokerTest, needs_download
from zookeeper_servers import OurServer

needs_download("confluent", (BUILD / "confluent" / "confluent_kafka").exists())
sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "kafka"))

import clients  # noqa: E402
from apache_kafka import SINGLE_NODE  # noqa: E402
from clients import TIMEOUT, admin, confluent_kafka, results, until  # noqa: E402

Error = confluent_kafka.KafkaError
PARTITIONS = (0, 1)
PROPERTIES = {**SINGLE_NODE, "transaction.abort.timed.out.transaction.cleanup.interval.ms": 100}


class BothModes:
    def setUp(self):
        super().setUp()
        self.node = self.create_node().start()
        self.address = self.node.address
        client = clients.admin_client(self.address)
        results(client.create_topics([admin.NewTopic(name, len(PARTITIONS), 1) for name in ("input", "output")]))
        self.consumer = self.enterContext(clients.consumer(self.address, "copiers"))

    def producer(self, settings=None):
        return clients.transactional_producer(self.address, "copier", settings)

    def begin(self, producer, value, offset):
        """Leaves a transaction open that has `value` in every partition and `offset` for the group."""
        producer.begin_transaction()
        for partition in PARTITIONS:
            producer.produce("output", value, partition=partition)
        self.assertEqual(producer.flush(TIMEOUT), 0)
        producer.send_offsets_to_transaction([confluent_kafka.TopicPartition("input", 0, offset)], self.consumer.consumer_group_metadata(),
                                             TIMEOUT)

    def assert_committed(self, values, offset):
        """Markers are written after the response to EndTxn, so the result may take a moment to appear."""
        def visible():
            return ([[message.value() for message in clients.read_partition(self.address, "output", partition)] for partition in PARTITIONS],
                    clients.committed_offset(self.address, "copiers", "input"))
        expected = ([values] * len(PARTITIONS), offset)
        clients.assert_eventually(expected, visible)

    def assert_fenced(self, producer):
        with self.assertRaises(confluent_kafka.KafkaException) as raised:
            producer.commit_transaction(TIMEOUT)
        self.assertEqual(raised.exception.args[0].code(), Error._FENCED)

    def test_only_committed_records_and_offsets_are_visible_and_a_successor_fences_the_producer(self):
        zombie = self.producer()
        self.begin(zombie, b"first", 1)
        zombie.commit_transaction(TIMEOUT)
        self.begin(zombie, b"aborted", 2)
        zombie.abort_transaction(TIMEOUT)
        self.begin(zombie, b"fenced", 3)
        self.assert_committed([b"first"], 1)
        successor = self.producer()
        self.assert_fenced(zombie)
        self.assert_committed([b"first"], 1)
        self.begin(successor, b"last", 4)
        successor.commit_transaction(TIMEOUT)
        self.assert_committed([b"first", b"last"], 4)
        everything = clients.read_partition(self.address, "output", 0, {"isolation.level": "read_uncommitted"})
        self.assertEqual([(one.offset(), one.value()) for one in everything], [(0, b"first"), (2, b"aborted"), (4, b"fenced"), (6, b"last")])

    def test_an_open_transaction_can_be_committed_after_the_broker_is_killed(self):
        producer = self.producer()
        self.begin(producer, b"first", 1)
        producer.commit_transaction(TIMEOUT)
        self.begin(producer, b"open", 2)
        self.node.kill()
        self.node.start()
        self.assert_committed([b"first"], 1)
        producer.commit_transaction(TIMEOUT)
        self.assert_committed([b"first", b"open"], 2)


class KRaft(BothModes, BrokerTest):
    def create_node(self):
        return self.make(**PROPERTIES)

    def test_a_transaction_that_times_out_stops_blocking_readers(self):
        slow = self.producer({"transaction.timeout.ms": 2000})
        slow.begin_transaction()
        slow.produce("output", b"too slow", partition=0)
        slow.flush(TIMEOUT)
        plain = clients.producer(self.address)
        plain.produce("output", b"later", partition=0)
        plain.flush(TIMEOUT)
        read = until("the abort", lambda: clients.read_partition(self.address, "output", 0))
        self.assertEqual([(one.offset(), one.value()) for one in read], [(1, b"later")])
        self.assert_fenced(slow)

    def test_a_timeout_above_the_maximum_is_rejected(self):
        with self.assertRaises(confluent_kafka.KafkaException) as raised:
            self.producer({"transaction.timeout.ms": 900_001})
        self.assertEqual(raised.exception.args[0].code(), Error.INVALID_TRANSACTION_TIMEOUT)


class ZooKeeperMode(BothModes, BrokerTest):
    def create_node(self):
        server = OurServer(self.directory / "zookeeper")
        self.addCleanup(server.kill)
        node = self.make(**PROPERTIES, broker_id=1, zookeeper_connect=server.start().address, zookeeper_session_timeout_ms=2000)
        del node.properties["process.roles"], node.properties["node.id"]
        return node


if __name__ == "__main__":
    unittest.main()
